using System.Net;
using GrainDb.Engine.Storage;
using GrainDb.Membership;
using GrainDb.Providers.Rows;
using GrainDb.Providers.Storage;
using GrainDb.Providers.Tests.Streams;
using GrainDb.Server;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Storage;

[assembly: AssemblyFixture(typeof(GrainDb.Providers.Tests.Hosts))]

namespace GrainDb.Providers.Tests;

public enum Way
{
    Network,
    OwnNode,
}

/// <summary>
/// One application twice: in a silo that holds a node, and in another cluster's silo that calls that node.
/// </summary>
public sealed class Hosts : IAsyncLifetime
{
    /// <summary>Small, so that a test reaches it.</summary>
    public const int MaxSortedMatches = 300;

    private readonly TemporaryDirectory _data = new();
    private readonly Dictionary<Way, RunningHost> _silos = [];
    private readonly int _httpPort = TestPorts.Take();

    public static CancellationToken Token => TestContext.Current.CancellationToken;

    public string Connection => $"http://127.0.0.1:{_httpPort};Timeout=60";

    public IServiceProvider this[Way way] => _silos[way].Services;

    public static string NewName() => Guid.NewGuid().ToString("N");

    /// <summary>For what only the database shows.</summary>
    public static async Task UntilAsync(Func<Task<bool>> isDone)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Token);
        limit.CancelAfter(Hanging.Limit);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (!await isDone())
            await timer.WaitForNextTickAsync(limit.Token);
    }

    public static IHost Build(Action<ISiloBuilder> configure, params string[] settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new() { Args = settings });
        builder.ConfigureContainer(
            new DefaultServiceProviderFactory(new() { ValidateOnBuild = true, ValidateScopes = true })
        );
        builder.Services.AddSingleton<Heard>().AddSingleton<Handlers>().AddSingleton<Logged>();
        builder.Services.AddSingleton<ILoggerProvider>(host => host.GetRequiredService<Logged>());
        builder.Logging.AddFilter<Logged>(null, LogLevel.Warning);
        return builder
            .UseOrleans(silo =>
                configure(
                    silo.ConfigureEndpoints(IPAddress.Loopback, TestPorts.Take(), TestPorts.Take())
                        .Configure<SiloMessagingOptions>(options => options.ResponseTimeout = Hanging.Limit)
                        .Configure<ReminderOptions>(options => options.MinimumReminderPeriod = TimeSpan.Zero)
                )
            )
            .Build();
    }

    public string? ConnectionOf(Way way) => way == Way.Network ? Connection : null;

    /// <summary>A further silo. Its providers without a connection string call the node directly.</summary>
    public IHost BuildBeside(string service, Action<ISiloBuilder> add) =>
        Build(
            silo =>
            {
                silo.Services.AddSingleton(new Events.FaultyBackend(NewTable(Way.OwnNode).Database).ToOwnNode());
                add(silo.UseGrainDbClustering(Connection));
            },
            $"Orleans:ServiceId={service}"
        );

    public T Grain<T>(Way way, string? key = null)
        where T : IGrainWithStringKey => this[way].GetRequiredService<IGrainFactory>().GetGrain<T>(key ?? NewName());

    /// <summary>Rows that no silo and no other test uses.</summary>
    internal RowTable NewTable(Way way) =>
        new(((GrainDbGrainStorage)this[way].GetRequiredService<IGrainStorage>()).Database, "default", NewName(), () =>
            RowTable.DefaultRetention
        );

    public async ValueTask InitializeAsync()
    {
        Founding.Init(_data.Path, TextWriter.Null, TimeProvider.System);
        await StartAsync(Way.OwnNode, connection: null, silo =>
            silo.ConfigureServices(services =>
                    services.AddSingleton(new NodeBounds { MaxSortedMatches = MaxSortedMatches })
                )
                .AddGrainDb(node =>
                    (node.Node, node.DataDirectory, node.HttpPort, node.Timeout) = (
                        "a",
                        _data.Path,
                        _httpPort,
                        TimeSpan.FromSeconds(60)
                    )
                )
                .UseGrainDbMembership(group => group.ClusterPort = TestPorts.Take())
                .UseGrainDbProviders()
        );
        await this[Way.OwnNode].GetRequiredService<LocalDatabase>().WaitUntilReadyAsync(Token);
        await StartAsync(Way.Network, Connection, silo => silo.UseGrainDbProviders(Connection));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var silo in _silos.Values.Reverse())
            await silo.DisposeAsync();
        _data.Dispose();
    }

    private async Task StartAsync(Way way, string? connection, Func<ISiloBuilder, ISiloBuilder> add) =>
        _silos[way] = await RunningHost.StartAsync(
            Build(
                silo =>
                    add(silo)
                        .AddGrainDbGrainStorageAsDefault(options =>
                            options.AddUnique<IMemberGrain, Member>("email", "member", [member => member.Email])
                        )
                        .AddMemoryGrainStorage("old", options =>
                            options.Configure<Serializer>(
                                (old, binary) => old.GrainStorageSerializer = new OrleansGrainStorageSerializer(binary)
                            )
                        )
                        .AddGrainDbGrainStorage("unchecked", options =>
                            (options.ConnectionString, options.MigrateFrom, options.CheckCopies) = (
                                connection,
                                "old",
                                false
                            )
                        )
                        .AddGrainDbGrainStorage("new", options =>
                            (options.ConnectionString, options.MigrateFrom) = (connection, "old")
                        )
                        .AddGrainDbGrainStorage("members", options =>
                        {
                            (options.ConnectionString, options.MigrateFrom) = (connection, "old");
                            options.AddUnique<IMovedMemberGrain, Member>("moved", "member", [member => member.Email]);
                        })
                        .AddTestStreams("events", connection)
                        .AddTestStreams("batched", connection, agent => agent.BatchContainerBatchSize = 4)
                        .AddTestStreams("skipping", connection, agent =>
                            agent.MaxEventDeliveryTime = TimeSpan.FromMilliseconds(200)
                        )
                        .AddMemoryGrainStorage("forgetful")
                        .AddTestStreams("forgetful", connection)
                        .AddMemoryStreams("memory")
                        .AddStreamFilter<TestStreams.AllBut>("memory")
                        .AddLogStorageBasedLogConsistencyProvider()
                        .AddStateStorageBasedLogConsistencyProvider()
                        .AddGrainDbEventStorage("rows", options =>
                            (options.ConnectionString, options.SnapshotEvery) = (connection, 0)
                        )
                        .UseTransactions()
                        .Configure<TransactionalStateOptions>(options =>
                            options.LockTimeout = options.PrepareTimeout = Hanging.Limit
                        ),
                $"Orleans:ServiceId={way}"
            )
        );
}

internal sealed class RunningHost(IHost host) : IAsyncDisposable
{
    public IServiceProvider Services => host.Services;

    public IGrainFactory Grains => Services.GetRequiredService<IGrainFactory>();

    public static async Task<RunningHost> StartAsync(IHost host)
    {
        await host.StartAsync(Token).WaitAsync(Hanging.Limit, Token);
        return new(host);
    }

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync(Token).WaitAsync(Hanging.Limit, Token);
        host.Dispose();
    }
}
