using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Engine.Tests.Keys;

/// <summary>Reads in a region that has a reader, and is cut off from the home.</summary>
public sealed class CutOffReadTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly ReadConsistency Eventual = new(ReadLevel.Eventual, default, default, LocalOnly: false);
    private static readonly byte[] Key = [(byte)'a'];

    [Theory]
    [InlineData(0)]
    [InlineData(1.5)]
    public void The_reader_may_be_slow_because_no_leader_can_be_asked_instead(double seconds)
    {
        var profile = Profile.WithFixedRanges(nodes: 2) with { CatalogVoters = 1, Regions = ["eu", "us"] };
        using var cluster = new SimulatedCluster(new World(1, Trace.None), profile);
        cluster.Create(
            new KeyspaceDescriptor
            {
                Name = "shop",
                ReplicationFactor = 1,
                Regions = new() { Home = "eu", Readers = ["us"] },
            }
        );
        cluster.Insist("a put", async node =>
            Assert.Null(
                (
                    await node.Requests.Keys.WriteAsync(
                        "shop",
                        ControlKeys.Put(Key),
                        default,
                        Timeout,
                        CancellationToken.None
                    )
                ).Failure
            )
        );
        cluster.Wait(TimeSpan.FromSeconds(2));
        cluster.Kill("node1");
        cluster.Wait(MemberTable.DeclaredDeadAfter * 2);
        cluster.Network.HoldsUp = _ => TimeSpan.FromSeconds(seconds / 2);

        cluster.Insist("the reads", async node =>
        {
            Assert.Equal(
                ErrorCode.RegionUnreachable,
                (await ReadAsync(node, ReadConsistency.Linearizable)).Failure?.Code
            );
            var read = await ReadAsync(node, Eventual);
            Assert.True(read.Found, read.Failure?.Detail);
        });

        Assert.True(!cluster.HasFailed, cluster.World.Failures.FirstOrDefault());
    }

    private static ValueTask<ReadResult> ReadAsync(NodeProcess node, ReadConsistency consistency) =>
        node.Requests.Keys.ReadAsync("shop", Key, default, consistency, Timeout, CancellationToken.None);
}
