using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Tests;

/// <summary>
/// A write for all replicas reports its commit shortly before its timeout. That needs virtual time, because a pause of
/// a real process at that moment rightly makes the outcome unknown.
/// </summary>
public sealed class WriteLevelTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 0)]
    [InlineData(false, 200)]
    public void A_write_for_all_fails_as_applied_while_a_replica_is_down(bool isAtLeader, int delayMs)
    {
        using var cluster = new SimulatedCluster(new World(1, Trace.None), Profile.WithFixedRanges(3));
        cluster.Create(new() { Name = ControlKeys.Keyspace });
        var keys = new ControlKeys(cluster);
        keys.Write(1);
        var leader = cluster.Leading(keys.Ranges[0].Id)!;
        var followers = cluster.Names.Where(name => name != leader).ToList();
        cluster.Kill(followers[0]);
        var put = new KeyWrite("all"u8.ToArray(), WriteKind.Put, "v"u8.ToArray(), "text/plain", default, null);
        WriteResult? written = null;

        cluster.Begin(cluster[isAtLeader ? leader : followers[1]], async node =>
        {
            var all = new WriteOptions(WriteLevel.All, null);
            written = await node.Node.Requests.Keys.WriteAsync(ControlKeys.Keyspace, put, all, Timeout, default);
        });
        cluster.Wait(Timeout - TimeSpan.FromSeconds(1));
        Assert.Null(written);
        cluster.Network.Faults = new() { Delay = TimeSpan.FromMilliseconds(delayMs) };

        Assert.True(cluster.Until(() => written is not null, Timeout));
        Assert.Equal((ErrorCode.LevelNotReached, Outcome.Applied), (written!.Failure?.Code, written.Failure?.Outcome));
        Assert.Single(cluster.VersionsOf(ControlKeys.Keyspace, put.Key.ToArray()));
        Assert.Empty(cluster.World.Failures);
    }
}
