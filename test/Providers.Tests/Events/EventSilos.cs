using GrainDb.Client;
using GrainDb.Providers.Rows;

namespace GrainDb.Providers.Tests.Events;

/// <summary>
/// Clusters of one service, so that a grain is active in each: one for each way to the database, and one that still
/// has <c>LogStorage</c>.
/// </summary>
public sealed class EventSilos(Hosts hosts) : IAsyncLifetime
{
    public const string Collection = "events";
    public const int SnapshotEvery = 10;

    private readonly List<RunningHost> _silos = [];
    private readonly GrainDbClient _client = new(hosts.Connection);

    public Keyspace<Blob> Rows => _client.Keyspace("orleans-events");

    public IServiceProvider this[Way way] => _silos[(int)way].Services;

    public static string KeyOf(ILedger ledger, string row) => $"books/ledger/{ledger.GetPrimaryKeyString()}/{row}";

    public ILedger NewLedger(Way way) => _silos[(int)way].Grains.GetGrain<ILedger>(NewName());

    /// <summary>The same grain in the cluster of the other way.</summary>
    public ILedger Rival(Way way, ILedger ledger) =>
        _silos[1 - (int)way].Grains.GetGrain<ILedger>(ledger.GetPrimaryKeyString());

    public ILedger OnLogStorage(ILedger ledger) => _silos[^1].Grains.GetGrain<ILedger>(ledger.GetPrimaryKeyString());

    public Task LoggedAsync(Way way, int id, ILedger ledger, params string[] words) =>
        _silos[(int)way].Services.GetRequiredService<Logged>().AwaitAsync(id, [$"{ledger.GetGrainId()}", .. words]);

    public ValueTask<List<Entry<Blob>>> ListAsync(ILedger ledger, string prefix = "") =>
        Rows.ScanAsync(KeyRange.Prefix(KeyOf(ledger, prefix))).ToListAsync(Token);

    internal FaultyBackend Database(Way way) =>
        (FaultyBackend)_silos[(int)way].Services.GetRequiredService<OwnNode>().Client.Backend;

    public async ValueTask InitializeAsync()
    {
        foreach (var way in Enum.GetValues<Way>())
            await StartAsync(silo =>
                silo.AddGrainDbEventStorageAsDefault(options =>
                        (options.SnapshotEvery, options.MigrateFrom) = (SnapshotEvery, "Default")
                    )
                    .Services.AddSingleton(new FaultyBackend(hosts.NewTable(way).Database).ToOwnNode())
            );
        await StartAsync(silo => silo.AddLogStorageBasedLogConsistencyProviderAsDefault());
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var silo in _silos)
            await silo.DisposeAsync();
        _client.Dispose();
    }

    private async Task StartAsync(Action<ISiloBuilder> add) =>
        _silos.Add(
            await RunningHost.StartAsync(
                Build(
                    silo => add(silo.UseGrainDbProviders(hosts.Connection)),
                    "Orleans:ServiceId=books",
                    $"Orleans:ClusterId={NewName()}"
                )
            )
        );
}

[CollectionDefinition(EventSilos.Collection)]
public sealed class OnEventSilos : ICollectionFixture<EventSilos>;
