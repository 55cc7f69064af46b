using GrainDb.Engine.Membership;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;
using GrainDb.Membership.Starting;
using GrainDb.Membership.Table;
using GrainDb.Membership.Wire;

namespace GrainDb.Membership.Leading;

/// <summary>
/// Whom one leader of the group has heard, and what follows from that for the membership table. It lives in the
/// leader's memory, and has no clock and no lock.
/// <para>
/// Its time passes only by <see cref="Advance"/>, while the leader runs and has a majority. So a leader that was
/// stopped or cut off blames nobody for the silence. A new leader counts all silence from its own beginning.
/// </para>
/// </summary>
internal sealed class MemberLiveness
{
    /// <summary>A running node sends three heartbeats within this time.</summary>
    public static readonly TimeSpan Recently = GroupVoters.HeardWithin;

    /// <summary>
    /// Votes against a silo that was heard within this time are refused. They were cast during an outage that is over.
    /// </summary>
    public static readonly TimeSpan ProbeWindow = TimeSpan.FromSeconds(3);

    /// <summary>The leader itself declares a silo dead that is silent for so long, as Orleans' probes would.</summary>
    public TimeSpan DeadAfter { get; init; } = MemberOptions.LeastDeadAfter;

    /// <summary>
    /// Votes that keep coming for so long count although the silo is heard: its cluster port works, but its silo port
    /// does not.
    /// </summary>
    public static readonly TimeSpan PersistentVotes = TimeSpan.FromSeconds(20);

    /// <summary>
    /// How long a starting silo keeps others from starting. Two writes at once would cost one of them a pause of
    /// seconds in Orleans.
    /// </summary>
    public static readonly TimeSpan StartReservation = TimeSpan.FromSeconds(3);

    /// <summary>Dead rows that the table keeps for operators. Orleans takes a silo without a row for dead.</summary>
    private const int MaxDeadRows = 16;

    private readonly Dictionary<string, (Heartbeat Heartbeat, TimeSpan At)> _nodes = new(StringComparer.Ordinal);
    private readonly Dictionary<string, (Sender Sender, TimeSpan At)> _silos = new(StringComparer.Ordinal);
    private readonly Dictionary<string, (TimeSpan First, TimeSpan Last)> _votes = new(StringComparer.Ordinal);
    private (string Silo, TimeSpan At)? _entered;
    private TimeSpan _now;

    public void Advance(TimeSpan time) => _now += time;

    public void Hear(Heartbeat heartbeat)
    {
        var node = heartbeat.Sender.Node;
        if (heartbeat.Silo is { } silo)
            _silos[silo] = (heartbeat.Sender, _now);

        // A second process of the name does not displace the one that runs.
        if (
            FindRival(heartbeat.Sender) is null
            || (_nodes.TryGetValue(node, out var known) && known.Heartbeat.Sender == heartbeat.Sender)
        )
            _nodes[node] = (heartbeat, _now);
    }

    public TimeSpan SilenceOf(string silo) => _now - _silos.GetValueOrDefault(silo).At;

    /// <summary>
    /// The nodes of the voters, and the other nodes of the database that were heard. A node with the data of another
    /// database gets no vote.
    /// </summary>
    /// <param name="voters">The present voters.</param>
    /// <param name="stateOf">A node's state in the database; null if that does not know it.</param>
    public List<GroupNode> Nodes(IReadOnlyList<ReplicaDescriptor> voters, Func<string, NodeState?> stateOf) =>
        [
            .. _nodes
                .Values.Where(node => node.Heartbeat.Replica is not null)
                .Select(node =>
                    (
                        Replica: new ReplicaDescriptor(node.Heartbeat.Sender.Node, node.Heartbeat.Replica!.Value),
                        Silence: _now - node.At
                    )
                )
                .Where(node =>
                    stateOf(node.Replica.Node) is not null || voters.Any(voter => voter.Node == node.Replica.Node)
                )
                .Concat(voters.Select(voter => (Replica: voter, Silence: _now + Recently)))
                .DistinctBy(node => node.Replica.Node)
                .Select(node => new GroupNode(
                    node.Replica,
                    node.Silence,
                    stateOf(node.Replica.Node) == NodeState.Removed
                )),
        ];

    /// <summary>Null if no other process with the sender's name was heard recently.</summary>
    public Verdict? FindRival(Sender sender) =>
        _nodes.TryGetValue(sender.Node, out var known)
        && known.Heartbeat.Sender.Process != sender.Process
        && _now - known.At < Recently
            ? NameInUse(known.Heartbeat.Sender)
            : null;

    public static Verdict NameInUse(Sender by) =>
        new(
            VerdictKind.NameInUse,
            $"node {by.Node} at {by.Address} is already running; each node needs a name of its own (--node)"
        );

