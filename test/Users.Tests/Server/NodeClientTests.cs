using System.Diagnostics.Metrics;
using System.Net;
using GrainDb.Client;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;
using GrainDb.Server.Backend;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace GrainDb.Server.Tests;

/// <summary>
/// What only the client of a silo's own node does. It has its own silo, so that its first call meets a node that is not
/// ready.
/// </summary>
public sealed class NodeClientTests(UserSilo silo) : IClassFixture<UserSilo>
{
    private readonly Keyspace<int> _numbers = silo.Db.Keyspace<int>("default");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task After_a_conflict_a_transaction_runs_again_in_its_grain_which_keeps_its_request_context()
    {
        RequestContext.Set("tenant", "ada");

        Assert.Equal(
            (11, true, "ada"),
            await silo.Get<IGrainFactory>().GetGrain<ICounterGrain>("counter").IncrementWithConflictAsync("default")
        );
    }

    /// <summary>Without claims they would run several times as often. A stall can let a few claims lapse.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Transactions_of_a_busy_key_queue(bool namesKey)
    {
        const int Count = 24;
        var (key, runs) = ($"busy/{namesKey}", 0);
        var options = new Client.TransactionOptions
        {
            Claim = namesKey ? [new("default", key)] : null,
            RetryFor = Hanging.Limit,
        };

        await Task.WhenAll(Enumerable.Range(0, Count).Select(_ => silo.Db.TransactAsync(CountAsync, options, Token)));

        Assert.Equal(Count, (await _numbers.GetAsync(key, Token))!.Value);
        Assert.InRange(runs, Count, (namesKey ? 2 : 3) * Count);

        async Task CountAsync(Transaction txn)
        {
            Interlocked.Increment(ref runs);
            await txn.PutAsync(
                _numbers,
                key,
                ((await txn.GetAsync(_numbers, key, Token))?.Value ?? 0) + 1,
                null,
                Token
            );
        }
    }

    [Fact]
    public async Task An_update_joins_the_queue_of_a_delegate_and_a_transaction_without_claims_does_not()
    {
        await silo.Db.CreateKeyspaceAsync("queued", cancellationToken: Token);
        var (numbers, claims) = (silo.Db.Keyspace<int>("queued"), 0L);
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == "graindb.txn.claims")
                listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>(
            (_, count, tags, _) => Interlocked.Add(ref claims, tags[0].Value is "queued" ? count : 0)
        );
        listener.Start();
        Task? update = null;

        await silo.Db.TransactAsync(
            txn =>
            {
                update ??= numbers.UpdateAsync("k", found => (found?.Value ?? 0) + 1, null, Token);
                return txn.PutAsync(numbers, "other", 1);
            },
            new() { Claim = [new("queued", "k")] },
            Token
        );
        await update!;
        await silo.Db.TransactAsync(
            txn => txn.PutAsync(numbers, "other", 2),
            new() { Claim = [new("queued", "k")], UseClaims = false },
            Token
        );

