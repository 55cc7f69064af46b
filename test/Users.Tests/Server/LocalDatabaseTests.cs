using System.Diagnostics.Metrics;
using System.Net;
using System.Text.Json;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;
using Orleans.Serialization;

namespace GrainDb.Server.Tests;

/// <summary>It has its own silo, so that its first call meets a node that is not ready.</summary>
public sealed class LocalDatabaseTests(UserSilo silo) : IClassFixture<UserSilo>
{
    private readonly LocalKeyspace<int> _numbers = silo.Db.Keyspace<int>("default");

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

        await Task.WhenAll(
            Enumerable
                .Range(0, Count)
                .Select(_ => silo.Db.TransactAsync(namesKey ? [("default", key)] : [], CountAsync, null, Token))
        );

        Assert.Equal(Count, (await _numbers.GetAsync(key, Token))!.Value);
        Assert.InRange(runs, Count, (namesKey ? 2 : 3) * Count);

        async Task CountAsync(LocalTransaction txn)
        {
            Interlocked.Increment(ref runs);
            await txn.PutAsync(_numbers, key, ((await txn.GetAsync(_numbers, key))?.Value ?? 0) + 1);
        }
    }

    [Fact]
    public async Task An_update_joins_the_queue_of_a_delegate_and_a_transaction_without_claims_does_not()
    {
        await silo.Db.CreateKeyspaceAsync("queued", Token);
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
            [("queued", "k")],
            txn =>
            {
                update ??= numbers.UpdateAsync("k", found => (found?.Value ?? 0) + 1, null, Token);
                return txn.PutAsync(numbers, "other", 1);
            },
            null,
            Token
        );
        await update!;
        await silo
            .Db.WithoutClaims()
            .TransactAsync([("queued", "k")], txn => txn.PutAsync(numbers, "other", 2), null, Token);

        Assert.Equal((2, 1), (Interlocked.Read(ref claims), (await numbers.GetAsync("k", Token))!.Value));
    }

    [Fact]
    public async Task A_transaction_that_is_cancelled_as_its_delegate_returns_is_rolled_back()
    {
        using var cancelling = new CancellationTokenSource();
        var id = default(TransactionId);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            silo.Db.TransactAsync([("default", "cancelled")], CancelAsync, null, cancelling.Token)
        );

        var view = await silo.Get<ITransactionStore>().FindAsync(id, apiKeyId: null, Hanging.Limit, Token);
        Assert.Equal(TransactionStatus.Aborted, view!.Status);

        async Task CancelAsync(LocalTransaction txn)
        {
            await txn.PutAsync(_numbers, "cancelled", 1);
            id = txn.Id;
            await cancelling.CancelAsync();
        }
    }

    [Fact]
    public async Task A_failure_reaches_the_caller_of_the_grain_with_its_outcome()
    {
        var failure = await FailureOfAsync(() =>
            silo.Get<IGrainFactory>().GetGrain<ICounterGrain>("lost").IncrementWithConflictAsync("missing")
        );

        Assert.Equal((ErrorCode.KeyspaceNotFound, Outcome.NotApplied), (failure.Code, failure.Outcome));
    }

    /// <summary>
    /// Only there: a grain runs one turn at a time, so no call ends while a method begins to await it.
    /// </summary>
    [Fact]
    public async Task In_a_grain_the_commit_waits_for_methods_that_the_delegate_does_not_await()
    {
        Assert.True(await silo.Get<IGrainFactory>().GetGrain<IHastyGrain>("hasty").IncrementAsync(keys: 100));

        Assert.Equal(100, await _numbers.ScanAsync("hasty/", Token).CountAsync(entry => entry.Value == 1, Token));
    }

    [Fact]
    public async Task Exceptions_keep_their_keys_on_the_way_to_another_silo()
    {
        await silo.Db.Keyspace<string>("default").PutAsync("text", "no number", cancellationToken: Token);
        var serializer = silo.Get<Serializer>();
        async Task<T> SendAsync<T>(Func<Task> call)
            where T : Exception
        {
            var thrown = await Assert.ThrowsAsync<T>(call);
            var received = Assert.IsType<T>(
                serializer.Deserialize<Exception>(serializer.SerializeToArray<Exception>(thrown))
            );
            Assert.Equal(thrown.Message, received.Message);
            return received;
        }

        var other = await SendAsync<Interfaces.Values.ValueFormatException>(() =>
            _numbers.UpdateAsync("text", _ => 1, cancellationToken: Token)
        );
        var refused = await SendAsync<GrainDbException>(() =>
            _numbers.UpdateAsync("brief", _ => 1, TimeSpan.Zero, Token)
        );
        await SendAsync<JsonException>(() => _numbers.GetAsync("text", Token).AsTask());

        Assert.Equal("text", other.Key);
        Assert.Equal(("invalid_request", "'brief' in default"), (refused.Code, $"{Assert.Single(refused.Keys)}"));
    }

    [Fact]
    public async Task Conditional_writes_need_the_current_version()
    {
        var first = Assert.NotNull(await _numbers.TryAddAsync("conditional", 1, cancellationToken: Token));
        Assert.Null(await _numbers.TryAddAsync("conditional", 2, cancellationToken: Token));
        var second = Assert.NotNull(await _numbers.TryUpdateAsync("conditional", 3, first, cancellationToken: Token));
        Assert.Null(await _numbers.TryUpdateAsync("conditional", 4, first, cancellationToken: Token));
        Assert.False(await _numbers.TryDeleteAsync("conditional", first, Token));

        var entry = await _numbers.GetAsync("conditional", Token);
        Assert.Equal((3, second), (entry!.Value, entry.Version));
        Assert.True(await _numbers.TryDeleteAsync("conditional", second, Token));
        Assert.Null(await _numbers.GetAsync("conditional", Token));
    }

    [Fact]
    public async Task Puts_keep_the_expiry_and_reads_show_it()
    {
        var first = await _numbers.PutAsync("kept", 1, TimeSpan.FromHours(1), Token);
        DateTimeOffset? expiry = first.ToTime().AddHours(1);

        Assert.NotNull(await _numbers.TryUpdateAsync("kept", 2, first, Ttl.Keep, Token));
        await silo.Db.TransactAsync(txn => txn.PutAsync(_numbers, "kept", 3, Ttl.Keep), cancellationToken: Token);

        var entry = await _numbers.GetAsync("kept", Token);
        Assert.Equal((3, expiry), (entry!.Value, entry.ExpiresAt));
        Assert.Equal(expiry, (await _numbers.ScanAsync("kept", Token).SingleAsync(Token)).ExpiresAt);
    }

    [Fact]
    public async Task A_delete_tells_whether_the_key_existed()
    {
        await _numbers.PutAsync("existed", 1, cancellationToken: Token);

        Assert.True(await _numbers.DeleteIfExistsAsync("existed", Token));
        Assert.False(await _numbers.DeleteIfExistsAsync("existed", Token));

        await _numbers.PutAsync("existed", 2, cancellationToken: Token);
        var found = await silo.Db.TransactAsync(
            txn =>
                Task.WhenAll(
                    txn.DeleteIfExistsAsync(_numbers, "existed"),
                    txn.DeleteIfExistsAsync(_numbers, "existed")
                ),
            cancellationToken: Token
        );
        Assert.Equal([true, false], found);
        Assert.Null(await _numbers.GetAsync("existed", Token));
    }

    [Fact]
    public async Task A_transaction_that_throws_writes_nothing()
    {
        await _numbers.PutAsync("thrown", 1, cancellationToken: Token);

        await Assert.ThrowsAsync<FormatException>(() =>
            silo.Db.TransactAsync(
                async transaction =>
                {
                    await transaction.DeleteAsync(_numbers, "thrown");
                    Assert.Null(await transaction.GetAsync(_numbers, "thrown"));
                    throw new FormatException();
                },
                cancellationToken: Token
            )
        );

        Assert.NotNull(await _numbers.GetAsync("thrown", Token));
    }

    [Fact]
    public async Task All_pages_of_a_scan_show_one_snapshot()
    {
        var blobs = silo.Db.Keyspace("default");
        var keys = Enumerable
            .Range(0, 2 + (KeyLimits.MaxScanPageBytes / KeyLimits.DefaultMaxValueBytes))
            .Select(number => $"pages/é{number}")
            .ToList();
        foreach (var key in keys.Append("pages0"))
            await blobs.PutAsync(key, new byte[KeyLimits.DefaultMaxValueBytes], cancellationToken: Token);

        var found = new List<string>();
        await foreach (var entry in blobs.ScanAsync("pages/", Token))
        {
            found.Add(entry.Key);
            await blobs.DeleteAsync(keys[^1], Token);
        }

        Assert.Equal(keys, found);
        var later = await silo.Db.TransactAsync(
            async transaction => await transaction.ScanAsync(blobs, "pages/").ToListAsync(Token),
            cancellationToken: Token
        );
        Assert.Equal(keys[..^1], later.Select(entry => entry.Key));
    }

    [Fact]
    public async Task Wrong_keys_values_and_keyspaces_are_refused()
    {
        var tooLarge = new byte[KeyLimits.DefaultMaxValueBytes + 1];

        Assert.Equal(
            ErrorCode.InvalidKey,
            (await FailureOfAsync(() => _numbers.TryAddAsync("", 1, cancellationToken: Token))).Code
        );
        Assert.Equal(
            ErrorCode.ValueTooLarge,
            (
                await FailureOfAsync(() =>
                    silo.Db.Keyspace("default").PutAsync("k", tooLarge, cancellationToken: Token)
                )
            ).Code
        );
        Assert.Equal(
            ErrorCode.Forbidden,
            (await FailureOfAsync(() => silo.Db.CreateKeyspaceAsync("system.mine", Token))).Code
        );
        Assert.Equal(
            ErrorCode.Forbidden,
            (
                await FailureOfAsync(() =>
                    silo.Db.TransactAsync(
                        transaction => transaction.DeleteAsync(silo.Db.Keyspace("system.meta"), "k"),
                        cancellationToken: Token
                    )
                )
            ).Code
        );
        await Assert.ThrowsAnyAsync<ArgumentException>(() =>
            _numbers.PutAsync("half \ud83d", 1, cancellationToken: Token)
        );
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => _numbers.PutAsync("k", 1, TimeSpan.Zero, Token));
    }

    [Fact]
    public async Task Creating_a_keyspace_again_accepts_other_settings_but_not_another_family()
    {
        await silo.Db.CreateKeyspaceAsync("orders", Token);
        await silo.Get<IKeyspaceCatalog>().UpdateAsync("orders", new KeyspacePatch(TimeSpan.FromDays(1)), idempotency: null, Token);

        await silo.Db.CreateKeyspaceAsync("orders", Token);

        Assert.Equal(
            ErrorCode.KeyspaceExists,
            (await FailureOfAsync(() => silo.Db.CreateKeyspaceAsync("cache", Token))).Code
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
        await silo.Db.WaitUntilReadyAsync(Token);

        Assert.Equal("""{"status":"live"}""", await http.GetStringAsync("/health/live", Token));
        Assert.Equal("""{"status":"ready"}""", await http.GetStringAsync("/health/ready", Token));
    }

    private static async Task<Failure> FailureOfAsync(Func<Task> call) =>
        (await Assert.ThrowsAsync<GrainDbException>(call)).Failure;

    private sealed record Order(string Customer);
}
