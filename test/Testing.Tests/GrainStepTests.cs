using GrainDb.Server;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Placement;
using Xunit;

namespace GrainDb.Testing.Tests;

/// <summary>A step of a saga that calls a grain of the application.</summary>
public sealed class GrainStepTests
{
    private const string Definition = """
        {"steps":[{"name":"book","service":"hotel","action":"book","kind":"pivot"}]}
        """;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_grain_on_any_silo_can_reject_the_step()
    {
        await using var cluster = await GrainDbCluster.StartAsync(
            new() { ConfigureNode = silo => silo.AddSagaStep<Book>("hotel", "book") }
        );
        var sagas = cluster.Nodes[0].Services.GetRequiredService<LocalDatabase>().Sagas;
        await sagas.DefineAsync("trip", 1, Definition, Token);

        // The saga runs on one silo, so it calls one grain on its own silo and two on others.
        foreach (var node in cluster.Nodes)
        {
            var silo = node.Services.GetRequiredService<ILocalSiloDetails>();
            await sagas.StartAsync("trip", silo.Name, silo.SiloAddress.ToParsableString(), Token);

            var saga = await sagas.WaitAsync(silo.Name, Token).WaitAsync(Hanging.Limit, Token);

            Assert.Equal(("compensated", $"book was rejected: no room on {silo.Name}"), (saga.Status, saga.Reason));
        }
    }

    internal sealed class Book(IGrainFactory grains) : ExternalStep<string, int>
    {
        public override Task<int> DoAsync(string input, StepContext context)
        {
            RequestContext.Set(IPlacementDirector.PlacementHintKey, SiloAddress.FromParsableString(input));
            return grains.GetGrain<IHotel>(context.SagaId).BookAsync();
        }
    }
}
