using System.Text;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>Reading the head of a queue examines few keys, however many deleted messages lie before it.</summary>
public sealed class QueueTests
{
    private const int Deleted = 2_000;

    /// <summary>The keys that are not worth remembering yet, and the head.</summary>
    private const int Few = EmptyIntervals.DefaultMinKeys + 1;

    private readonly DiskReplica _replica = new(new(), sizes: RunSizes.Default);
    private Timestamp _now = Timestamp.FromParts(1_000_000, 0);

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Only_the_first_scan_steps_over_the_deleted_messages(bool hasRuns, bool isReverse)
    {
        var before = FillAndDelete("q", hasRuns);

        Assert.Equal((null, Deleted), Head("q", _now, isReverse));

        Assert.Equal((null, 0), Head("q", _now, isReverse));
        Assert.Equal(KeyOf("q", isReverse ? Deleted - 1 : 0), Head("q", before, isReverse).Key);
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(false, 10)]
    [InlineData(true, 1)]
    public void Consumers_of_several_queues_stay_fast_beside_their_producers(bool hasRuns, int backlog)
    {
        string[] queues = ["a", "b", "c"];
        foreach (var queue in queues)
        {
            FillAndDelete(queue, hasRuns);
            Head(queue, _now);
            Write([.. Enumerable.Range(Deleted, backlog - 1).Select(number => Message(queue, number))]);
        }

        for (var number = Deleted; number < Deleted + 300; number++)
        {
            Write([.. queues.Select(queue => Message(queue, number + backlog - 1))]);
            foreach (var queue in queues)
                AssertHead(queue, number, _now, Few);
            Write([.. queues.Select(queue => RangeRig.Delete(KeyOf(queue, number)))]);
            if (hasRuns && number % 100 == 0)
                _replica.Replica.Flush();
        }
    }

    /// <summary>Transactions, followers and queries read a moment in the past.</summary>
    [Fact]
    public void A_snapshot_from_before_the_latest_deletions_skips_the_earlier_ones()
    {
        const int Batch = EmptyIntervals.DefaultMinKeys;
        const int Rounds = 2 * EmptyIntervals.DefaultMaxIntervals;
        Write([.. Enumerable.Range(0, (Rounds * Batch) + 1).Select(number => Message("q", number))]);
        var snapshots = new List<Timestamp>();
        for (var round = 0; round < Rounds; round++)
        {
            snapshots.Add(_now);
            Write([.. Enumerable.Range(round * Batch, Batch).Select(number => RangeRig.Delete(KeyOf("q", number)))]);
            AssertHead("q", (round + 1) * Batch, _now, Few);
            if (round >= 5)
                AssertHead("q", (round - 5) * Batch, snapshots[round - 5], Few);
        }
    }

    [Fact]
    public void Messages_of_a_higher_priority_do_not_make_the_scan_forget_the_deleted_ones_behind_them()
    {
        FillAndDelete("q/low", hasRuns: false);
        Head("q", _now);

        for (var number = 0; number < 200; number++)
        {
            Write(Message("q/high", number));
            Write(RangeRig.Delete(KeyOf("q/high", number)));
            Assert.InRange(Head("q", _now).Examined, 0, 200);
        }
    }

    [Fact]
    public void A_message_that_stays_at_the_head_does_not_hide_the_deleted_ones_behind_it()
    {
        FillAndDelete("q", hasRuns: false);
        Write(Message("q", 0), Message("q", Deleted));
        var both = SliceOf("q", _now) with { Limit = 2 };
        Scan(both, []);

        var rows = new List<MvccRow>();
        Assert.InRange(Scan(both, rows).Examined, 2, Few);
        Assert.Equal(2, rows.Count);
    }

    [Fact]
    public void Expired_messages_are_skipped_only_from_their_expiry_on()
    {
        var expiry = _now.Add(TimeSpan.FromSeconds(1));
        Write([.. Enumerable.Range(0, Deleted).Select(number => Message("q", number) with { ExpiresAt = expiry })]);
        _replica.Replica.Flush();

        Assert.Equal((null, Deleted), Head("q", expiry));

        Assert.Equal((null, 0), Head("q", expiry));
        AssertHead("q", 0, expiry.Previous, Few);
    }

