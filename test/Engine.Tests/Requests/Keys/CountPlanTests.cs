using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Keys;

/// <summary>Counts over six ranges, which begin at "" and at "b" to "f", and answer when the test says so.</summary>
public sealed class CountPlanTests : IRangeScans, IDisposable
{
    private const int Many = QueryLimits.MaxExaminedKeys;

    private static readonly Timestamp Snapshot = new(4711);
    private static readonly TimeSpan PageTime = TimeSpan.FromSeconds(5);
    private static readonly ScanResult Moved = ScanResult.Failed(Failure.NotApplied(ErrorCode.RangeMoved, "split"));

    private readonly TransactionCluster _cluster = new(seed: 1);
    private readonly SortedDictionary<string, TaskCompletionSource<ScanResult>> _open = new(StringComparer.Ordinal);
    private readonly List<Timestamp> _snapshots = [];
    private readonly FakeTimeProvider _time = new();

    /// <summary>The first keys of the calls that have no answer yet.</summary>
    private string Open => string.Join(' ', _open.Keys);

    [Fact]
    public void It_asks_four_ranges_at_once_at_the_snapshot_that_its_first_keys_have_found()
    {
        var page = Begin(asOf: Timestamp.Zero);
        Assert.Equal("a", Open);

        Answer("a", keys: 10, resume: "a1");
        Assert.Equal("a1 b c d", Open);
        Answer("c", 100, resume: "c1");
        Answer("a1", 1);
        Assert.Equal("b c1 d e", Open);
        AnswerAll("e c1 d b f", keys: 1000);

        Assert.Equal((5111, null), Of(page));
        Assert.Equal([Timestamp.Zero, Snapshot], _snapshots.Distinct());
    }

    [Fact]
    public void A_late_page_omits_the_ranges_behind_its_cursor_and_lets_them_end()
    {
        var page = Begin(Snapshot);
        Answer("a", keys: 1);
        Answer("c", 100);

        _time.Advance(PageTime);
        Answer("b", 10, resume: "b1");
        Answer("d", 1000, resume: "d1");

        Assert.Equal((11, "b1"), Of(page));
        Assert.Equal("e", Open);
    }

    [Theory]
    [InlineData("b1", "b1")]
    [InlineData("b", "b c d e")]
    public void After_a_page_that_has_ended_inside_a_range_that_range_is_read_alone(string cursor, string open)
    {
        _ = Begin(Snapshot, cursor);
        Assert.Equal(open, Open);

        Answer(cursor, keys: 1);
        Assert.Equal("c d e f", Open);
    }

    [Theory]
    [InlineData(Many, "a b c d", "e")]
    [InlineData(1, "a b c d e f", null)]
    public void Only_a_long_page_begins_no_range_after_its_first_second(int keys, string asked, string? cursor)
    {
        var page = Begin(Snapshot);

        _time.Advance(CountPlan.LastBegin);
        AnswerAll(asked, keys);

        Assert.Equal((keys * asked.Split(' ').Length, cursor), Of(page));
        Assert.Empty(Open);
    }

    [Theory]
    [InlineData(Many)]
    [InlineData(Many - 1)]
    public void A_range_that_fails_fails_a_short_page_and_ends_a_long_one(int keys)
    {
        var page = Begin(Snapshot);

        Answer("b", Moved);
        Answer("c", 1);
        Answer("a", keys);

        if (keys == Many)
            Assert.Equal((Many, "b"), Of(page));
        else
            Assert.Equal(Moved, Ended(page));
    }

    [Fact]
    public void A_range_whose_groups_have_no_room_belongs_to_the_next_page()
    {
        var grouped = new ValueFilter([], Where: null, CountOnly: true, Many)
        {
            GroupBy = [.. """{"path":"$.day"}"""u8],
        };
        var page = Begin(Snapshot, values: grouped);

        Answer("c", Groups(first: 0, count: 1));
        Answer("b", Groups(first: 500, count: 600));
        Answer("a", Groups(first: 0, count: 600));

        var result = Ended(page);
        Assert.Equal(Bytes("b"), result.ResumeKey);
        Assert.Equal((600, 600L), (result.Figures.Matched, result.Digest!.Sum(group => group.Totals.Count)));

        static ScanResult Groups(int first, int count) =>
            new()
            {
                Figures = new(count, count, count),
                Digest =
                [
                    .. Enumerable
                        .Range(first, count)
                        .Select(day => new DigestRow(BitConverter.GetBytes(day)) { Totals = new(1, 0, 0) }),
                ],
            };
    }

    public void Dispose() => _cluster.Dispose();

    ValueTask<ScanResult> IRangeScans.ScanAsync(RangeDescriptor range, RangeScan request, Timestamp present)
    {
        var answer = new TaskCompletionSource<ScanResult>();
        _open.Add(Encoding.UTF8.GetString(range.Cut(request.Start, request.End).Start), answer);
        _snapshots.Add(request.AsOf);
        return new(answer.Task);
    }

    private static ScanResult Ended(Task<ScanResult> page)
    {
        Assert.True(page.IsCompleted);
        return page.GetAwaiter().GetResult();
    }

    private static (int Keys, string? Cursor) Of(Task<ScanResult> page)
    {
        var result = Ended(page);
        Assert.Equal((null, Snapshot), (result.Failure, result.ReadTimestamp));
        return (result.Counted, result.ResumeKey is { } key ? Encoding.UTF8.GetString(key) : null);
    }

    private static byte[]? Bytes(string? key) => key is null ? null : Encoding.UTF8.GetBytes(key);

    private Task<ScanResult> Begin(Timestamp asOf, string? cursor = null, ValueFilter? values = null)
    {
        // Without a context, an answer runs the plan at once, up to its next wait.
        SynchronizationContext.SetSynchronizationContext(null);
        var model = _cluster.MapOf("ordered");
        string?[] bounds = ["", "b", "c", "d", "e", "f", null];
        var map = new KeyspaceMap(
            new(model.Keyspace, model.State),
            bounds.Zip(bounds[1..], (start, end) => model.Ranges[0] with { Start = Bytes(start)!, End = Bytes(end) })
        );
        var query = new ScanQuery(Bytes("a"), End: null, asOf, Limit: 10, Reverse: false, KeysOnly: true, Bytes(cursor))
        {
            CountOnly = values is null,
        };
        var eventual = ReadConsistency.Linearizable with { Level = ReadLevel.Eventual };
        return new ScanPlan(map, query, eventual, _cluster.NextNode().Context, this)
        {
            Values = values,
            PageTime = new TimeBudget(_time, PageTime),
        }
            .RunAsync(CancellationToken.None)
            .AsTask();
    }

    private void AnswerAll(string starts, int keys) => Array.ForEach(starts.Split(' '), start => Answer(start, keys));

    private void Answer(string start, int keys, string? resume = null) =>
        Answer(
            start,
            new ScanResult
            {
                Counted = keys,
                ResumeKey = Bytes(resume),
                ReadTimestamp = Snapshot,
            }
        );

    private void Answer(string start, ScanResult result)
    {
        Assert.True(_open.Remove(start, out var answer), $"{start} is not among {Open}");
        answer.SetResult(result);
    }
}
