using System.Collections.Concurrent;
using GrainDb.Client;
using GrainDb.Client.Tests;
using GrainDb.Server;

namespace GrainDb.Testing.Tests;

/// <summary>Transactions that start and signal sagas, beside running steps, dying nodes and cuts.</summary>
[OnlyInCi]
public sealed class OrdersWithSagasTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Under_kills_every_order_has_one_saga_that_ends_unasked_and_no_saga_lacks_its_order()
    {
        await using var cluster = await StartAsync();
        using var db = new GrainDbClient(ClusterFixture.OptionsFor(cluster));
        await db.Sagas.DefineAsync(
            "order",
            1,
            """{"steps":[{"name":"a","service":"shop","action":"count","kind":"retriable"}]}""",
            Token
        );
        var orders = db.Keyspace<int>("default");
        var (placed, acknowledged, isOver) = (0, new ConcurrentBag<string>(), false);

        var customers = Task.WhenAll(Enumerable.Range(0, 12).Select(_ => OrderAsync()));
        foreach (var node in cluster.Nodes)
        {
            var before = acknowledged.Count;
            await UntilAsync(() => Task.FromResult(acknowledged.Count > before + 30 || customers.IsCompleted));
            await cluster.KillAsync(node);
            await cluster.RestartAsync(node);
        }

        Volatile.Write(ref isOver, true);
        await customers.WaitAsync(Hanging.Limit, Token);

        // A list wakes no saga, so only the wakes of the commits and the supervisors can end them.
        List<SagaListItem> sagas = [];
        await UntilAsync(async () =>
        {
            sagas = await db.Sagas.ListAsync(new() { Definition = "order" }, Token).ToListAsync(Token);
            return sagas.TrueForAll(saga => saga.Status == "completed");
        });
        var stored = await orders.ScanAsync(KeyRange.Prefix("order-")).ToListAsync(Token);
        var ids = stored.Select(order => order.Key.ToString()).ToHashSet(StringComparer.Ordinal);
        Assert.Equal(ids.Order(StringComparer.Ordinal), sagas.Select(saga => saga.Id).Order(StringComparer.Ordinal));
        Assert.All(stored, order => Assert.Equal(1, order.Value));
        Assert.All(acknowledged, id => Assert.Contains(id, ids));

        async Task OrderAsync()
        {
            while (!Volatile.Read(ref isOver))
            {
                // Each attempt has an id of its own, so that a later one cannot complete what an earlier one has left.
                try
                {
                    acknowledged.Add(await db.TransactAsync(PlaceAsync, null, Token));
                }
                catch (GrainDbException unknown) when (unknown.Outcome == Outcome.Unknown)
                {
                    // the order may exist, and then so must its saga
                }
            }
        }

        async Task<string> PlaceAsync(Transaction txn)
        {
            var id = $"order-{Interlocked.Increment(ref placed)}";
            await txn.PutAsync(orders, id, 0, null, Token);
            await txn.StartSagaAsync("order", id, id, Token);
            return id;
        }
    }

    [Fact]
    public async Task Signals_reach_sagas_that_are_busy_or_in_a_slow_call_and_a_step_starts_another_saga()
    {
        await using var cluster = await StartAsync();
        using var db = new GrainDbClient(ClusterFixture.OptionsFor(cluster));
        const string Busy = """
            {"steps":[{"name":"a","service":"shop","action":"fail","kind":"retriable",
                       "retry":{"firstPause":"50ms","factor":1,"forwardAttempts":1000}}]}
            """;
        const string Slow = """
            {"steps":[{"name":"a","service":"shop","action":"hang","kind":"retriable","group":"both","timeout":"10m"},
                      {"name":"b","service":"shop","action":"spawn","kind":"retriable","group":"both","waitFor":"go"}]}
            """;
        await db.Sagas.DefineAsync("busy", 1, Busy, Token);
        await db.Sagas.DefineAsync("slow", 1, Slow, Token);
        var rows = db.Keyspace<int>("default");

        // The step "b" starts the busy saga and signals its own, while the call of "a" is under way.
        await db.Sagas.StartAsync("slow", "parent", "child", Token);
        await db.TransactAsync(txn => txn.SignalSagaAsync("parent", "go", Token), null, Token);
        await UntilAsync(async () => (await db.Sagas.GetAsync("parent", Token)).Steps[1].Status == "completed");
        Assert.Equal(2, await CountAsync("parent", "signalReceived"));
        await UntilAsync(async () => await CountAsync("child", "attemptFailed") > 3);

        await Parallel.ForAsync(0, 30, new ParallelOptions { MaxDegreeOfParallelism = 3 }, async (n, _) =>
            await db.TransactAsync(
                async txn =>
                {
                    await txn.PutAsync(rows, $"signal{n}", n, null, Token);
                    await txn.SignalSagaAsync("child", $"signal{n}", Token);
                },
                null,
                Token
            )
        );

        Assert.Equal(30, await CountAsync("child", "signalReceived"));
        var failed = await CountAsync("child", "attemptFailed");
        await UntilAsync(async () => await CountAsync("child", "attemptFailed") > failed);

        ValueTask<int> CountAsync(string id, string name) =>
            db.Sagas.HistoryAsync(id, Token).CountAsync(row => row.Event == name, Token);
    }

    [Fact]
    public async Task Without_the_wakes_of_commits_a_saga_begins_and_takes_a_signal_during_a_slow_call()
    {
        var lost = 0;
        await using var cluster = await StartAsync(call =>
        {
            // The supervisor calls another method.
            if (call.InterfaceMethod.DeclaringType?.Name != "ISagaGrain" || call.MethodName != "WaitAsync")
                return call.Invoke();
            Interlocked.Increment(ref lost);
            throw new IOException("lost");
        });
        using var db = new GrainDbClient(ClusterFixture.OptionsFor(cluster));
        const string Slow = """
            {"steps":[{"name":"a","service":"shop","action":"hang","kind":"retriable","group":"both","timeout":"10m"},
                      {"name":"b","service":"shop","action":"count","kind":"retriable","group":"both","waitFor":"go"},
                      {"name":"c","service":"shop","action":"count","kind":"retriable","group":"both"}]}
            """;
        await db.Sagas.DefineAsync("slow", 1, Slow, Token);
        var orders = db.Keyspace<int>("default");

        await db.TransactAsync(
            async txn =>
            {
                await txn.PutAsync(orders, "order", 0, null, Token);
                await txn.StartSagaAsync("slow", "order", "order", Token);
            },
            null,
            Token
        );
        await UntilAsync(async () => await CompletedAsync() == 1);
        await db.TransactAsync(txn => txn.SignalSagaAsync("order", "go", Token), null, Token);

        await UntilAsync(async () => await CompletedAsync() == 2);
        Assert.Equal(2, (await orders.GetAsync("order", Token))?.Value);
        Assert.InRange(Volatile.Read(ref lost), 2, int.MaxValue);

        ValueTask<int> CompletedAsync() =>
            db.Sagas.HistoryAsync("order", Token).CountAsync(row => row.Event == "stepCompleted", Token);
    }

    [Fact]
    public async Task A_region_that_is_cut_off_commits_orders_with_its_own_sagas_and_no_half_of_the_others()
    {
        await using var cluster = await GrainDbCluster.StartAsync(
            new()
            {
                Nodes = 1,
                Regions = ["eu", "us"],
                Patience = Hanging.Limit,
                ConfigureNode = silo => silo.AddSagaStep<Hang>("shop", "hang"),
            }
        );
        string[] us = [cluster.Nodes.Single(node => node.Region == "us").Address.ToString()];
        using var db = new GrainDbClient(
            new GrainDbClientOptions { Endpoints = [.. us], Timeout = ClusterFixture.Timeout }
        );
        using var impatient = new GrainDbClient(
            new GrainDbClientOptions { Endpoints = [.. us], Timeout = TimeSpan.FromSeconds(2) }
        );
        const string Waiting = """
            {"steps":[{"name":"a","service":"shop","action":"hang","kind":"retriable","waitFor":"go"}]}
            """;
        await db.Sagas.DefineAsync("order", 1, Waiting, Token);
        await db.CreateKeyspaceInAsync("orders", ["us"], KeyspaceKind.Strong, Token);
        await PlaceAsync(db, "far");
        await PlaceAsync(db, "us:near");

        await cluster.CutRegionAsync("us");
        await PlaceAsync(db, "us:during");
        await Assert.ThrowsAsync<GrainDbException>(() => PlaceAsync(impatient, "refused"));
        await cluster.HealAsync();

        string[] expected = ["far", "us:during", "us:near"];
        var stored = await db.Keyspace<string>("orders").ScanAsync(KeyRange.All).ToListAsync(Token);
        var sagas = await db.Sagas.ListAsync(new() { Definition = "order" }, Token).ToListAsync(Token);
        Assert.Equal(expected, stored.Select(order => order.Value).Order(StringComparer.Ordinal));
        Assert.Equal(expected, sagas.Select(saga => saga.Id).Order(StringComparer.Ordinal));

        static Task PlaceAsync(GrainDbClient client, string id) =>
            client.TransactAsync(
                async txn =>
                {
                    await txn.PutAsync(client.Keyspace<string>("orders"), id, id, null, Token);
                    await txn.StartSagaAsync("order", id, id, Token);
                },
                null,
                Token
            );
    }

    private static Task<GrainDbCluster> StartAsync(IncomingGrainCallFilterDelegate? filter = null) =>
        GrainDbCluster.StartAsync(
            new()
            {
                Patience = Hanging.Limit,
                ConfigureNode = silo =>
                    silo.AddIncomingGrainCallFilter(filter ?? (call => call.Invoke()))
                        .AddSagaStep<Count>("shop", "count")
                        .AddSagaStep<Spawn>("shop", "spawn")
                        .AddSagaStep<Fail>("shop", "fail")
                        .AddSagaStep<Hang>("shop", "hang"),
            }
        );

    private static async Task UntilAsync(Func<Task<bool>> isSo)
    {
        using var limit = new CancellationTokenSource(Hanging.Limit);
        using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (!await isSo())
            await polls.WaitForNextTickAsync(limit.Token);
    }

    /// <summary>Counts its effects in the order's row, which must exist.</summary>
    internal sealed class Count(GrainDbClient db) : TransactionalStep<string, int>
    {
        public override async Task<int> DoAsync(string input, Transaction txn, StepContext context)
        {
            var orders = db.Keyspace<int>("default");
            var order = await txn.GetAsync(orders, input, context.CancellationToken);
            await txn.PutAsync(orders, input, (order?.Value ?? -100) + 1, null, context.CancellationToken);
            return 0;
        }
    }

    internal sealed class Spawn : TransactionalStep<string, int>
    {
        public override async Task<int> DoAsync(string input, Transaction txn, StepContext context)
        {
            await txn.StartSagaAsync("busy", input, input, context.CancellationToken);
            await txn.SignalSagaAsync(context.SagaId, "spawned", context.CancellationToken);
            return 0;
        }
    }

    internal sealed class Fail : ExternalStep<string, int>
    {
        public override Task<int> DoAsync(string input, StepContext context) => throw new IOException("away");
    }

    internal sealed class Hang : ExternalStep<string, int>
    {
        public override Task<int> DoAsync(string input, StepContext context) =>
            new TaskCompletionSource<int>().Task.WaitAsync(context.CancellationToken);
    }
}
