using GrainDb.Client;
using GrainDb.Server;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Placement;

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
        var sagas = cluster.Nodes[0].Services.GetRequiredService<GrainDbClient>().Sagas;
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

    [Fact, OnlyInCi]
    public async Task An_undo_learns_what_its_step_has_answered()
    {
        var released = new List<string>();
        await using var cluster = await GrainDbCluster.StartAsync(
            new()
            {
                ConfigureNode = silo =>
                    silo.AddSagaStep<Reserve>("hotel", "reserve", "release").Services.AddSingleton(released),
            }
        );
        var sagas = cluster.Nodes[0].Services.GetRequiredService<GrainDbClient>().Sagas;
        const string Twice = """
            {"steps":[{"name":"first","service":"hotel","action":"reserve","compensation":"release"},
                      {"name":"second","service":"hotel","action":"reserve","compensation":"release"}]}
            """;
        await sagas.DefineAsync("twice", 1, Twice, Token);

        await sagas.StartAsync("twice", "t", "a room", Token);
        await sagas.WaitAsync("t", Token).WaitAsync(Hanging.Limit, Token);

        Assert.Equal(["R-77"], released.Distinct(StringComparer.Ordinal));
    }

    internal sealed class Reserve(List<string> released) : ExternalStep<string, string>
    {
        public override Task<string> DoAsync(string input, StepContext context) =>
            context.Step == "first" ? Task.FromResult("R-77") : throw new StepRejectedException("no room");

        public override Task UndoAsync(string input, StepContext context)
        {
            if (context.TryGetOutput<string>(out var reservation))
                released.Add(reservation);
            return Task.CompletedTask;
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
