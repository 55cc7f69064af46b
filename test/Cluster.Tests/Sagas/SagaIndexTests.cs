using System.Reflection;
using System.Text;
using System.Text.Json;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Sagas;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Cluster.Tests.Sagas;

/// <summary>
/// Lists and timers beside many other sagas. These are written in bulk, with the rows of the product or with those of
/// 0.7.0, and have no activation.
/// </summary>
[OnlyInCi]
public sealed class SagaIndexTests(SagaNodes nodes) : IClassFixture<SagaNodes>
{
    private const string Steps = """
        "steps":[{"name":"one","service":"recorded","action":"do","compensation":"undo","waitFor":"go"}]
        """;

    private static readonly DateTimeOffset Earlier = DateTimeOffset.UtcNow.AddHours(-1);

    private readonly GrainDbCluster _cluster = nodes.Cluster;
    private readonly SagaClient _client = new(nodes.Cluster);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Neither_the_supervisor_nor_a_list_of_stuck_sagas_reads_the_waiting_ones()
    {
        var definition = await DefineAsync("waits", "30d");
        await WriteAsync(Enumerable.Range(0, 2_000).Select(n => Batch(definition, $"waits-{n}", Earlier)));
        await UntilIndexedAsync();
        await RoundsAsync();

        var before = Supervisors().Sum(supervisor => supervisor.RowsRead);
        await RoundsAsync();
        var (stuck, rows) = await CountedAsync(new() { Statuses = SagaQuery.ParseStatuses("stuck") });

        Assert.Equal(before, Supervisors().Sum(supervisor => supervisor.RowsRead));
        Assert.Equal((0, null), (stuck.Items.Count, stuck.Cursor));
        Assert.Equal(SagaKeys.Buckets, rows); // their marks
    }

    [Fact]
    public async Task A_sleeping_saga_is_woken_before_its_time_and_a_later_one_is_not()
    {
        var definition = await DefineAsync("sleeps", "1h");
        await WriteAsync(Enumerable.Range(0, 200).Select(n => Batch(definition, $"sleeps-{n}", DateTimeOffset.UtcNow)));
        await UntilIndexedAsync();

        // As if its activation had just left: it is due after the window of every round so far.
        var due = DateTimeOffset.UtcNow + SagaWakeWindow.Ahead + TimeSpan.FromSeconds(5);
        await WriteAsync([Batch(definition, "sleeps-soon", due.AddHours(-1))]);
        await _cluster.UntilAsync(() => IsActiveAsync("sleeps-soon"));

        Assert.Equal("waiting", (await _client.FindAsync(0, "sleeps-soon")).Summary.Status);
        Assert.False(await IsActiveAsync("sleeps-0"));
        Assert.Null((await _client.ActAsync(0, "sleeps-soon", SagaCommandKind.Cancel)).Failure);
        await _client.EndAsync(0, "sleeps-soon");
    }

