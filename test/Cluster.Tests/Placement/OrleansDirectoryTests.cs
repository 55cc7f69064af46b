using System.Collections.Concurrent;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Sagas;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Placement;

/// <summary>What nodes assume of Orleans' grain directory (docs/adr/0056-orleans-internals.md).</summary>
public sealed class OrleansDirectoryTests
{
    [Fact]
    public async Task A_call_goes_where_the_search_found_the_grain()
    {
        var calls = new CalledSilos();
        await using var nodes = new UnburiedCluster();
        await nodes.StartAsync(3, services => services.AddSingleton<IIncomingGrainCallFilter>(calls));
        var cluster = nodes.Cluster;
        var grains = cluster.Service<IGrainFactory>(0);

        // The directory knows none of these grains, so only the cache can send their calls to the chosen node.
        for (var index = 0; index < 16; index++)
        {
            var (grain, chosen) = (grains.GetGrain<ISagaGrain>($"saga{index}"), $"Silo_{index % 3}");
            Assert.True(
                await cluster
                    .Service<GrainSearch>(0)
                    .FindAsync(grain.GetGrainId(), (node, _) => Task.FromResult(node == chosen))
            );

            await grain.WaitAsync(0, TimeSpan.Zero, TestContext.Current.CancellationToken);

            Assert.Equal(cluster.Silos[chosen], calls.Silos[grain.GetGrainId()]);
        }
    }

    private sealed class CalledSilos : IIncomingGrainCallFilter
    {
        public ConcurrentDictionary<GrainId, SiloAddress?> Silos { get; } = new();

        public Task Invoke(IIncomingGrainCallContext context)
        {
            Silos[context.TargetId] = context.TargetContext.Address.SiloAddress;
            return context.Invoke();
        }
    }
}
