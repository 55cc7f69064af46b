using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Moves;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Adversaries;

/// <summary>
/// Interferes with one range, past the control plane: it has any node campaign, ends leaderships and changes voters.
/// It also tells the clients that call leaders directly where one is.
/// </summary>
internal sealed class Director
{
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(3);

    /// <summary>So often in a row another node serves than the one that requests go to, before they go there.</summary>
    private const int LooksElsewhere = 30;

    private readonly SimulatedCluster _cluster;
    private readonly SimulatedRange _range;
    private readonly Random _random;
    private int _looksElsewhere;

    public Director(SimulatedCluster cluster, SimulatedRange range)
    {
        (_cluster, _range, _random) = (cluster, range, cluster.World.NewRandom($"director {range.Id}"));
        if (cluster.Profile.Leaders != LeaderChoice.Script)
            LookLater();
    }

    /// <summary>Where requests go first.</summary>
    public Machine? Placed { get; private set; }

    public RangeLeader? Serving => _cluster.Serving(Id);

    public bool IsEveryVoterSound => DiskTroubles.IsEveryVoterSound(_cluster, Id);

    private RangeId Id => _range.Id;

    private bool Interferes => _cluster.AreThingsBreaking && _cluster.Profile.Leaders != LeaderChoice.ControlPlane;

    /// <summary>Has a node campaign, whoever leads. One that leads itself begins a new epoch.</summary>
    public void Place(string? preferred = null)
    {
        // Now and then a reader or a former voter is asked too, and must refuse.
        var asksAny = _random.Next(20) == 0;
        var able = Array.FindAll(_cluster.Machines, node =>
            node.Holds(Id) && (asksAny || node.Name == preferred || Votes(node))
        );
        if (!Interferes || able is [])
            return;
        Placed = Array.Find(able, node => node.Name == preferred) ?? able[_random.Next(able.Length)];
        _cluster.Begin(Placed.Program, async node =>
        {
            node.Replicas.FindContender(Id)?.SkipDrain();
            await StopLeadingAsync(node);
            await node.Node.Replicas.Leaders.LeadAsync(
                node.Catalog.Find(Id) ?? _range.Descriptor,
                KeyspacePartitioning.Range,
                ElectionReason.Operator
            );
        });
    }

    public void StopLeading(Machine node) => _cluster.Begin(node.Program, StopLeadingAsync);

    /// <summary>Asks a leader to stop, and places another when it did.</summary>
    public void Transfer()
    {
        if (Placed is { } from)
            _cluster.Begin(from.Program, async node =>
            {
                await StopLeadingAsync(node);
                Place();
            });
    }

    /// <summary>Replaces one voter by a replica on another node of its region.</summary>
    /// <param name="leaving">The voter; null for any.</param>
    /// <returns>The leader's node and the newcomer's; null when it cannot be done now.</returns>
    public List<string>? Replace(ReplicaDescriptor? leaving = null)
    {
        // As the jobs do, it waits for the row. Else no node of the row might be left to campaign.
        if (
            _cluster.Profile.MoveInterval > TimeSpan.Zero
            || Serving is not { Configuration: { IsJoint: false, Voters: var voters } } leader
            || voters.Except(_range.Descriptor.Replicas).Any()
        )
            return null;
        leaving ??= voters[_random.Next(voters.Length)];
        var spare = Array.FindAll(_cluster.Machines, node =>
            node.IsUp && !Votes(node) && node.Region == _cluster.MachineOf(leaving.Node).Region
        );
        if (spare is [])
            return null;
        var target = spare[_random.Next(spare.Length)].Name;

        // For the same reason only the jobs move an only voter, in two changes.
        _cluster.Begin(_cluster[leader.Candidate.Node], node =>
            Interferes && voters.Length > 1
                ? ChangeAsync(node, leader, leaving, target)
                : MoveAsync(node, leaving.Node, target)
        );
        return [leader.Candidate.Node, target];
    }

    /// <summary>Leaves the change to the jobs, which also delete the old replica.</summary>
    public Task MoveAsync(NodeProcess node, string from, string to) =>
        node.Catalog.UpdateAsync(
            view =>
                view.FindMove(Id) is null && view.FindRange(Id) is { } row && row.On(to) is null
                    ? OperationRows.RowsOf(
                        view,
                        new(row, [.. row.Nodes.Select(name => name == from ? to : name)], default),
                        operation: ""
                    )
                    : [],
            CancellationToken.None
        );

    private async Task StopLeadingAsync(NodeProcess node)
    {
        if (node.Replicas.FindContender(Id) is not { } leader)
            return;
        node.Trace($"is asked to stop leading range {Id}");
        leader.AbortStart();
        await node.Replicas.HandOverAsync(leader, transferee: "");
    }

    /// <summary>The old replica stays, and may not know that it has lost its vote.</summary>
    private async Task ChangeAsync(NodeProcess node, RangeLeader leader, ReplicaDescriptor leaving, string target)
    {
        var before = leader.Configuration;
        var replicas = new NewReplicas(node.Calls, node.Catalog, node.Node.Moves.Room, node.Node.Control.Handover);
        var preparing = replicas.PrepareAsync(leader, target, lost: null);
        await preparing.Quietly();
        if (
            !preparing.IsCompletedSuccessfully
            || leader.Configuration != before
            || before.Members.Any(voter => voter.Node == target)
            || !before.Contains(leaving.Id)
        )
            return;
        node.Trace($"replaces {leaving} of range {Id} by {await preparing}");
        var failure = await leader.ChangeMembershipAsync(
            [.. before.Voters.Except([leaving]), await preparing],
            ChangeTimeout + _cluster.Profile.LongestPause
        );
        node.Trace($"the change of range {Id}: {failure?.Detail ?? "done"}");
    }

    private bool Votes(Machine node) => _range.Descriptor.On(node.Name) is not null;

    private void LookLater() =>
        _cluster.World.Schedule(TimeSpan.FromMilliseconds(20 + _random.Next(80)), owner: null, Look);

    private void Look()
    {
        LookLater();
        var serving = Serving is { } leader ? _cluster.MachineOf(leader.Candidate.Node) : null;
        var isLeaderless = Placed?.LeaderOf(Id) is null;
        _looksElsewhere = serving is not null && serving != Placed ? _looksElsewhere + 1 : 0;
        if (serving is not null && (isLeaderless || !Interferes || _looksElsewhere > LooksElsewhere))
            Placed = serving;
        else if (Interferes && (isLeaderless || AreFollowersSilent()))
            Place();
        else if (serving is null && !Interferes && (_cluster.AreThingsBreaking || _cluster.Network.IsMended))
            Request(_cluster.Machines[_random.Next(_cluster.Machines.Length)]);
    }

    /// <summary>An idle range is led only for a request, and direct calls make none.</summary>
    private void Request(Machine node) =>
        _cluster.World.Schedule(TimeSpan.Zero, node.Process, () =>
            node.Program.Node.Control.Elections.Demand(Id, ElectionReason.Request)
        );

    /// <summary>Most of the other voters have not heard of a leader for long.</summary>
    private bool AreFollowersSilent()
    {
        var bound = _cluster.Profile.Replication.LeaseDuration * 2;
        var others = Array.FindAll(_cluster.Machines, node => node != Placed && node.IsUp && Votes(node));
        return 2 * others.Count(node => !(node.ReplicaOf(Id)?.SilentFor <= bound)) > others.Length
            && _random.Next(10) == 0;
    }
}
