using GrainDb.Engine.Ranges;
using GrainDb.Engine.Topology;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Cluster;

/// <summary>
/// Places leaders without a supervisor: anywhere, on what it believes to be alive, again when it believes that there is
/// none, and sometimes twice. Replaces voters that are lost, and moves the range to its target. It never decides
/// anything that safety depends on.
/// </summary>
internal sealed class Director
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    /// <summary>Until then a removed replica may not know that it is.</summary>
    private static readonly TimeSpan LatestRemoval = TimeSpan.FromSeconds(2);

    /// <summary>So often in a row another node serves than the one that requests go to, before they go there.</summary>
    private const int LooksElsewhere = 30;

    private readonly SimulatedCluster _cluster;
    private readonly SimulatedRange _range;
    private readonly Random _random;
    private bool _isChanging;
    private int _changes;
    private int _looksElsewhere;

    public Director(SimulatedCluster cluster, SimulatedRange range)
    {
        _cluster = cluster;
        _range = range;
        _random = cluster.World.NewRandom(range.Number == 0 ? "director" : $"director {range.Number}");
        if (cluster.Profile.HasDirector)
            Look();
    }

    /// <summary>Where requests go first.</summary>
    public SimulatedNode? Placed { get; private set; }

    /// <summary>The nodes that should hold the range; null while any may.</summary>
    public IReadOnlyList<string>? Target { get; set; }

    /// <summary>Whether the range is led, and is where it should be.</summary>
    public bool HasArrived =>
        Serving is { } leader
        && (Target is null || leader.Configuration.Voters.Select(voter => voter.Node).ToHashSet().SetEquals(Target));

    /// <summary>
    /// The leader that serves, as somebody who sees everything would say; null when none or several do.
    /// </summary>
    public RangeLeader? Serving
    {
        get
        {
            var serving = _cluster
                .Nodes.Where(node => node.IsUp)
                .SelectMany(node => node.LeadersOf(_range))
                .Where(leader => leader is { IsStopped: false, HasLease: true })
                .ToList();
            return serving.Count == 1 ? serving[0] : null;
        }
    }

    /// <summary>Whether every voter has its data.</summary>
    public bool IsEveryVoterSound =>
        Serving is { Configuration: { IsJoint: false } configuration } leader
        && !_isChanging
        && configuration.Voters.All(voter =>
            _cluster.Node(voter.Node) is { IsUp: true, FailNextSync: false } node
            && node.Find(voter.Id) is { IsRecovering: false, Replica.BrokenReason: null }
            && (leader.Candidate.Node == voter.Node || leader.IsCaughtUp(voter.Id))
        );

    /// <summary>Places a leader, beside those that there are.</summary>
    public void Place(string? preferred = null)
    {
        var able = _cluster.Nodes.Where(node => node.IsUp && node.NewestOf(_range) is not null).ToList();
        if (_cluster.Readers is not null && _random.Next(20) != 0)
            able.RemoveAll(HasOnlyReader); // now and then a reader is asked too, and must refuse
        if (able.Count == 0)
            return;
        var node = able.Find(node => node.Name == preferred) ?? able[_random.Next(able.Count)];
        Placed = node;
        node.Process!.Start(() => node.LeadAsync(_range));
    }

    /// <summary>Asks a leader to stop, and places another when it did.</summary>
    public void Transfer(string? to = null)
    {
        var from = Placed;
        if (from is not { IsUp: true })
            return;
        _cluster.Trace(from, "is asked to stop leading");
        from.Process!.Start(async () =>
        {
            await from.StopLeadingAsync(_range);
            _cluster.World.Schedule(TimeSpan.Zero, owner: null, () => Place(to));
        });
    }

    /// <summary>Moves one voter from some nodes to another one.</summary>
    /// <returns>Whether it began.</returns>
    public bool MoveAway(IReadOnlyCollection<string> from) =>
        Serving?.Configuration.Voters.FirstOrDefault(voter => from.Contains(voter.Node)) is { } leaving
        && Replace(leaving.Id, from) is not null;

    /// <summary>Replaces one voter by a new replica, on a node that has none where there is one.</summary>
    /// <param name="lost">The voter; null for any.</param>
    /// <param name="except">Nodes that do not get it; null for none.</param>
    /// <returns>The leader's node and the newcomer's; null when it cannot be done now.</returns>
    public List<string>? Replace(Guid? lost = null, IReadOnlyCollection<string>? except = null)
    {
        if (_isChanging || Serving is not { } leader || leader.Configuration.IsJoint)
            return null;
        var voters = leader.Configuration.Voters;
        var leaving = lost is { } id ? voters.First(voter => voter.Id == id) : voters[_random.Next(voters.Length)];
        var spare = _cluster
            .Nodes.Where(node =>
                node.IsUp && !voters.Any(voter => voter.Node == node.Name) && except?.Contains(node.Name) != true
            )
            .ToList();
        var target =
            spare.Count > 0 ? spare[_random.Next(spare.Count)]
            : lost is null ? null
            : _cluster.Node(leaving.Node);
        if (target is not { IsUp: true })
            return null;
        Change(leader, [.. voters.Where(voter => voter != leaving), NewReplica(target)]);
        return [leader.Candidate.Node, target.Name];
    }

    /// <summary>A change that got stuck half-way, on a full disk for instance.</summary>
    private void FinishChange()
    {
        if (!_isChanging && Serving is { Configuration.IsJoint: true } leader && _random.Next(5) == 0)
            Change(leader, leader.Configuration.Voters);
    }

    /// <summary>
    /// Replicas that are no voters any more delete themselves once the change is committed, not earlier.
    /// </summary>
    private void Change(RangeLeader leader, ReplicaDescriptor[] voters)
    {
        _isChanging = true;
        var changing = ++_changes;
        var before = leader.Configuration.Members.ToList();
        var node = _cluster.Node(leader.Candidate.Node);
        EndChangeIfDead(node.Process!, changing);
        var to = string.Join<ReplicaDescriptor>(", ", voters);
        _cluster.Trace(node, $"changes the voters to {to}");
        node.Process!.Start(async () =>
        {
            var failure = await leader.ChangeMembershipAsync(voters, Patience + _cluster.Profile.LongestPause);
            _cluster.Trace(
                node,
                failure is null
                    ? $"has changed the voters to {to}"
                    : $"has not changed the voters to {to}: {failure.Detail}"
            );
            _cluster.World.Schedule(TimeSpan.Zero, owner: null, () =>
            {
                _isChanging &= changing != _changes;
                if (failure is not null)
                    return;
                foreach (var leaving in before.Except(voters))
                {
                    if (_cluster.Readers?.TryDemote(_range, leaving, voters) == true)
                        continue;
                    _cluster.World.Schedule(LatestRemoval * _random.NextDouble(), owner: null, () =>
                        _cluster.Node(leaving.Node).Remove(leaving.Id)
                    );
                }
            });
        });
    }

    /// <summary>A process that dies tells no end of its change. One that lives may copy for long.</summary>
    private void EndChangeIfDead(SimulatedProcess process, int changing) =>
        _cluster.World.Schedule(Patience * 3, owner: null, () =>
        {
            if (!process.IsAlive)
                _isChanging &= changing != _changes;
            else if (_isChanging && changing == _changes)
                EndChangeIfDead(process, changing);
        });

    private void Look()
    {
        _cluster.World.Schedule(TimeSpan.FromMilliseconds(20 + _random.Next(80)), owner: null, Look);
        foreach (var node in _cluster.Nodes.Where(node => node.IsUp && _random.Next(4) == 0))
            node.Process!.Run(() => node.Use(_range));
        _looksElsewhere =
            Serving is { } serving && Placed is not null && serving.Candidate.Node != Placed.Name
                ? _looksElsewhere + 1
                : 0;
        if (_looksElsewhere > LooksElsewhere)
            Placed = _cluster.Node(Serving!.Candidate.Node); // as nodes tell whoever asks them
        else if (Placed is not { IsUp: true } placed || placed.LeadersOf(_range).Count == 0)
            Place();
        else if (AreFollowersSilent())
            Place();
        else if (Serving is { Configuration.IsJoint: true })
            FinishChange();
        else if (Serving is { LostVoters: [var lost, ..] })
            Replace(lost.Id);
        else if (Target is { } target && !_isChanging && !HasArrived && Serving is { } leader)
            MoveOn(leader, target);
    }

    /// <summary>
    /// Makes the next step that <see cref="VoterSteps"/> wants. A leader that should leave hands the range to a voter
    /// that stays.
    /// </summary>
    private void MoveOn(RangeLeader leader, IReadOnlyList<string> target)
    {
        var voters = leader.Configuration.Voters.ToDictionary(voter => voter.Node);
        if (
            VoterSteps.Next(
                [.. voters.Keys],
                leader.Candidate.Node,
                target,
                name => _cluster.Node(name).IsUp,
                CanTakeOver
            ) is
            { } wanted
        )
            Change(
                leader,
                [.. wanted.Select(name => voters.GetValueOrDefault(name) ?? NewReplica(_cluster.Node(name)))]
            );
        else if (
            !target.Contains(leader.Candidate.Node)
            && Placed?.Name == leader.Candidate.Node
            && target.FirstOrDefault(CanTakeOver) is { } next
        )
            Transfer(next);
        else
            return;
        _cluster.Rebalancer!.OnStep(this);

        bool CanTakeOver(string name) =>
            _cluster.Node(name).IsUp && voters.TryGetValue(name, out var voter) && leader.IsCaughtUp(voter.Id);
    }

    private ReplicaDescriptor NewReplica(SimulatedNode node)
    {
        if (_cluster.Readers?.Promote(_range, node) is { } reader)
            return reader;
        var coming = new ReplicaDescriptor(node.Name, _cluster.NewId());
        node.Plan(_range, coming.Id, RangeConfiguration.Unknown);
        return coming;
    }

    private bool HasOnlyReader(SimulatedNode node) =>
        _cluster.Readers is not null
        && node.NewestOf(_range) is { } replica
        && !replica.Configuration.Contains(replica.Id);

    /// <summary>
    /// Most of the other replicas have not heard of a leader for long. A newcomer hears nothing while its copy is
    /// paced, and one that was given up never again; neither counts against a leader that serves.
    /// </summary>
    private bool AreFollowersSilent()
    {
        var bound = _cluster.Profile.Replication.LeaseDuration * 2;
        var others = _cluster
            .Nodes.Where(node => node != Placed && node.IsUp && !HasOnlyReader(node))
            .Select(node => node.NewestOf(_range))
            .OfType<Engine.Replication.ReplicaAcceptor>()
            .Where(replica => Serving?.Configuration.Contains(replica.Id) != false)
            .ToList();
        return others.Count > 0
            && 2 * others.Count(replica => replica.SilentFor > bound) > others.Count
            && _random.Next(10) == 0;
    }
}
