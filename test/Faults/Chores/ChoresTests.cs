using System.Diagnostics;
using System.Text.Json;
using GrainDb.Client;
using GrainDb.Faults.Clusters;

namespace GrainDb.Faults.Chores;

/// <summary>
/// Each chore of a grown database ends and leaves the right rows, although a node on which it depends is killed in its
/// middle. Each test waits for a sign that its chore has begun, and fails if the chore has ended before the kill.
/// </summary>
public sealed class ChoresTests : IAsyncLifetime
{
    private const int Scanners = 64;

    private ChoreRun _run = null!;
    private Application? _application;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private Application Application => _application!;

    private Keyspace<Order> Orders => _run.Orders;

    public async ValueTask InitializeAsync() => _run = await ChoreRun.StartAsync();

    public async ValueTask DisposeAsync()
    {
        if (_application is not null)
            await _application.DisposeAsync();
        await _run.DisposeAsync();
    }

    [LongFact]
    public async Task An_index_is_built_although_its_indexer_is_killed()
    {
        await _run.LoadAsync();
        _application = new(Orders, mayLackIndex: true, Effort.FirstSeed);

        _run.HasLongEntries = true;
        var build = _run.BuildIndexAsync();
        var victim = await _run.IndexerAsync();
        await _run.BuildPassesAsync(Order.Rows / 4);
        await KillDuringAsync(build, victim);

        await FinishAsync(Order.Old);
    }

    [LongFact]
    public async Task A_deletion_takes_exactly_its_interval_although_its_leader_is_killed()
    {
        await BeginAsync();
        var victim = await _run.LeaderOfOldOrdersAsync();

        var old = KeyRange.Between(Order.KeyOf(Order.FirstOld), Order.KeyOf(Order.FirstOld + Order.OldRows));
        var deletion = Orders.DeleteRangeAsync(old, Ending);
        await ReachesMiddleRangeAsync(deletion, order => order is null);
        await KillDuringAsync(deletion, victim);

        Assert.Equal(Order.OldRows, await deletion);
        await FinishAsync(old: []);
    }

    [LongFact]
    public async Task A_bulk_update_moves_every_row_in_the_index_although_its_indexer_is_killed()
    {
        await BeginAsync();
        var victim = await _run.IndexerAsync();

        var moved = Order.Old.Select(order => order with { Customer = $"{order.Customer}-moved" });
        var update = Orders.PutManyAsync(Order.WithKeys(moved), null, Ending);
        await ReachesMiddleRangeAsync(update, order => order!.Customer.EndsWith("-moved", StringComparison.Ordinal));
        await KillDuringAsync(update, victim);

        Assert.Equal(Order.OldRows, await update);
        await FinishAsync(moved);
    }

    [LongFact]
    public async Task Keys_that_expire_together_leave_the_index_although_its_indexer_is_killed()
    {
        _run.HasLongEntries = true;
        await BeginAsync(mayLackIndex: true);

        // An indexer can pass one wave faster than the test kills it, so half of the keys expire in a second one.
        // On a machine that has become much slower since the load, the last keys merely expire after the others.
        var moment = DateTimeOffset.UtcNow + _run.LoadTook + TimeSpan.FromSeconds(5);
        var (shortestTtl, lastExpiry) = (TimeSpan.FromSeconds(3), moment);
        foreach (var batch in Order.Old.Chunk(1000))
        {
            var wave = batch[0].Number < Order.Rows / 2 ? moment : moment + shortestTtl;
            var ttl = TimeSpan.FromTicks(Math.Max(shortestTtl.Ticks, (wave - DateTimeOffset.UtcNow).Ticks));
            await Orders.PutManyAsync(Order.WithKeys(batch), ttl, Ending);
            if ((await Orders.GetAsync(Order.KeyOf(batch[0].Number), Ending))?.ExpiresAt is { } at && at > lastExpiry)
                lastExpiry = at;
        }

        var victim = await _run.IndexerAsync();
        await ReachesMiddleRangeAsync(chore: null, order => order is null);
        Assert.True(await _run.IndexPositionAsync() < lastExpiry, "the index had all expiries before the kill");
        await victim.KillAsync(Ending);
        await Application.BesideAsync(_run.IndexPassesAsync(lastExpiry));
        await RestartAsync(victim);

        await FinishAsync(old: []);
    }