    [Fact]
    public async Task Pages_are_full_and_newest_first_and_a_rare_status_reads_no_other_sagas()
    {
        var definition = await DefineAsync("ends", "1d");
        int[] undone = [1_900, 1_000, 7];
        await WriteAsync(
            Enumerable
                .Range(0, 2_000)
                .Select(n =>
                    Batch(
                        definition,
                        $"ends-{n:D4}",
                        Earlier.AddSeconds(n / 2), // pairs with the same start
                        undone.Contains(n) ? SagaStatus.Compensated : SagaStatus.Completed
                    )
                )
        );
        await UntilIndexedAsync();
        var all = new SagaQuery { Definition = "ends" };

        var (page, rows) = await CountedAsync(all with { Statuses = ["compensated"] });
        Assert.Equal(["ends-1900", "ends-1000", "ends-0007"], page.Items.Select(saga => saga.Id));
        Assert.Null(page.Cursor);
        Assert.InRange(rows, 3, SagaKeys.Buckets + 10);
        Assert.InRange((await CountedAsync(all with { Statuses = ["completed"] })).Rows, 100, 500);
        Assert.InRange((await CountedAsync(new() { Prefix = "ends-012" })).Rows, 10, SagaKeys.Buckets + 20);

        Assert.Equal(Ids(0, 2_000), await AllPagesAsync(all with { Limit = 250 }));
        Assert.Equal(Ids(120, 10), await AllPagesAsync(new() { Prefix = "ends-012", Limit = 3 }));
        Assert.Equal(
            Ids(20, 20),
            await AllPagesAsync(
                all with
                {
                    StartedSince = Earlier.AddSeconds(10),
                    StartedBefore = Earlier.AddSeconds(20),
                    Limit = 7,
                }
            )
        );

        // A list that a node of 0.7.0 has begun goes on in its order.
        var unordered = await AllPagesAsync(all with { Cursor = "0.", Limit = 1_000 }, areFull: false);
        Assert.Equal(Ids(0, 2_000), unordered.OrderDescending(StringComparer.Ordinal));

        static IEnumerable<string> Ids(int from, int count) =>
            Enumerable.Range(from, count).Reverse().Select(n => $"ends-{n:D4}");
    }

    [Fact]
    public async Task What_nodes_of_0_7_0_have_left_is_listed_woken_and_then_indexed()
    {
        var definition = await DefineAsync("old", "1d");
        var sagas = Enumerable
            .Range(0, 200)
            .Select(n =>
                Batch(definition, $"old-{n:D3}", Earlier.AddSeconds(n), n % 2 == 0 ? SagaStatus.Completed : null)
            )
            .Append(Batch(definition, "old-due", Earlier.AddDays(-1)))
            .ToList();

        // This release has begun one saga, and 0.7.0 has ended it without moving its rows.
        await WriteAsync([Batch(definition, "old-000", Earlier)]);
        await _cluster.UntilIndexedAsync(SagaKeys.BucketOf("old-000"));
        await WriteAsync(
            sagas
                .Select(writes =>
                    writes
                        .Where(write => !IsOfIndex(write.Key))
                        .Select(write => write with { Condition = WriteCondition.None })
                )
                .Append([SagaRows.Delete(SagaKeys.Index("old-000", hasEnded: false), WriteCondition.None)])
                .Concat(
                    SagaKeys.BucketNames.Select(bucket =>
                        new[] { SagaRows.Put(SagaKeys.Indexed(bucket), "{}"u8.ToArray(), ConditionKind.None) }
                    )
                )
        );
        var expected = Enumerable.Range(0, 200).Reverse().Select(n => $"old-{n:D3}").Append("old-due").ToList();
        var all = new SagaQuery { Definition = "old", Limit = 60 };

        Assert.Equal(expected, await AllPagesAsync(all));
        await _client.UntilAsync(0, "old-due", "compensated");
        await UntilIndexedAsync();
        Assert.Equal(expected, await AllPagesAsync(all));
        Assert.Equal(100, (await AllPagesAsync(all with { Statuses = ["waiting"] })).Count);
        var due = await _cluster.SagaRowsAsync(SagaKeys.DueOf(SagaKeys.BucketOf("old-000")));
        Assert.DoesNotContain("old-000", due.Select(row => SagaKeys.TimeAndIdOf(row.Key.Span).Id));
        due = await _cluster.SagaRowsAsync(SagaKeys.DueOf(SagaKeys.BucketOf("old-001")));
        Assert.Contains(
            (Earlier.AddSeconds(1).AddDays(1), "old-001"),
            due.Select(row => SagaKeys.TimeAndIdOf(row.Key.Span))
        );

        static bool IsOfIndex(ReadOnlyMemory<byte> key) =>
            Encoding.UTF8.GetString(key.Span).Split('/')[1] is "list" or "due";
    }