    [Fact]
    public void A_message_that_a_scan_of_runs_has_missed_is_found_by_the_next()
    {
        FillAndDelete("q", hasRuns: true);
        var slice = SliceOf("q", _now);

        _replica.Replica.Walk(
            (view, _) =>
            {
                _replica.Owner.Freeze(); // so that the view does not see the write
                Write(Message("q", 500));
                return view.Scan(slice, sink: null);
            }
        );

        AssertHead("q", 500, _now, examined: 1);
    }

    [Fact]
    public void A_commit_below_the_snapshot_that_has_found_the_queue_empty_is_found()
    {
        FillAndDelete("q", hasRuns: false);
        var later = _now.Add(TimeSpan.FromSeconds(1));
        Head("q", later);

        Write(Message("q", 500));

        AssertHead("q", 500, later, Few);
    }

    [Fact]
    public void A_transaction_finds_the_changes_in_a_queue_without_reading_its_deleted_messages()
    {
        FillAndDelete("q", hasRuns: false);
        var (snapshot, queue) = (_now, SliceOf("q", _now));
        Write(Message("q", Deleted));
        _replica.Replica.Flush();
        Head("q", snapshot);

        // The first block has only deleted messages, so whoever reads it fails.
        _replica.Disk.FlipBit(_replica.RunPaths.Single(), 0, 0);
        _replica.Storage.Cache.FixedCapacity = 0;
        _replica.Storage.Relieve();
        var changes = _replica.Decide(store => store.Between(queue.Start, queue.End, snapshot, Timestamp.Max, 10));

        Assert.Equal(KeyOf("q", Deleted), Encoding.UTF8.GetString(Assert.Single(changes).Key.Span));
    }

    private static string KeyOf(string queue, int number) => $"{queue}/{number:00000}";

    private static KeyWrite Message(string queue, int number) => RangeRig.Put(KeyOf(queue, number), "job");

    private static ScanSlice SliceOf(string queue, Timestamp at) =>
        new(DiskReplica.Bytes($"{queue}/"), DiskReplica.Bytes($"{queue}0"), at, Limit: 1, MaxBytes: 1000);

    /// <returns>A snapshot that has all messages.</returns>
    private Timestamp FillAndDelete(string queue, bool hasRuns)
    {
        Write([.. Enumerable.Range(0, Deleted).Select(number => Message(queue, number))]);
        var full = _now;
        if (hasRuns)
            _replica.Replica.Flush();
        Write([.. Enumerable.Range(0, Deleted).Select(number => RangeRig.Delete(KeyOf(queue, number)))]);
        return full;
    }

    private void Write(params KeyWrite[] writes)
    {
        _now = _now.Add(TimeSpan.FromMilliseconds(1));
        if (writes is not [])
            _replica.Write(_now.Value, writes);
    }

    private void AssertHead(string queue, int number, Timestamp at, int examined)
    {
        var head = Head(queue, at);
        Assert.Equal(KeyOf(queue, number), head.Key);
        Assert.InRange(head.Examined, 1, examined);
    }

    /// <returns>The first key, and how many keys the scan has examined.</returns>
    private (string? Key, int Examined) Head(string queue, Timestamp at, bool isReverse = false)
    {
        var rows = new List<MvccRow>();
        var result = Scan(SliceOf(queue, at) with { IsReverse = isReverse }, rows);

        // A reverse scan in memory counts versions, and a deleted message has two.
        var examined = _replica.Replica.HasRuns || !isReverse ? result.Examined : (result.Examined + 1) / 2;
        return (rows is [var head] ? Encoding.UTF8.GetString(head.Key.Span) : null, examined);
    }

    private MvccScanResult Scan(ScanSlice slice, List<MvccRow> into) =>
        _replica.Replica.Walk((versions, _) => versions.Scan(slice, new RowList(into)));
}
