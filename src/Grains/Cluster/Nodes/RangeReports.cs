using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Grains.Nodes;

/// <summary>What the reports of a range's voters say together: who leads, and who keeps up.</summary>
internal sealed class RangeReports(RangeDescriptor range, NodeReports reports)
{
    /// <summary>The voters in the range's order. The report is null if the node did not answer.</summary>
    public List<(ReplicaDescriptor Replica, ReplicaReport? Report)> Voters { get; } =
    [.. range.Replicas.Select(replica => (replica, reports.Find(replica, range.Id)))];

    /// <summary>The leader of the newest epoch, else a candidate, which has no epoch yet; else the default.</summary>
    public (ReplicaDescriptor? Replica, ReplicaReport? Report) Leader =>
        Voters
            .Where(voter => voter.Report is { Role: ReplicaRole.Leader })
            .OrderByDescending(voter => voter.Report!.Epoch)
            .FirstOrDefault();

    /// <summary>Whether a leader was elected.</summary>
    public bool IsLed => Leader.Report?.Epoch > Epoch.Zero;

    /// <summary>
    /// How well a voter or reader keeps up. The replicas of an idle range are current unless its last leader knows
    /// better.
    /// </summary>
    public FollowerProgress ProgressOf(ReplicaReport replica)
    {
        var (id, leader) = (replica.Replica, Leader.Report);
        if (leader is null || leader.Epoch == Epoch.Zero)
            return Voters.Exists(voter => voter.Report?.FollowersBehind?.Contains(id) == true) ? FollowerProgress.Behind
                : leader is null ? FollowerProgress.Current
                : FollowerProgress.CatchingUp;
        if (id == leader.Replica)
            return FollowerProgress.Current;
        return leader.CurrentFollowers?.Contains(id) == true ? FollowerProgress.Current
            : leader.FollowersBehind?.Contains(id) == true ? FollowerProgress.Behind
            : FollowerProgress.CatchingUp;
    }
}