    [Fact]
    public async Task A_saga_whose_activation_is_lost_in_a_step_is_woken_and_a_stuck_one_is_counted()
    {
        var definition = await DefineAsync("lost", "1d");
        await WriteAsync([Batch(definition, "lost", Earlier, SagaStatus.Completed)]);
        await _cluster.UntilIndexedAsync(SagaKeys.BucketOf("lost"));
        var id = Enumerable
            .Range(0, 1_000)
            .Select(n => $"lost-{n}")
            .First(each => SagaKeys.BucketOf(each) == SagaKeys.BucketOf("lost"));
        nodes.Service.Scripts["one"] = (call, _) =>
            Task.FromResult(
                call.Saga == id ? new SagaCallResult(SagaCallStatus.Bug, default, "wrong") : (SagaCallResult?)null
            );

        await WriteAsync([Batch(definition, id, Earlier, SagaStatus.Running)]);

        await _cluster.UntilAsync(() => Task.FromResult(Supervisors().Sum(supervisor => supervisor.Stuck) == 1));
        Assert.Equal([id], await AllPagesAsync(new() { Statuses = ["stuckForward"] }));
        Assert.Null((await _client.ActAsync(0, id, SagaCommandKind.Close)).Failure);
        await _cluster.UntilAsync(() => Task.FromResult(Supervisors().Sum(supervisor => supervisor.Stuck) == 0));
    }

    [Fact]
    public async Task A_list_that_cannot_sort_a_bucket_without_a_mark_in_time_goes_on_in_no_order()
    {
        var definition = await DefineAsync("many", "1d");
        var ids = Enumerable
            .Range(0, 40_000)
            .Select(n => $"many-{n:D5}")
            .Where(id => SagaKeys.BucketOf(id) == '0')
            .Take(2_000)
            .ToList();
        foreach (var some in ids.Chunk(200))
            await WriteAsync(some.Select(id => Batch(definition, id, Earlier.AddDays(-2), SagaStatus.ClosedManually)));
        var keys = DispatchProxy.Create<IKeyValueStore, RowCounter>();
        var counter = (RowCounter)(object)keys;
        (counter.Keys, counter.HidesMarks) = (_cluster.Service<IKeyValueStore>(0), true);
        var list = new SagaList(
            keys,
            _cluster.Service<SagaHomes>(0),
            _cluster.Service<CatalogCache>(0),
            new SlowRows(counter)
        );
        var query = new SagaQuery { Prefix = "many-", Limit = 10 };

        var first = await list.ListAsync(query, SlowRows.Timeout, Token);

        Assert.Null(first.Failure);
        Assert.InRange(counter.Rows, 10, ids.Count - 1);
        var rest = await AllPagesAsync(query with { Cursor = first.Cursor, Limit = 1_000 }, areFull: false);
        Assert.Equal(ids, first.Items.Select(saga => saga.Id).Concat(rest));
    }

    private IEnumerable<SagaSupervisor> Supervisors() =>
        Enumerable.Range(0, 3).Select(node => _cluster.Service<SagaSupervisor>(node));

    /// <summary>Waits until each supervisor has made a whole round that began after this call.</summary>
    private async Task RoundsAsync()
    {
        var rounds = Supervisors().Select(supervisor => supervisor.Rounds + 2).ToList();
        await _cluster.UntilAsync(() =>
            Task.FromResult(Supervisors().Zip(rounds).All(pair => pair.First.Rounds >= pair.Second))
        );
    }

    private async Task<bool> IsActiveAsync(string id) => await _cluster.NodesOfSagaAsync(id) is not [];

    private async Task<SagaDefinition> DefineAsync(string name, string deadline)
    {
        await _client.DefineAsync(name, $$"""{{{Steps}},"deadline":"{{deadline}}"}""");
        return (
            await _cluster.Service<SagaDefinitions>(0).FindAsync(name, 1, GrainDbCluster.Timeout, Token)
        ).Definition!;
    }