    [LongFact]
    public async Task Queries_of_64_callers_without_an_index_find_their_rows_although_a_leader_is_killed()
    {
        await BeginAsync();
        var victim = await _run.LeaderOfOldOrdersAsync();
        var lost = Order.All.Where(order => order.IsLost).Select(order => order.Number).ToList();
        var hasReachedOld = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        var scans = Task.WhenAll(Enumerable.Range(0, Scanners).Select(_ => ScanAsync()));
        await Application.BesideAsync(Task.WhenAny(scans, hasReachedOld.Task).Unwrap());
        await KillDuringAsync(scans, victim);

        await FinishAsync(Order.Old);

        async Task ScanAsync()
        {
            var found = new List<int>();
            string? cursor = null;
            do
            {
                var page = await Orders.Query().Where(order => order.IsLost).PageAsync(20, cursor, Ending);
                found.AddRange(page.Items.Select(entry => entry.Value.Number));
                if (found.Exists(Order.IsOld))
                    hasReachedOld.TrySetResult();
                cursor = page.Cursor;
            } while (cursor is not null);
            Assert.Equal(lost, found);
        }
    }

    [LongFact]
    public async Task A_backup_and_its_restore_give_one_state_although_nodes_are_killed_during_both()
    {
        await BeginAsync();

        var (before, after) = await RunJobUnderKillsAsync("backups", """{"to":"grown"}""");
        await RunJobUnderKillsAsync("restore", $$"""{"from":"grown","keyspace":"{{Orders.Name}}","as":"copy"}""");

        await FinishAsync(Order.Old);
        var copied = await _run.Db.Keyspace<Order>("copy").ScanAsync().Select(row => row.Value).ToListAsync(Ending);
        var expected = Order.Old.ToList();
        foreach (var (number, client) in Application.Clients.Index())
        {
            // The backup has each put that was acknowledged before it, and at most one that was under way at its end.
            var puts = copied.Where(client.Owns).Max(order => order.Revision);
            Assert.InRange(puts, before[number], after[number] + 1);
            expected.AddRange(client.After(puts));
        }

        await _run.RequireRowsAsync(expected, "copy");
    }

    [LongFact]
    public async Task A_node_is_rebuilt_from_an_empty_disk_although_the_node_that_fills_it_is_killed()
    {
        await BeginAsync();
        var emptied = await _run.IndexerAsync();
        await emptied.KillAsync(Ending);
        emptied.LoseData();
        await Application.AnsweredAsync();

        emptied.Start();
        await emptied.ReadyAsync(Ending);
        var victim = await _run.LeaderOfOldOrdersAsync();
        await _run.Cluster.UntilAsync("a snapshot is under way", async () =>
            await _run.Cluster.CounterAsync(victim, "graindb_snapshot_sent_bytes_total", Ending) > 1_000_000
        );
        await victim.KillAsync(Ending);
        var ranges = await _run.Cluster.LookAsync(emptied, Ending);
        Assert.Contains(ranges!, range =>
            !range.Replicas.Any(replica => replica.Node == emptied.Name && replica.State == "member")
        );
        await RestartAsync(victim);
        Assert.True(await _run.Cluster.SeesHealthyAsync(Ending), "the node is not rebuilt");

        // Reads go to the leaders, so the rebuilt node must lead for its rows to be checked.
        foreach (var range in await _run.NotLedByAsync(emptied))
            await _run.AskAsync(
                HttpMethod.Post,
                $"ranges/{range}/transfer-leader",
                $$"""{"node":"{{emptied.Name}}"}"""
            );
        await _run.Cluster.UntilAsync("the rebuilt node leads", async () => await _run.NotLedByAsync(emptied) is []);
        await FinishAsync(Order.Old);
        Assert.Empty(await _run.NotLedByAsync(emptied));
    }