        Assert.Equal((2, 1), (Interlocked.Read(ref claims), (await numbers.GetAsync("k", Token))!.Value));
    }

    [Fact]
    public async Task A_transaction_that_is_cancelled_as_its_delegate_returns_is_rolled_back()
    {
        using var cancelling = new CancellationTokenSource();
        var id = default(TransactionId);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            silo.Db.TransactAsync(CancelAsync, new() { Claim = [new("default", "cancelled")] }, cancelling.Token)
        );

        var view = await silo.Get<ITransactionStore>().FindAsync(id, apiKeyId: null, Hanging.Limit, Token);
        Assert.Equal(TransactionStatus.Aborted, view!.Status);

        async Task CancelAsync(Transaction txn)
        {
            await txn.PutAsync(_numbers, "cancelled", 1);
            id = await ((NodeTransaction)txn.Open).CallAsync(
                new("id"),
                (own, _, _) => ValueTask.FromResult(own),
                Token
            );
            await cancelling.CancelAsync();
        }
    }

    /// <summary>
    /// Only there: a grain runs one turn at a time, so no call ends while a method begins to await it.
    /// </summary>
    [Fact]
    public async Task In_a_grain_the_commit_waits_for_methods_that_the_delegate_does_not_await()
    {
        Assert.True(await silo.Get<IGrainFactory>().GetGrain<IHastyGrain>("hasty").IncrementAsync(keys: 100));

        Assert.Equal(
            100,
            await _numbers.ScanAsync(KeyRange.Prefix("hasty/")).CountAsync(entry => entry.Value == 1, Token)
        );
    }

    [Fact]
    public async Task Http_serves_the_same_data_but_only_under_a_loopback_name()
    {
        var version = await silo
            .Db.Keyspace<Order>("default")
            .PutAsync("order", new Order("Ada"), TimeSpan.FromDays(1), Token);
        using var http = new HttpClient
        {
            BaseAddress = new Uri($"http://127.0.0.1:{silo.HttpPort}"),
            Timeout = Hanging.Limit,
        };
        http.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");

        using var answer = await http.GetAsync("/v1/kv/default/order", Token);
        http.DefaultRequestHeaders.Host = "other.example";
        using var refused = await http.GetAsync("/v1/kv/default/order", Token);

        Assert.Equal("""{"customer":"Ada"}""", await answer.Content.ReadAsStringAsync(Token));
        Assert.Equal($"\"{version}\"", answer.Headers.ETag?.Tag);
        Assert.True(answer.Headers.Contains("GrainDb-Expires-At"));
        Assert.Equal(HttpStatusCode.BadRequest, refused.StatusCode);
    }

    [Fact]
    public async Task Http_serves_the_stored_OpenAPI_document_with_only_the_routes_that_it_has()
    {
        using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{silo.HttpPort}") };
        var stored = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs", "openapi.json"), Token);

        var served = await http.GetStringAsync("/openapi/v1.json", Token);

        Assert.Equal(["/health/may-stop", "/health/startup"], PathsOf(stored).Except(PathsOf(served)).Order());

        static IEnumerable<string> PathsOf(string document) =>
            System.Text.Json.Nodes.JsonNode.Parse(document)!["paths"]!.AsObject().Select(path => path.Key);
    }

    [Fact]
    public async Task Http_answers_the_probes_of_the_client()
    {
        using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{silo.HttpPort}") };
        await silo.WaitUntilReadyAsync();

        Assert.Equal("""{"status":"live"}""", await http.GetStringAsync("/health/live", Token));
        Assert.Equal("""{"status":"ready"}""", await http.GetStringAsync("/health/ready", Token));
    }

    [Theory, OnlyInCi]
    [InlineData(KeyspacePartitioning.Range)]
    [InlineData(KeyspacePartitioning.Hash)]
    public async Task A_count_goes_on_behind_its_short_first_page(KeyspacePartitioning partitioning)
    {
        const int Keys = 25_000;
        var name = $"counted-{(int)partitioning}";
        byte[][] splitKeys =
        [
            [.. "a"u8],
            [.. "k/2"u8],
            [.. "k/7"u8],
            [.. "z"u8],
        ];
        await silo.WaitUntilReadyAsync();
        await silo.Get<IKeyspaceCatalog>()
            .CreateAsync(
                new KeyspaceDescriptor
                {
                    Name = name,
                    Partitioning = partitioning,
                    Partitions = splitKeys.Length + 1,
                    SplitKeys = partitioning == KeyspacePartitioning.Range ? splitKeys : [],
                },
                idempotency: null,
                Token
            );
        var numbers = silo.Db.Keyspace<int>(name);
        var rows = Enumerable.Range(0, Keys).Select(i => (new Key($"k/{i}"), i));
        await numbers.PutManyAsync([.. rows, ("k", 0), ("k0", 0), ("z", 0)], null, Token);

        Assert.Equal(Keys, await numbers.CountAsync(KeyRange.Prefix("k/").Reversed(), Token));
        Assert.Equal(Keys + 3, await numbers.CountAsync(KeyRange.All, Token));
    }

    [Fact]
    public async Task The_health_check_is_healthy_once_the_node_is_ready()
    {
        await silo.WaitUntilReadyAsync();
        var collection = new ServiceCollection().AddLogging().AddSingleton(silo.Db);
        collection.AddHealthChecks().AddGrainDb();
        await using var services = collection.BuildServiceProvider();

        var report = await services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Token);

        Assert.Equal(HealthStatus.Healthy, report.Entries["graindb"].Status);
    }

    [Fact]
    public void Eventual_keyspaces_are_refused_with_the_way_to_get_them()
    {
        Func<object>[] opens =
        [
            () => silo.Db.EventualKeyspace("cache"),
            () => silo.Db.EventualKeyspace<int>("cache"),
            () => silo.Db.Counters("hits"),
            () => silo.Db.Sets("tags"),
            () => silo.Db.Maps<int>("profiles"),
            () => silo.Db.Registers<int>("registers"),
        ];

        Assert.All(opens, open =>
            Assert.Contains("HttpPort", Assert.Throws<NotSupportedException>(open).Message, StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task A_keyed_client_is_injected_beside_that_of_the_node_and_has_eventual_keyspaces()
    {
        var (own, keyed) = ActivatorUtilities.CreateInstance<TwoClients>(silo.Get<IServiceProvider>());
        await own.Keyspace<int>("default").PutAsync("both", 1, null, Token);

        await keyed.EventualKeyspace<int>("cache").PutAsync("both", 2, context: null, null, Token);

        Assert.Equal((true, false), (own.Backend.IsOwnNode, keyed.Backend.IsOwnNode));
        Assert.Equal(1, (await keyed.Keyspace<int>("default").GetAsync("both", Token))!.Value);
        Assert.Equal([2], (await keyed.EventualKeyspace<int>("cache").GetAsync("both", Token)).Values);
    }

    /// <summary>The keyed client may be that of another database, with a keyspace of the same name.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_transaction_refuses_a_keyspace_of_the_other_client(bool runsInNode)
    {
        var (db, other) = runsInNode ? (silo.Db, silo.HttpDb) : (silo.HttpDb, silo.Db);
        var numbers = other.Keyspace<int>("default");
        await silo.WaitUntilReadyAsync();

        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            db.TransactAsync(txn => txn.PutAsync(numbers, "mixed", 1), null, Token)
        );
        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            db.TransactAsync(txn => txn.GetAsync(numbers, "mixed"), null, Token)
        );
        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            db.TransactAsync(new TransactionRequest().Put(numbers, "mixed", 1), Token)
        );

        Assert.Null(await _numbers.GetAsync("mixed", Token));
    }

    [Fact]
    public async Task A_request_with_an_idempotency_key_takes_effect_once_over_both_hosts()
    {
        var first = await IncrementAsync(silo.Db);

        Assert.Equal(first.Version, (await IncrementAsync(silo.HttpDb)).Version);
        Assert.Equal(1, (await _numbers.GetAsync("once", Token))!.Value);

        Task<TransactionResult> IncrementAsync(GrainDbClient db) =>
            db.TransactAsync(
                new TransactionRequest { IdempotencyKey = "once" }.Increment(db.Keyspace("default"), "once"),
                Token
            );
    }

    [Fact]
    public async Task A_grain_that_disposes_the_shared_client_does_not_end_it()
    {
        silo.Db.Dispose();

        Assert.Equal(1, await _numbers.IncrementAsync("disposed", cancellationToken: Token));
    }

    private sealed record Order(string Customer);

    internal sealed record TwoClients(GrainDbClient Own, [FromKeyedServices(UserSilo.OverHttp)] GrainDbClient Keyed);
}
