using GrainDb.Client;
using GrainDb.Providers.Tests.Events;
using GrainDb.Providers.Tests.Streams;
using GrainDb.Samples;
using GrainDb.Support.Processes;
using Microsoft.Extensions.Hosting;
using Npgsql;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Streams.Core;

namespace GrainDb.Providers.Tests.Moves;

/// <summary>Follows docs/moving-from-adonet.md with its code: there, without PostgreSQL, and back.</summary>
public sealed class GuideTests(Hosts hosts)
{
    /// <summary>So many subscriptions are stored compressed, with either serializer.</summary>
    private const int Crowd = 60;

    private static readonly StreamId Crowded = StreamId.Create("notes", "crowded");
    private static readonly string[] LikeHex = ["ada", "007", "0", "c+d", "0123456789ABCDEF0123456789abcdef"];

    private readonly string _service = NewName();
    private readonly Dictionary<GrainId, Money?> _wallets = [];
    private readonly Dictionary<string, string[]> _logs = new()
    {
        ["long"] = TestStream.Numbers(1500),
        ["x/y"] = ["1"],
    };
    private readonly List<string> _streams = ["touched", "un/touched"];
    private List<(GrainId, string, TimeSpan, long)> _reminders = [];
    private (Way Way, bool IsBinary) _case;
    private string _postgres = "";

    [LongTheory]
    [
        InlineData(Way.Network, false),
        InlineData(Way.Network, true),
        InlineData(Way.OwnNode, false),
        InlineData(Way.OwnNode, true)
    ]
    public async Task An_application_moves_in_and_back_and_loses_nothing(Way way, bool isBinary)
    {
        _case = (way, isBinary);
        await using (await StartPostgresAsync())
        {
            await RunAsync(OnPostgres, FillAsync);
            if (isBinary)
                await RunAsync(silo => Moving(silo, keepsSerializer: false), AssertRefusedAsync);
            await RunAsync(silo => Moving(silo, keepsSerializer: true), silo => MoveAsync(silo, MoveInAsync));
        }

        await RunAsync(OnGrainDb, async silo =>
        {
            await AssertHasAllAsync(silo);
            await ChangeAsync(silo);
        });

        await using (await StartPostgresAsync())
        {
            await RunAsync(
                silo => AddStorages(AddOld(silo, "old"), from: null),
                silo => MoveAsync(silo, (_, move) => MoveBackAsync(move))
            );
            using (
                IHost from = Silo(OnGrainDb),
                    to = Silo(OnPostgres)
            )
                await AdoNetMove.CopyRemindersAsync(from.Services, to.Services);
            await RunAsync(OnPostgres, AssertHasAllAsync);
        }
    }

    private async Task FillAsync(RunningHost silo)
    {
        var grains = silo.Grains;
        Guid[] guids = [Guid.Empty, Guid.AllBitsSet, Guid.NewGuid()];
        long[] numbers = [0, 7, -1, long.MinValue, long.MaxValue];
        IWallet[] wallets =
        [
            .. LikeHex
                .Concat(["user1", "x+y", "a/b %2F ü", "cleared"])
                .Select(key => grains.GetGrain<IStringWallet>(key)),
            .. guids.Select(key => grains.GetGrain<IGuidWallet>(key)),
            .. guids.Select(key => grains.GetGrain<IGuidAndTextWallet>(key, keyExtension: "eu+1")),
            .. numbers.Select(key => grains.GetGrain<ILongWallet>(key)),
            .. numbers.Select(key => grains.GetGrain<ILongAndTextWallet>(key, keyExtension: "us/2")),
        ];
        foreach (var wallet in wallets)
            await WriteAsync(wallet, "old");
        await WriteAsync(grains.GetGrain<IStringWallet>("cleared"), text: null);
        foreach (var (key, texts) in _logs)
            await grains.GetGrain<ILedger>(key).AddAsync(texts);
        foreach (var key in _streams)
            await SubscribeAndRemindAsync(silo, key);
        foreach (var _ in TestStream.Numbers(Crowd))
            await SubscriptionsOf(silo)
                .AddSubscription("events", Crowded, (GrainReference)grains.GetGrain<INoteGrain>(NewName()));
    }

    private static IStreamSubscriptionManager SubscriptionsOf(RunningHost silo) =>
        silo
            .Services.GetRequiredService<IStreamSubscriptionManagerAdmin>()
            .GetStreamSubscriptionManager(StreamSubscriptionManagerType.ExplicitSubscribeOnly);

    private static async Task AssertRefusedAsync(RunningHost silo)
    {
        var (wallet, migration) = (
            silo.Grains.GetGrain<IStringWallet>("user1"),
            silo.Services.GetRequiredService<IGrainStateMigration>()
        );
        foreach (
            var call in new Func<Task>[]
            {
                wallet.ReadAsync,
                () => migration.CopyAsync<Money>([wallet.GetGrainId()], "s", Token),
            }
        )
            Assert.Matches(
                "stringwallet/user1.*Money.(Mails|Balance).*GrainStorageSerializer",
                $"{await Assert.ThrowsAnyAsync<OrleansException>(call)}"
            );
    }

