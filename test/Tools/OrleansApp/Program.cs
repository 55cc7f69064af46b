// An Orleans application for the fault tests of the providers and for test/Measure/compare-providers.sh.
using System.Net;
using Azure.Storage.Blobs;
using GrainDb.Backups.Azure;
using GrainDb.Backups.S3;
using GrainDb.OrleansApp;
using GrainDb.Providers;
using GrainDb.Server;
using Orleans.Configuration;
using Orleans.Storage;
using Orleans.Streams;

var builder = WebApplication.CreateSlimBuilder(args);
var settings = builder.Configuration;
builder
    .Logging.SetMinimumLevel(LogLevel.Warning)
    .AddFilter("Orleans.Messaging", LogLevel.Critical)
    .AddSimpleConsole(format => (format.SingleLine, format.TimestampFormat) = (true, "HH:mm:ss.fff "));
builder.UseOrleans(silo =>
{
    var (port, connection) = (settings.GetValue<int>("SiloPort"), settings["Connection"]!);
    silo.ConfigureEndpoints(IPAddress.Loopback, port, gatewayPort: 0);
    silo.Services.AddGrainDbS3Backups();
    if (settings["AzureContainer"] is { Length: > 0 } container)
        silo.Services.AddGrainDbAzureBackups(
            new BlobContainerClient(settings["AZURE_STORAGE_CONNECTION_STRING"], container)
        );
    if (settings.GetValue<bool>("StartupTask"))
        silo.AddStartupTask(
            (services, token) => services.GetRequiredService<LocalDatabase>().WaitUntilReadyAsync(token)
        );
    _ = settings["Provider"] switch
    {
        "own" => silo.AddGrainDb(settings.Bind).UseGrainDbMembership(settings.Bind).UseGrainDbProviders(),
        "graindb" => silo.UseGrainDbProviders(connection),
        "postgres" => silo.UseLocalhostClustering(port, gatewayPort: 0)
            .AddAdoNetGrainStorageAsDefault(options =>
                (options.Invariant, options.ConnectionString) = ("Npgsql", connection)
            ),
        "redis" => silo.UseLocalhostClustering(port, gatewayPort: 0)
            .AddRedisGrainStorageAsDefault(options =>
                options.ConfigurationOptions = StackExchange.Redis.ConfigurationOptions.Parse(connection)
            ),
        _ => throw new InvalidOperationException("--Provider must be own, graindb, postgres or redis"),
    };
    if (settings["Journal"] is { } journal)
        silo.Services.AddSingleton(_ => new Journal(journal));
    if (!settings.GetValue<bool>("Absentee"))
        silo.Configure<GrainTypeOptions>(types => types.Classes.Remove(typeof(Absentee)));
    var hasEvents = settings.GetValue<bool>("Events");
    if (settings["Provider"] is "postgres" or "redis")
        silo.AddLogStorageBasedLogConsistencyProviderAsDefault();
    else if (hasEvents)
        silo.AddGrainDbEventStorageAsDefault(options => options.ConnectionString = connection)
            .AddGrainDbEventStorageAsDefault(settings.Bind);
    if (!settings.GetValue<bool>("Faults"))
        return;

    if (settings.GetValue<bool>("Transactions"))
        Purse.AddStorages(silo);
    else if (!hasEvents)
        silo.AddGrainDbStreams(Counter.Streams, options => options.ConnectionString = connection);
    silo.Configure<ReminderOptions>(options =>
            (options.MinimumReminderPeriod, options.RefreshReminderListPeriod) = (
                Counter.Period,
                TimeSpan.FromMinutes(1)
            )
        )
        .Configure<ClusterMembershipOptions>(options =>
            (options.ProbeTimeout, options.MaxProbeTimeout) = (TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(3))
        );
    if (!settings.GetValue<bool>("Subscribers"))
        return;

    if (settings["Node"] != Auditor.Home)
        silo.Configure<GrainTypeOptions>(types => types.Classes.Remove(typeof(Auditor)));
    if (settings.GetValue<bool>("LosesAnswers"))
        silo.Services.AddKeyedSingleton<IGrainStorage, LossyStorage>(Subscriber.Streams);
    if (settings["DeliberateError"] is { } error)
        AppContext.SetSwitch(error, isEnabled: true);
    silo.AddGrainDbStreams(Subscriber.Streams, options => options.ConnectionString = connection)
        .Configure<SiloMessagingOptions>(options => options.ResponseTimeout = Subscriber.ResponseTimeout)
        .Services.Configure<SimpleQueueCacheOptions>(Subscriber.Streams, cache => cache.CacheSize = 8)
        .Configure<StreamPullingAgentOptions>(Subscriber.Streams, agent =>
            agent.MaxEventDeliveryTime = 2 * Subscriber.ResponseTimeout
        );
});

