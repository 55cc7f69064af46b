using GrainDb.Engine.Catalog;
using GrainDb.Engine.Leases;
using GrainDb.Interfaces.Errors;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Leases;

/// <summary>Leases that nobody renews, under leaders that a test replaces.</summary>
internal sealed class AbandonedLeases(int seed) : IDisposable
{
    private readonly List<LeaseRows> _granted = [];

    public LeaseCluster Cluster { get; } = new(new World(seed, Trace.None));

    public void Grant(TimeSpan timeToLive) => Cluster.Nodes.Insist("a grant", async node =>
        {
            var lease = await node.Requests.Leases.GrantAsync(timeToLive, null, timeToLive, CancellationToken.None);
            _granted.Add(
                lease.Failure is { } failure
                    ? throw new GrainDbException(failure)
                    : LeaseRows.Of(LeaseCluster.Leases, lease.Id)
            );
        });

    /// <summary>Kills the leader, and waits for the next one, whose wall clock shows an hour more.</summary>
    public void ReplaceLeader()
    {
        // The victim comes last in the order from now on, so that it does not get the range back.
        var victim = Cluster.AwaitLeader();
        var row = Cluster.Nodes.Catalog.FindRange(Cluster.Range)!;
        row = row with { Replicas = [.. row.Replicas.OrderBy(replica => replica.Node == victim.Name)] };
        Cluster.Nodes.Change(_ => [MetaChange.Put(MetaRows.RangeKey(row.Id), row)]);
        victim.Start();
        Cluster.JumpClocks();
        Cluster.AwaitLeader();
    }

    /// <summary>How long each lease has lived that has ended.</summary>
    public List<TimeSpan> FindLives()
    {
        Cluster.AwaitLeader();
        return Cluster.Nodes.HasFailed
            ? throw new InvalidOperationException(Cluster.Nodes.World.Failures[0])
            :
            [
                .. _granted
                    .Select(Cluster.LifeOf)
                    .Where(life => life.Count > 1)
                    .Select(life => LeaseCluster.TrueTimeOf(life[1].Commit) - LeaseCluster.TrueTimeOf(life[0].Commit)),
            ];
    }

    /// <summary>Fills the disks of the followers, and the room that their logs have reserved.</summary>
    public void FillFollowers()
    {
        var (leader, nodes) = (Cluster.AwaitLeader(), Cluster.Nodes);
        foreach (var follower in Cluster.Voters.Except([leader]))
            (follower.Disk.CapacityBytes, follower.HadDiskError) = (
                follower.Disk.UsedBytes + nodes.Profile.Wal.ReservedFreeBytes,
                true
            );
        var filler = LeaseRows.Put("filler"u8.ToArray()) with
        {
            Value = new byte[nodes.Profile.Wal.MaxSegmentBytes],
            TimeToLive = TimeSpan.FromSeconds(1),
        };
        nodes.Begin(leader.Program, async node =>
            await node.Requests.LeaseRanges.WriteAsync(
                LeaseCluster.Leases,
                [filler],
                idempotency: null,
                new(node.Time, nodes.Profile.CallTimeout),
                CancellationToken.None
            )
        );
    }

    public void Pass(double seconds) => Cluster.Nodes.Wait(TimeSpan.FromSeconds(seconds));

    public void Dispose() => Cluster.Dispose();
}