    private async Task MoveInAsync(RunningHost silo, AdoNetMove move)
    {
        var migration = silo.Services.GetRequiredService<IGrainStateMigration>();
        await WriteAsync(silo.Grains.GetGrain<ILongWallet>(7), "during the move");
        await WriteAsync(silo.Grains.GetGrain<ILongWallet>(0), text: null);
        await AssertFlowsAsync(silo, "touched");

        await migration.CopyAsync<Money>(await move.IdsAsync<StringWallet>("s"), "s", Token);
        await migration.CopyAsync<Money>(await move.IdsAsync<GuidWallet>("g"), "g", Token);
        await migration.CopyAsync<Money>(await move.IdsAsync<LongWallet>("l"), "l", Token);
        await CopySharedAsync<GuidAndTextWallet, Cash>();
        await CopySharedAsync<LongAndTextWallet, Savings>();
        await move.CopySubscriptionsAsync();
        foreach (var id in await move.IdsAsync<Ledger>(typeof(Ledger).FullName!))
            await silo.Grains.GetGrain<ILedger>(id).HasUnconfirmedAsync();

        // One of the keys that the table cannot tell comes by its grain, and the others from the team's own list.
        var ids = LikeHex.Select(key => silo.Grains.GetGrain<IStringWallet>(key).GetGrainId()).ToList();
        Assert.Equal(
            ids.Select(id => OldRow.Of(id, "s")).ToHashSet(),
            (await move.LeftBehindAsync(typeof(Ledger))).ToHashSet()
        );
        using var late = new Measured(silo.Services, "graindb.migration.copied_on_read");
        await silo.Grains.GetGrain<IWallet>(ids[0]).ReadAsync();
        Assert.Equal(ids.Count, await migration.CopyAsync<Money>(ids, "s", Token));
        Assert.Equal(1, late.Sum);
        Assert.Empty(await move.LeftBehindAsync(typeof(Ledger)));

        // Only JSON names the class of a state.
        async Task CopySharedAsync<TGrain, TState>() =>
            await migration.CopyAsync<TState>(
                _case.IsBinary
                    ? _wallets.Keys.Where(id =>
                        typeof(TGrain).Name.Equals($"{id.Type}", StringComparison.OrdinalIgnoreCase)
                    )
                    : await move.IdsAsync<TGrain>("state", typeof(TState).FullName!),
                "state",
                Token
            );
    }

    private async Task ChangeAsync(RunningHost silo)
    {
        await WriteAsync(silo.Grains.GetGrain<IStringWallet>("ada"), "after the move");
        await WriteAsync(silo.Grains.GetGrain<IGuidWallet>(Guid.NewGuid()), "new");
        await WriteAsync(silo.Grains.GetGrain<IStringWallet>("user1"), text: null);
        await silo.Grains.GetGrain<ILedger>("long").AddAsync("after the move");
        await silo.Grains.GetGrain<ILedger>("x/y").ClearAsync();
        (_logs["long"], _logs["x/y"]) = ([.. _logs["long"], "after the move"], []);
        Assert.True(await silo.Grains.GetGrain<INoteGrain>("touched").ForgetAsync());
        _streams.Add("new");
        await SubscribeAndRemindAsync(silo, "new");
    }

    private static async Task MoveBackAsync(AdoNetMove move)
    {
        await move.CopyBackAsync<StringWallet, Money>("s");
        await move.CopyBackAsync<GuidWallet, Money>("g");
        await move.CopyBackAsync<LongWallet, Money>("l");
        await move.CopyBackAsync<GuidAndTextWallet, Cash>("state");
        await move.CopyBackAsync<LongAndTextWallet, Savings>("state");
        Assert.Equal(
            ["ledger", "pubsubrendezvous"],
            (await move.NotCopiedBackAsync(typeof(Ledger)))
                .Select(key => key.Split('/')[1])
                .Distinct()
                .Order(StringComparer.Ordinal)
        );
        await move.CopySubscriptionsBackAsync();
        await move.CopyLogsBackAsync<Ledger, LedgerEvent>("Default");
        Assert.Empty(await move.NotCopiedBackAsync(typeof(Ledger)));
    }

    private async Task AssertHasAllAsync(RunningHost silo)
    {
        foreach (var (id, money) in _wallets)
            Assert.Equal(money, await silo.Grains.GetGrain<IWallet>(id).ReadAsync());
        foreach (var (key, texts) in _logs)
            await silo.Grains.GetGrain<ILedger>(key).AssertHasAsync(texts);
        foreach (var key in _streams)
            await AssertFlowsAsync(silo, key);
        Assert.Equal(Crowd, (await SubscriptionsOf(silo).GetSubscriptions("events", Crowded)).Count());
        Assert.Equal(_reminders, await RemindersAsync(silo));
        Assert.Equal(["wake"], await silo.Services.GetRequiredService<Heard>().TakeAsync("alarm", 1));
    }