var app = builder.Build();
var grains = app.Services.GetRequiredService<IGrainFactory>();
app.MapGet("/ready", async () =>
    app.Services.GetService<LocalDatabase>() is { } db && await db.WhyNotReadyAsync() is { } reason
        ? Results.Problem(reason)
        : Results.Ok()
);
app.MapGet("/silos", (IClusterMembershipService cluster) =>
    cluster.CurrentSnapshot.Members.Values.Where(silo => silo.Status == SiloStatus.Active).Select(silo => silo.Name)
);
app.MapPost("/counters/{id}/{operation:long}", (string id, long operation, bool publish) =>
    AnswerAsync(grains.GetGrain<ICounter>(id).CountAsync(operation, publish))
);
app.MapPost("/counters/{id}/reminder", (string id) => grains.GetGrain<ICounter>(id).RemindAsync());
app.MapGet("/counters/{id}", (string id) => AnswerAsync(grains.GetGrain<ICounter>(id).ReadAsync()));
app.MapGet("/listeners/{id}", (string id) => AnswerAsync(grains.GetGrain<IListener>(id).ReadAsync()));
app.MapPost("/numbers/{stream}/{number:long}", (string stream, long number) =>
    app
        .Services.GetRequiredKeyedService<IStreamProvider>(Subscriber.Streams)
        .GetStream<long>(Subscriber.Streams, stream)
        .OnNextAsync(number)
);
app.MapPost("/backlog", (int streams, int first, int count) => Task.WhenAll(
        Enumerable
            .Range(0, streams)
            .Select(async key =>
            {
                var stream = app
                    .Services.GetRequiredKeyedService<IStreamProvider>(Counter.Streams)
                    .GetStream<long>(Recorder.Streams, $"{key}");
                for (long number = first; number < first + count; number++)
                    await stream.OnNextAsync(number);
            })
    ));
app.MapPost("/subscribers/{id}/join", (string id, string stream, int seed, int busy) =>
    AnswerAsync(grains.GetGrain<ISubscriber>(id).JoinAsync(stream, seed, TimeSpan.FromMilliseconds(busy)))
);
app.MapPost("/subscribers/{id}/leave", (string id) => AnswerAsync(grains.GetGrain<ISubscriber>(id).LeaveAsync()));
app.MapGet("/subscribers/{id}", (string id) => AnswerAsync(grains.GetGrain<ISubscriber>(id).ReadAsync()));
app.MapGet("/auditors/{id}", (string id) => AnswerAsync(grains.GetGrain<IAuditor>(id).ReadAsync()));
app.MapGet("/skipped", (CancellationToken aborted) => ListSkippedAsync(app.Services, aborted));
app.MapPost("/accounts/{id}/{amount:long}", (string id, long amount, int times) =>
    AnswerAsync(grains.GetGrain<IAccount>(id).DepositAsync(amount, times))
);
app.MapGet("/accounts/{id}", (string id) => AnswerAsync(grains.GetGrain<IAccount>(id).ReadAsync()));
app.Map("/transfers/{kind}/{pair:int}/{amount:long}", (string kind, int pair, long amount) =>
    AnswerAsync(Purse.TransferAsync(app.Services, kind, pair, amount))
);
using var load = new Load(grains, settings);
app.MapPost("/load/{work}", load.RunAsync);
app.MapPost("/appends", load.AppendAsync);
await app.RunAsync();

static async Task<Dictionary<string, List<long>>> ListSkippedAsync(IServiceProvider silo, CancellationToken aborted)
{
    var (skipped, bySubscriber) = (
        silo.GetRequiredKeyedService<ISkippedEvents>(Subscriber.Streams),
        new Dictionary<string, List<long>>(StringComparer.Ordinal)
    );
    await foreach (var each in skipped.ListAsync(aborted))
    {
        var subscriber = each.Subscriber.Key.ToString();
        bySubscriber.TryAdd(subscriber, []);
        bySubscriber[subscriber].AddRange((await skipped.ReadAsync(each.Id, aborted))!.Cast<long>());
    }

    return bySubscriber;
}

static async Task<IResult> AnswerAsync<T>(Task<T> call)
{
    try
    {
        return Results.Json(await call);
    }
    catch (Exception exception)
    {
        return Results.Text(exception.GetType().Name, statusCode: StatusCodes.Status503ServiceUnavailable);
    }
}
