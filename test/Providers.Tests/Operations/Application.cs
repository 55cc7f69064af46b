using GrainDb.Providers.Tests.Events;
using GrainDb.Providers.Tests.Streams;
using Orleans.Configuration;
using Orleans.Storage;

namespace GrainDb.Providers.Tests.Operations;

/// <summary>
/// A silo with its membership table, states, reminders and streams in one database. Each of its grains writes its state
/// together with an event, for a subscriber that a test can stop. Beside each, a journaled grain keeps the same texts.
/// </summary>
internal sealed class Application : IAsyncDisposable
{
    public const string Service = "shop";

    public static readonly string[] Keyspaces =
    [
        "orleans-members",
        "orleans-state",
        "orleans-reminders",
        "orleans-streams",
        "orleans-events",
    ];

    public static readonly string[] Grains = TestStream.Numbers(12);

    private readonly RunningHost _silo;

    private Application(RunningHost silo) => _silo = silo;

    public IServiceProvider Services => _silo.Services;

    private Heard Heard => Services.GetRequiredService<Heard>();

    public static async Task<Application> StartAsync(string connection) =>
        new(
            await RunningHost.StartAsync(
                Build(
                    silo =>
                        silo.UseGrainDbProviders(connection)
                            .AddGrainDbEventStorageAsDefault(connection)
                            .AddGrainDbEventStorageAsDefault(options => options.SnapshotEvery = 2)
                            .AddTestStreams("events", connection)
                            .ConfigureServices(services =>
                                services.Configure<SimpleQueueCacheOptions>("events", cache => cache.CacheSize = 2)
                            )
                            .AddGrainDbStreams("events", options =>
                                options.Times = options.Times with
                                {
                                    Rescan = TimeSpan.FromSeconds(3),
                                    Parking = TimeSpan.Zero,
                                }
                            ),
                    $"Orleans:ServiceId={Service}"
                )
            )
        );

    public INoteGrain Grain(string key) => _silo.Grains.GetGrain<INoteGrain>(key);

    public ILedger Ledger(string key) => _silo.Grains.GetGrain<ILedger>(key);

    public Task SetUpAsync() =>
        ForAllAsync(async key =>
        {
            await new TestStream(Services, key: key).SubscribeAsync(name: SubscriberOf(key));
            await Grain(key).RemindAsync(TimeSpan.FromSeconds(1));
        });

    /// <summary>From now on the subscribers fail, or work again.</summary>
    public void StopSubscribers(bool areStopped)
    {
        foreach (var key in Grains)
            Services.GetRequiredService<Handlers>().OnEvent[SubscriberOf(key)] = _ =>
                areStopped ? throw new InvalidOperationException("stopped") : Task.CompletedTask;
    }

    /// <summary>A grain whose write fails reads its state, as the README tells it to.</summary>
    public Task PublishAsync(string text) =>
        ForAllAsync(async key =>
        {
            await Ledger(key).AddAsync(text);
            await UntilAsync(async () =>
            {
                try
                {
                    if (await Grain(key).ReadAsync() != text)
                        await Grain(key).PublishAsync("events", text, text);
                    return true;
                }
                catch (OrleansException exception)
                    when (exception is GrainDbStorageException or InconsistentStateException)
                {
                    return false;
                }
            });
        });

    /// <summary>The subscribers get exactly these events next, some perhaps twice.</summary>
    public Task AssertHeardAsync(params string[] events) =>
        ForAllAsync(async key =>
        {
            var heard = new List<string>();
            while (!heard.Contains(events[^1]))
                heard.AddRange(await Heard.TakeAsync(SubscriberOf(key), 1));
            Assert.Equal(events, heard.Distinct());
        });

    public Task AssertStatesAsync(string text) =>
        ForAllAsync(async key => Assert.Equal(text, await Grain(key).ReadAsync()));

    public Task AssertLedgersAsync(params string[] texts) => ForAllAsync(key => Ledger(key).AssertHasAsync(texts));

    public Task AssertRemindersFireAsync() => ForAllAsync(key => Heard.TakeAsync(key, Heard[key].Reader.Count + 1));

    /// <summary>Waits until no event is stored, and forgets those that came twice.</summary>
    public Task DrainedAsync() =>
        ForAllAsync(async key =>
        {
            await new TestStream(Services, key: key).DrainedAsync();
            await Heard.TakeAsync(SubscriberOf(key), Heard[SubscriberOf(key)].Reader.Count);
        });

    /// <summary>All providers serve, and the subscribers get what has waited before the new event.</summary>
    public async Task AssertWorksAsync(params string[] events)
    {
        StopSubscribers(false);
        await PublishAsync(events[^1]);
        await AssertHeardAsync(events);
        await AssertStatesAsync(events[^1]);
        await DrainedAsync();
        await AssertRemindersFireAsync();
        Assert.Equal(
            Grains.Length,
            (await Services.GetRequiredService<IReminderTable>().ReadRows(0, 0, Token)).Reminders.Count
        );
        var members = await Services.GetRequiredService<IMembershipTable>().ReadAllAsync(Token);
        Assert.Single(members.Members, row => row.Item1.Status == SiloStatus.Active);
    }

    public ValueTask DisposeAsync() => _silo.DisposeAsync();

    private static string SubscriberOf(string key) => $"subscriber of {key}";

    private static Task ForAllAsync(Func<string, Task> work) => Task.WhenAll(Grains.Select(work));
}
