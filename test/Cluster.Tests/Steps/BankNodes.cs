using GrainDb.Client;
using GrainDb.Cluster.Tests.Hosting;

namespace GrainDb.Cluster.Tests.Steps;

/// <summary>Silos of the bank, three by default, with the definition <c>pay</c>.</summary>
[CollectionDefinition(nameof(BankNodes))]
public sealed class BankNodes : ICollectionFixture<BankNodes>, IAsyncLifetime
{
    private const string Definition = """
        {"steps":[
          {"name":"charge","service":"bank","action":"charge","compensation":"refund","timeout":"3m",
           "retry":{"firstPause":"10ms","longestPause":"200ms","forwardAttempts":1000,"backwardAttempts":1000}},
          {"name":"notify","service":"bank","action":"notify","compensation":"refund","input":"$.steps.charge",
           "retry":{"firstPause":"10ms","longestPause":"200ms","forwardAttempts":1000,"backwardAttempts":1000}},
          {"name":"approve","service":"bank","action":"approve","kind":"pivot",
           "retry":{"firstPause":"10ms","longestPause":"200ms","forwardAttempts":1000}}
        ]}
        """;

    internal Bank Bank { get; } = new();

    internal GrainDbCluster Cluster { get; private set; } = null!;

    /// <summary>Runs after the bank's own setup.</summary>
    internal Action<ISiloBuilder>? ConfigureNode { get; init; }

    internal int Nodes { get; init; } = 3;

    internal IReadOnlyList<string> Regions { get; init; } = [];

    public async ValueTask InitializeAsync()
    {
        await StartEmptyAsync();
        await new Sagas.SagaClient(Cluster).DefineAsync("pay", Definition);
    }

    /// <summary>Starts a new database, without the definition.</summary>
    internal async Task StartEmptyAsync()
    {
        Cluster = await GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions
            {
                Nodes = Nodes,
                Regions = Regions,
                Patience = Hanging.Limit,
                ConfigureNode = silo =>
                {
                    Bank.AddTo(silo);
                    ConfigureNode?.Invoke(silo);
                },
            }
        );
    }

    public ValueTask DisposeAsync() => Cluster.DisposeAsync();

    /// <summary>Zero for a key that does not exist.</summary>
    internal async Task<long> NumberAsync(string key) =>
        (
            await Cluster
                .Service<GrainDbClient>(0)
                .Keyspace<long>(Bank.Keyspace)
                .GetAsync(key, TestContext.Current.CancellationToken)
        )?.Value
        ?? 0;

    /// <summary>How often the charge of a saga has committed, and how often its refund.</summary>
    internal async Task<(long Done, long Undone)> EffectsAsync(string saga) =>
        (await NumberAsync($"done/{saga}"), await NumberAsync($"undone/{saga}"));
}
