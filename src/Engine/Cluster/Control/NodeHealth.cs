namespace GrainDb.Engine.Control;

/// <summary>
/// Judges which nodes are suspected, silent, dead or lost, and which are stopping, have a wrong clock, or have just
/// returned. It counts silence in rounds, so a node that stood still itself blames no other. Not thread-safe.
/// </summary>
/// <param name="self">The node that judges.</param>
/// <param name="options">Its times.</param>
/// <param name="lostAfter">How long a member is dead before it is lost. A host may change that while it runs.</param>
/// <remarks>
/// The membership says who is dead: <c>MemberLiveness</c> in <c>src/Membership</c>, or <c>SiloClustering</c>.
/// </remarks>
internal sealed class NodeHealth(string self, ControlOptions options, Func<TimeSpan> lostAfter)
{
    /// <summary>A driver that runs out of memory may never report the end of a ping.</summary>
    private const int RoundsUntilNextPing = 20;

    private readonly SortedDictionary<string, Watched> _nodes = new(StringComparer.Ordinal);
    private TimeSpan? _lastRound;

    /// <summary>The verdicts after the last step. The instance changes only with them.</summary>
    public HealthView View { get; private set; } = new([]);

    /// <param name="input">What has happened.</param>
    /// <param name="now">A monotonic time.</param>
    /// <returns>The pings to send.</returns>
    public IReadOnlyList<NodePing> Step(HealthInput input, TimeSpan now)
    {
        IReadOnlyList<NodePing> pings = [];
        switch (input)
        {
            case HealthInput.Membership membership:
                OnMembership(membership, now);
                break;
            case HealthInput.Members members:
                Watch(members.All, now);
                foreach (var (name, node) in _nodes)
                    node.IsListedLost = members.Lost.Contains(name);
                break;
            case HealthInput.PingRound:
                pings = OnRound(now);
                break;
            case HealthInput.PingEnded ended
                when _nodes[ended.Ping.Node].Run is { } run && run.Instance == ended.Ping.Instance:
                run.IsPinged = false;
                if (ended.IsAnswered)
                    run.Unanswered = 0;
                break;
            case HealthInput.StopNotice notice
                when _nodes.GetValueOrDefault(notice.Node) is { DeadSince: null, Run: { } run }:
                run.IsStopping = true;
                break;
            case HealthInput.WrongClocks wrong:
                Watch(wrong.Nodes, now);
                foreach (var (name, node) in _nodes)
                    node.HasWrongClock = wrong.Nodes.Contains(name, StringComparer.Ordinal);
                break;
        }

        var verdicts = View.Nodes;
        if (input is HealthInput.PingEnded { Ping.Node: var pinged })
        {
            // Each round has a ping for every node, so the end of one must not look at all.
            verdicts = verdicts.SetItem(pinged, Judge(_nodes[pinged], now));
        }
        else
        {
            foreach (var (name, node) in _nodes)
                verdicts = verdicts.SetItem(name, Judge(node, now));
        }

        if (!ReferenceEquals(verdicts, View.Nodes))
            View = new HealthView(verdicts);
        return pings;
    }

    private void Watch(IEnumerable<string> names, TimeSpan now)
    {
        foreach (var name in names.Where(name => !_nodes.ContainsKey(name)))
            _nodes[name] = new Watched { DeadSince = now };
    }

    private void OnMembership(HealthInput.Membership membership, TimeSpan now)
    {
        Watch(membership.Up.Keys.Concat(membership.Remote), now);
        foreach (var (name, node) in _nodes)
        {
            node.IsRemote = membership.Remote.Contains(name);
            node.CutOffRegion = membership.CutOff.GetValueOrDefault(name);
            if (!membership.Up.TryGetValue(name, out var instance))
            {
                node.DeadSince ??= now;
                continue;
            }

            node.DeadSince = null;
            if (node.Run?.Instance != instance)
                node.Run = new Run(instance, returnedAt: node.Run is null ? null : now);
        }
    }

    /// <summary>A node that hangs gets few pings, so that calls to it do not pile up.</summary>
    private List<NodePing> OnRound(TimeSpan now)
    {
        var rounds = ControlFaults.CountSeconds ? (int)((now - (_lastRound ?? now)) / options.PingInterval) : 1;
        _lastRound = now;
        var pings = new List<NodePing>();
        foreach (var (name, node) in _nodes)
        {
            if (name == self || node is not { DeadSince: null, IsRemote: false, Run: { } run })
                continue;
            run.Unanswered += rounds;
            if (!run.IsPinged || run.Unanswered % RoundsUntilNextPing == 0)
                pings.Add(new NodePing(name, run.Instance));
            run.IsPinged = true;
        }

        return pings;
    }

    private NodeVerdict Judge(Watched node, TimeSpan now) =>
        new()
        {
            Liveness = node switch
            {
                { DeadSince: { } since } => node.IsListedLost || now - since >= lostAfter()
                    ? Liveness.Lost
                    : Liveness.Dead,
                _ when node.Run!.Unanswered > options.RoundsUntilSilent => Liveness.Silent,
                _ when node.Run.Unanswered > options.RoundsUntilSuspected => Liveness.Suspected,
                _ => Liveness.Answering,
            },
            Instance = node.Run?.Instance,
            IsStopping = node.Run is { IsStopping: true },
            IsSettling = now - node.Run?.ReturnedAt < options.SettlingTime,
            HasWrongClock = node.HasWrongClock,
            IsRemote = node.IsRemote,
            CutOffRegion = node.CutOffRegion,
        };

    private sealed class Watched
    {
        public Run? Run { get; set; }

        /// <summary>Null while the node is up.</summary>
        public TimeSpan? DeadSince { get; set; }

        public bool IsListedLost { get; set; }

        public bool IsRemote { get; set; }

        public string? CutOffRegion { get; set; }

        public bool HasWrongClock { get; set; }
    }

    /// <summary>What holds for one instance of a node, and ends with its restart.</summary>
    private sealed class Run(string instance, TimeSpan? returnedAt)
    {
        public string Instance => instance;

        /// <summary>Null for the first instance that this node has seen.</summary>
        public TimeSpan? ReturnedAt => returnedAt;

        /// <summary>Rounds that have begun since its last answer.</summary>
        public int Unanswered { get; set; }

        public bool IsPinged { get; set; }

        public bool IsStopping { get; set; }
    }
}
