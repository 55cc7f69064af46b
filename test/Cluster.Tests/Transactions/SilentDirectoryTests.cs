using System.Collections.Concurrent;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace GrainDb.Cluster.Tests.Transactions;

/// <summary>Transactions begin while the node that has nearly all of the grain directory is silent.</summary>
public sealed class SilentDirectoryTests
{
    /// <summary>The part of each other silo: a 2 048th of the ring.</summary>
    private const uint SmallPart = 1 << 21;

    [LongTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_begin_beside_earlier_nodes_does_not_wait_for_its_grain(bool isKilled)
    {
        var starts = new ConcurrentDictionary<SiloAddress, uint>();
        uint last = 0;
        await using var nodes = new UnburiedCluster();
        await nodes.StartAsync(3, services =>
        {
            services.Tap(taps =>
                taps with
                {
                    Coordination = context => taps.Coordination(context) with { AreAllNodesNew = () => false },
                }
            );
            services.Configure<GrainDirectoryOptions>(directory =>
                directory.GetPartitionBoundaries = (silo, _) =>
                    [starts.GetOrAdd(silo, _ => Interlocked.Add(ref last, SmallPart))]
            );
        });
        var largest = Enumerable
            .Range(0, 3)
            .MaxBy(node => starts[nodes.Cluster.Service<ILocalSiloDetails>(node).SiloAddress]);

        nodes.Silence(largest, isKilled);

        var store = nodes.Cluster.Transactions((largest + 1) % 3);
        var options = new TransactionOptions(null, ReadOnly: false, default, TransactionLimits.DefaultDuration);
        foreach (var owner in new[] { null, "key-1", "key-2" })
            Assert.Null(
                (
                    await store.BeginAsync(
                        options with
                        {
                            Owner = owner,
                        },
                        GrainDbCluster.Timeout,
                        TestContext.Current.CancellationToken
                    )
                ).Failure
            );
    }
}