    /// <summary>Gives a starting silo its row, and declares the older rows of its name dead.</summary>
    /// <returns>The verdict, and the new table if it changes.</returns>
    public (Verdict Verdict, MembershipTableContent? Table) Enter(
        MembershipTableContent table,
        Entrance entrance,
        DateTime now
    )
    {
        var (sender, row) = entrance;
        if (table.Find(row.Silo) is { } own)
            return (own.Status == SiloStatus.Dead ? new Verdict(VerdictKind.Dead) : Verdict.Done, null);
        if (FindRival(sender) is { } rival)
            return (rival, null);

        // Orleans lets a silo join only when it reaches all active ones, and waits for seconds before it tries again.
        var others = Living(table).Where(other => other.SiloName != row.SiloName).ToList();
        if (others.Find(other => !IsHeardRecently(other.Silo)) is { } doubtful)
            return (
                new Verdict(VerdictKind.Wait, $"node {doubtful.SiloName} is silent, and not declared dead yet"),
                null
            );
        if (
            _entered is var (last, at)
            && _now - at < StartReservation
            && others.Find(other => other.Silo == last) is { Status: SiloStatus.Created or SiloStatus.Joining } starting
        )
            return (new Verdict(VerdictKind.Wait, $"node {starting.SiloName} is starting"), null);
        (_silos[row.Silo], _entered) = ((sender, _now), (row.Silo, _now));
        return (
            Verdict.Done,
            Next(
                table,
                [
                    .. Living(table).Except(others).Select(older => DeclaredDead(older, row.Silo, now)),
                    row with
                    {
                        Status = SiloStatus.Created,
                    },
                ]
            )
        );
    }

    /// <summary>
    /// Applies a write of Orleans. Null if it is refused: nothing of it is stored then, because a stored vote would
    /// count towards a death.
    /// </summary>
    public MembershipTableContent? Write(MembershipTableContent table, RowWrite write)
    {
        if (
            table.Find(write.By) is not { Status: not SiloStatus.Dead }
            || table.Find(write.Row.Silo) is not { Status: not SiloStatus.Dead } row
        )
            return null;
        if (row.ETag.ToString() != write.RowETag || table.ETag.ToString() != write.TableETag)
            return null;
        return write.By == row.Silo || SilenceOf(row.Silo) >= ProbeWindow || IsPersistentVote(row.Silo)
            ? Next(table, [write.Row])
            : null;
    }

    /// <summary>
    /// Declares silos dead that are silent for too long, or whose node's heartbeat omits them. Null if there is none.
    /// </summary>
    public MembershipTableContent? DeclareSilentDead(MembershipTableContent table, DateTime now)
    {
        var living = Living(table).ToList();
        foreach (
            var silo in _silos
                .Keys.Concat(_votes.Keys)
                .Where(silo => !IsHeardRecently(silo) && !living.Exists(row => row.Silo == silo))
                .ToList()
        )
        {
            _silos.Remove(silo);
            _votes.Remove(silo);
        }

        var dead = living
            .Where(row => SilenceOf(row.Silo) >= DeadAfter || (!IsHeardRecently(row.Silo) && IsHeardWithout(row)))
            .Select(row => DeclaredDead(row, row.Silo, now))
            .ToList();
        return dead.Count == 0 ? null : Next(table, dead);
    }

    private static IEnumerable<MembershipRow> Living(MembershipTableContent table) =>
        table.Silos.Where(row => row.Status != SiloStatus.Dead);

    private static MembershipRow DeclaredDead(MembershipRow row, string by, DateTime now) =>
        row with
        {
            Status = SiloStatus.Dead,
            Suspicions = [.. row.Suspicions ?? [], new MembershipSuspicion(by, now)],
        };

    /// <summary>Changed rows go to the end of the table, so the first dead ones are the oldest.</summary>
    private static MembershipTableContent Next(MembershipTableContent table, IReadOnlyCollection<MembershipRow> changed)
    {
        var next = table.Next(table.Version + 1, changed);
        return next with
        {
            Silos =
            [
                .. next.Silos.Except(next.Silos.Where(row => row.Status == SiloStatus.Dead).SkipLast(MaxDeadRows)),
            ],
        };
    }

    private bool IsHeardRecently(string silo) => _silos.TryGetValue(silo, out var heard) && _now - heard.At < Recently;

    private bool IsHeardWithout(MembershipRow row) =>
        _nodes.TryGetValue(row.SiloName, out var node) && _now - node.At < Recently && node.Heartbeat.Silo != row.Silo;

    private bool IsPersistentVote(string silo)
    {
        var gap = PersistentVotes / 3 * (DeadAfter / MemberOptions.LeastDeadAfter); // slower probes vote more rarely
        var first = _votes.TryGetValue(silo, out var votes) && _now - votes.Last < gap ? votes.First : _now;
        _votes[silo] = (first, _now);
        return _now - first >= PersistentVotes && _now - first >= DeadAfter;
    }
}