    private static async Task AssertFlowsAsync(RunningHost silo, string key)
    {
        var (stream, text) = (new TestStream(silo.Services, key: key), NewName());
        await stream.PublishAsync(text);
        await stream.AssertHeardAsync(key, text);
    }

    private async Task SubscribeAndRemindAsync(RunningHost silo, string key)
    {
        await silo.Grains.GetGrain<INoteGrain>(key).SubscribeAsync("events");
        await AssertFlowsAsync(silo, key);
        await silo.Grains.GetGrain<INoteGrain>(key).RemindAsync(TimeSpan.FromHours(key.Length));
        await silo.Grains.GetGrain<INoteGrain>("alarm").RemindAsync(TimeSpan.FromSeconds(1));
        _reminders = await RemindersAsync(silo);
    }

    private static async Task<List<(GrainId, string, TimeSpan, long)>> RemindersAsync(RunningHost silo) =>
        [
            .. (await silo.Services.GetRequiredService<IReminderTable>().ReadRows(0, 0, Token))
                .Reminders.Select(each =>
                    (
                        each.GrainId,
                        each.ReminderName,
                        each.Period,
                        (each.StartAt.Ticks + 5000) / TimeSpan.TicksPerMillisecond
                    )
                )
                .Order(),
        ];

    private Task WriteAsync(IWallet wallet, string? text)
    {
        var money = new Money { Owner = $"{wallet.GetGrainId()} {text}", Mails = !_case.IsBinary }.WithBalance(
            _case.IsBinary ? 100 : 0
        );
        return wallet.WriteAsync(_wallets[wallet.GetGrainId()] = text is null ? null : money);
    }

    private void OnPostgres(ISiloBuilder silo) =>
        AddOldReminders(AddOld(AddOld(silo, "Default"), "PubSubStore"))
            .AddLogStorageBasedLogConsistencyProviderAsDefault()
            .AddMemoryStreams("events");

    private void Moving(ISiloBuilder silo, bool keepsSerializer)
    {
        OnGrainDb(AddOldReminders(AddOld(silo, "old")));
        AddStorages(silo, from: "old").UseGrainDbReminderService(options => options.Migrate = true);
        if (!keepsSerializer)
            silo.Services.AddOptions<GrainDbStorageOptions>("Default")
                .Configure<OrleansJsonSerializer>(
                    (options, json) => options.GrainStorageSerializer = new JsonGrainStorageSerializer(json)
                );
    }

    private void OnGrainDb(ISiloBuilder silo) =>
        AddStorages(silo, from: null).UseGrainDbReminderService(Connect).AddGrainDbStreams("events", Connect);

    private ISiloBuilder AddStorages(ISiloBuilder silo, string? from)
    {
        foreach (var name in new[] { "Default", "PubSubStore" })
            silo.AddGrainDbGrainStorage(name, Connect)
                .AddGrainDbGrainStorage(name, options => options.MigrateFrom = from);
        return silo.AddGrainDbEventStorageAsDefault(Connect);
    }

    private void Connect(GrainDbProviderOptions options) => options.ConnectionString = hosts.ConnectionOf(_case.Way);

    private ISiloBuilder AddOld(ISiloBuilder silo, string name) =>
        silo.AddAdoNetGrainStorage(name, options =>
            (options.Invariant, options.ConnectionString) = ("Npgsql", _postgres)
        );

    private ISiloBuilder AddOldReminders(ISiloBuilder silo) =>
        silo.UseAdoNetReminderService(options => (options.Invariant, options.ConnectionString) = ("Npgsql", _postgres));

    private IHost Silo(Action<ISiloBuilder> add) => hosts.BuildBeside(_service, silo =>
        {
            if (_case.IsBinary)
                silo.Services.AddSingleton<IGrainStorageSerializer, OrleansGrainStorageSerializer>();
            add(silo);
        });

    private async Task RunAsync(Action<ISiloBuilder> add, Func<RunningHost, Task> work)
    {
        await using var silo = await RunningHost.StartAsync(Silo(add));
        await work(silo);
    }

    private async Task MoveAsync(RunningHost silo, Func<RunningHost, AdoNetMove, Task> work)
    {
        await using var postgres = NpgsqlDataSource.Create(_postgres);
        using var db = new GrainDbClient(hosts.Connection);
        await work(silo, new(silo.Services, postgres, db));
    }

    private async Task<PostgresServer> StartPostgresAsync()
    {
        var server = await PostgresServer.StartAsync();
        try
        {
            await AdoNetTables.CreateAsync(_postgres = $"{server.Connection};Maximum Pool Size=20");
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }
}
