using System.Collections.Concurrent;
using GrainDb.Client;
using GrainDb.Client.Tests;
using GrainDb.Server;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Paths.Tests;

/// <summary>A node that knows the addresses of two HTTP services, and none of the actions of the shop.</summary>
[CollectionDefinition(nameof(StepCluster))]
public sealed class StepCluster : ICollectionFixture<StepCluster>, IAsyncLifetime
{
    private GrainDbCluster? _cluster;

    public TestSagaService Shop { get; } = new("shop");

    public TestSagaService Bank { get; } = new("bank") { Actions = { ["listed"] = "unlist" } };

    /// <summary>What the undo of <see cref="Hold"/> has got, by saga.</summary>
    public ConcurrentDictionary<string, CompensationCause?> Causes { get; } = new(StringComparer.Ordinal);

    public GrainDbClient OverHttp { get; private set; } = null!;

    public GrainDbClient InSilo => _cluster!.Nodes[0].Services.GetRequiredService<GrainDbClient>();

    public async ValueTask InitializeAsync()
    {
        _cluster = await GrainDbCluster.StartAsync(
            new()
            {
                Nodes = 1,
                Patience = Hanging.Limit,
                SagaServices = [Shop, Bank],
                LongestSagaPause = TimeSpan.FromMilliseconds(20),
                ConfigureNode = silo =>
                    silo.AddGrainDb(node => node.Timeout = ClusterFixture.Timeout)
                        .AddSagaStep<Hold>("silo", "hold", "release")
                        .Services.AddSingleton(Causes),
            }
        );
        OverHttp = new(ClusterFixture.OptionsFor(_cluster));
    }

    public async ValueTask DisposeAsync()
    {
        OverHttp?.Dispose(); // null if the cluster did not start
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    /// <summary>Rejects unless its input is true.</summary>
    internal sealed class Hold(ConcurrentDictionary<string, CompensationCause?> causes) : TransactionalStep<bool, bool>
    {
        public override Task<bool> DoAsync(bool input, Transaction txn, StepContext context) =>
            input ? Task.FromResult(true) : throw new StepRejectedException("no room", new { FreeSeats = 2 });

        public override Task UndoAsync(bool input, bool output, Transaction txn, StepContext context)
        {
            causes[context.SagaId] = context.Cause;
            return Task.CompletedTask;
        }
    }
}