    private async Task BeginAsync(bool mayLackIndex = false)
    {
        await _run.LoadAsync();
        await _run.BuildIndexAsync().WaitAsync(Hanging.Limit, Ending);
        _application = new(Orders, mayLackIndex, Effort.FirstSeed);
        await Application.AnsweredAsync();
    }

    /// <summary>Waits until a chore has changed an early key of the middle range.</summary>
    private Task ReachesMiddleRangeAsync(Task? chore, Func<Order?, bool> isChanged)
    {
        return Application.BesideAsync(WatchAsync());

        async Task WatchAsync()
        {
            var key = Order.KeyOf((Order.Rows / FaultCluster.Ranges) + 1);
            while (chore?.IsCompleted != true && !isChanged((await Orders.GetAsync(key, Ending))?.Value))
                await Task.Delay(20, Ending); // between two questions to other processes
        }
    }

    /// <summary>The chore must end while the victim is down.</summary>
    private async Task KillDuringAsync(Task chore, ClusterNode victim)
    {
        await victim.KillAsync(Ending);
        var hasEnded = chore.IsCompleted;
        var took = Stopwatch.StartNew();
        await Application.BesideAsync(chore);
        Assert.False(hasEnded, "the chore had ended before the kill");
        Report.Say($"the chore ended {took.Elapsed.TotalSeconds:0.0} s after the kill");
        await RestartAsync(victim);
    }

    private async Task RestartAsync(ClusterNode victim)
    {
        await Application.BesideAsync(_run.RestartAsync(victim));
        await Application.AnsweredAsync();
    }

    /// <summary>
    /// A job fails if its own node is killed. It is then begun again, and must outlast the death of a leader.
    /// </summary>
    /// <returns>The acknowledged puts of each client before and after the job that has succeeded.</returns>
    private async Task<(int[] Before, int[] After)> RunJobUnderKillsAsync(string route, string body)
    {
        var runner = _run.Cluster.Nodes[^1];
        Assert.Equal("failed", ChoreRun.Text(await RunAsync(runner, victim: runner), "state"));
        await RestartAsync(runner);

        var leader = await _run.LeaderOfOldOrdersAsync();
        var before = Acknowledged();
        var job = await RunAsync(_run.Cluster.Others(leader)[0], leader);
        var after = Acknowledged();
        Assert.True(ChoreRun.Text(job, "state") == "done", job.GetRawText());
        await RestartAsync(leader);
        return (before, after);

        int[] Acknowledged() => [.. Application.Clients.Select(client => client.Acknowledged)];

        async Task<JsonElement> RunAsync(ClusterNode at, ClusterNode victim)
        {
            var begun = await _run.AskAsync(HttpMethod.Post, $"admin/{route}", body, at);
            var path = $"admin/backups/jobs/{ChoreRun.Text(begun, "id")}";
            await _run.UntilAsync("the job has begun", path, job =>
                HasEnded(job) || job.GetProperty("bytes").GetInt64() > 1_000_000
            );
            await victim.KillAsync(Ending);
            var killed = DateTimeOffset.UtcNow;
            var ending = _run.UntilAsync("the job has ended", path, HasEnded);
            await Application.BesideAsync(ending);
            var ended = await ending;
            Assert.True(ended.GetProperty("endedAt").GetDateTimeOffset() > killed, $"before the kill: {ended}");
            return ended;
        }

        static bool HasEnded(JsonElement job) => ChoreRun.Text(job, "state") != "running";
    }

    /// <param name="old">What the chore must have left of the old orders.</param>
    private async Task FinishAsync(IEnumerable<Order> old)
    {
        await Application.StopAsync();
        _run.Cluster.RequireAllRunning();
        await _run.RequireRowsAsync([.. old, .. Application.Clients.SelectMany(each => each.After(each.Acknowledged))]);
    }
}