    /// <summary>The writes of a saga that waits, or that has reached another status.</summary>
    private KeyWrite[] Batch(SagaDefinition definition, string id, DateTimeOffset at, SagaStatus? status = null)
    {
        var input = JsonElement.Parse("{}");
        List<SagaEvent> rows = [new SagaEvent.Started(at, id, definition.Name, definition.Version, input)];
        if (status == SagaStatus.Running)
            rows.Add(new SagaEvent.StepScheduled(at, "one", input));
        else if (status is { } end)
            rows.Add(new SagaEvent.Ended(at, end));
        var encoded = rows.ConvertAll(row => (ReadOnlyMemory<byte>)SagaJson.Encode(row));
        var append = new SagaEffect.Append(0, encoded, SagaState.Of(definition, rows), null) { Before = null };
        return _cluster.Service<SagaLog>(0).WritesOf(append);
    }

    private async Task WriteAsync(IEnumerable<IEnumerable<KeyWrite>> batches)
    {
        foreach (var bucket in batches.SelectMany(batch => batch).GroupBy(write => write.Key.Span[0]))
        {
            var written = await _cluster
                .Service<SagaRows>(0)
                .WriteAsync(SystemKeyspaces.Sagas, [.. bucket], null, mayRepeatStamp: false, GrainDbCluster.Timeout);
            Assert.Null(written.Failure);
        }
    }

    private Task UntilIndexedAsync() =>
        Task.WhenAll(SagaKeys.BucketNames.Select(bucket => _cluster.UntilIndexedAsync(bucket)));

    private async Task<List<string>> AllPagesAsync(SagaQuery query, bool areFull = true)
    {
        var ids = new List<string>();
        do
        {
            var (page, _) = await CountedAsync(query);
            if (areFull)
                Assert.InRange(page.Items.Count, page.Cursor is null ? 1 : query.Limit, query.Limit);
            ids.AddRange(page.Items.Select(saga => saga.Id));
            query = query with { Cursor = page.Cursor };
        } while (query.Cursor is not null);
        return ids;
    }

    private async Task<(SagaPage Page, int Rows)> CountedAsync(SagaQuery query)
    {
        var keys = DispatchProxy.Create<IKeyValueStore, RowCounter>();
        var counter = (RowCounter)(object)keys;
        counter.Keys = _cluster.Service<IKeyValueStore>(0);
        var list = new SagaList(
            keys,
            _cluster.Service<SagaHomes>(0),
            _cluster.Service<CatalogCache>(0),
            TimeProvider.System
        );
        var page = await list.ListAsync(query, Hanging.Limit, Token);
        Assert.Null(page.Failure);
        return (page, counter.Rows);
    }

    /// <summary>A clock on which a second passes for 30 rows, so that 900 rows use half of the timeout.</summary>
    private sealed class SlowRows(RowCounter counter) : TimeProvider
    {
        public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

        public override long TimestampFrequency => 30;

        public override long GetTimestamp() => counter.Rows;
    }

    /// <summary>Passes calls on to a node's keys, and counts the rows that its scans return.</summary>
    public class RowCounter : DispatchProxy
    {
        private int _rows;

        internal IKeyValueStore? Keys { get; set; }

        internal int Rows => _rows;

        /// <summary>Whether no bucket seems to have a mark, however soon its leader writes one.</summary>
        internal bool HidesMarks { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            var result = targetMethod!.Invoke(Keys, args);
            return result is ValueTask<ScanResult> scan ? new ValueTask<ScanResult>(CountAsync(scan)) : result;
        }

        private async Task<ScanResult> CountAsync(ValueTask<ScanResult> scan)
        {
            var page = await scan;
            Interlocked.Add(ref _rows, page.Items.Count);
            return HidesMarks && page.Items is [var row] && row.Key.Span.EndsWith("/indexed"u8)
                ? page with
                {
                    Items = [],
                }
                : page;
        }
    }
}
