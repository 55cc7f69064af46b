using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Hosting;

/// <summary>
/// Shows a node's campaigns and handovers to the checks. It keeps the control plane away from a range whose leaders a
/// script chooses.
/// </summary>
internal sealed class WatchedLeaders(SimulatedCluster cluster, NodeProcess node, ILeaderHost host) : ILeaderHost
{
    private static readonly Failure Scripted = Failure.NotApplied(
        ErrorCode.Unavailable,
        "a script chooses the leaders"
    );

    public bool IsLeaving => host.IsLeaving;

    public IEnumerable<RangeId> OpenRanges => host.OpenRanges;

    public IEnumerable<RangeLeader> Leaders => host.Leaders;

    public ReplicaAcceptor? FindOpen(RangeId range) => host.FindOpen(range);

    public RangeLeader? FindLeader(RangeId range) => host.FindLeader(range);

    public RangeLeader? FindContender(RangeId range) => host.FindContender(range);

    public ReplicaDescriptor[]? FindLeftBehind(RangeId range) => host.FindLeftBehind(range);

    public Task AttemptEndedAsync(RangeId range, TimeSpan timeout) => host.AttemptEndedAsync(range, timeout);

    public async Task<Failure?> LeadAsync(
        RangeDescriptor descriptor,
        KeyspacePartitioning partitioning,
        ElectionReason reason
    )
    {
        var range = descriptor.Id;
        if (cluster.IsScripted(range) && reason != ElectionReason.Operator)
            return Scripted;
        if (host.FindContender(range) is not { IsStopped: false })
            cluster.Campaigns.Add((range, node.Name, reason));
        var failure = await host.LeadAsync(descriptor, partitioning, reason);
        cluster.Expect(
            failure?.Code != ErrorCode.Corruption
                || node.Machine.MayFindDamage(failure.Detail)
                || !node.Process.IsAlive,
            $"{node.Name} cannot lead, though its files are sound: {failure?.Detail}"
        );
        if (host.FindLeader(range) is { } leader && !cluster.Checks.HasServed(leader))
            cluster.Checks.OnLeading(leader);
        return failure;
    }

    public async Task HandOverAsync(RangeLeader leader, string transferee)
    {
        if (cluster.IsScripted(leader.Range) && !leader.ShouldGiveUp)
            return;
        var leads = host.FindContender(leader.Range) == leader;

        // A leader with room may return a range to a node whose last measurement is outdated.
        var fleesToFull = IsFull(transferee) && (leader.ShouldGiveUp || IsFull(node.Name));
        await host.HandOverAsync(leader, transferee);
        if (!leads)
            return;
        cluster.Handovers.Add((leader.Range, node.Name, transferee, fleesToFull, cluster.World.Elapsed));
        node.GetRequest(leader.Range); // of a client that has not heard of the handover
    }

    private bool IsFull(string name) =>
        cluster.MachineOf(name) is { IsUp: true, Program.Storage.Room.FullReason: not null };
}
