using System.Text;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Leader;

/// <summary>Which reads of a range wait in the lane. The lane moves only when a test gives it a turn.</summary>
public sealed class LaneTests
{
    private const int SliceRows = 4;

    private static readonly string[] Keys = [.. Enumerable.Range(0, 10 * SliceRows).Select(number => $"k{number:00}")];

    private readonly Queue<Action> _slices = new();
    private readonly Lane _lane;
    private readonly RangeRig _rig;
    private readonly Timestamp _written;
    private int _left;

    public LaneTests()
    {
        _lane = new(_slices.Enqueue, rest =>
        {
            _left++;
            rest();
        });
        var time = new FakeTimeProvider(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));
        _rig = new(new(), time, new() { SliceRows = SliceRows }, lane: _lane);
        _written = _rig.Write([.. Keys.Select(key => RangeRig.Put(key, "v"))]).Version;
        _rig.Pass(TimeSpan.FromMilliseconds(100));
    }

    public static MatrixTheoryData<bool, bool> Readers => new([false, true], [false, true]);

    [Theory]
    [MemberData(nameof(Readers))]
    public void Short_reads_pass_forty_long_scans(bool hasRuns, bool isFollower)
    {
        if (hasRuns)
            _rig.Replica.Flush();
        var scans = Enumerable.Range(0, 40).Select(_ => Begin(Scan(Keys.Length), isFollower)).ToList();

        Assert.Equal(40, _lane.Waiting);
        Assert.Equal("v", _rig.Read("k07"));
        Assert.Equal(Keys[..(2 * SliceRows)], KeysOf(Begin(Scan(2 * SliceRows), isFollower).Answered()));
        Assert.DoesNotContain(scans, scan => scan.IsCompleted);

        TakeAllTurns();
        Assert.All(scans, scan => Assert.Equal(Keys, KeysOf(scan.Answered())));
        Assert.Equal((0, 40), (_lane.Waiting, _left));
    }

    [Fact]
    public void Scans_take_turns_so_that_a_shorter_one_ends_first()
    {
        var longer = Begin(Scan(Keys.Length));
        var shorter = Begin(Scan(3 * SliceRows));

        _slices.Dequeue()();
        _slices.Dequeue()();

        Assert.Equal((false, true), (longer.IsCompleted, shorter.IsCompleted));
    }

    [Theory]
    [MemberData(nameof(Readers))]
    public void A_late_page_leaves_the_lane_with_a_cursor(bool hasRuns, bool isFollower)
    {
        if (hasRuns)
            _rig.Replica.Flush();
        var scanning = Begin(Scan(Keys.Length) with { Patience = TimeSpan.FromMilliseconds(50) }, isFollower);

        _rig.Time.Advance(TimeSpan.FromMilliseconds(50));
        _slices.Dequeue()();

        var first = scanning.Answered();
        var rest = Begin(Scan(Keys.Length) with { Start = first.ResumeKey! }, isFollower);
        TakeAllTurns();
        Assert.Equal(Keys[..(3 * SliceRows)], KeysOf(first));
        Assert.Equal(Keys[(3 * SliceRows)..], KeysOf(rest.Answered()));
    }

    [Fact]
    public void A_page_without_patience_does_its_first_slices_and_never_waits() =>
        Assert.Equal(
            Keys[..(2 * SliceRows)],
            KeysOf(Begin(Scan(Keys.Length) with { Patience = TimeSpan.Zero }).Answered())
        );

    [Theory]
    [InlineData(ReadLevel.Linearizable, 0)]
    [InlineData(ReadLevel.Eventual, 1)]
    public void Many_lookups_of_a_query_wait_and_those_of_an_indexer_do_not(ReadLevel level, int waiting)
    {
        var lookups = Begin(
            Scan(Keys.Length) with
            {
                Keys = Array.ConvertAll(Keys, Encoding.UTF8.GetBytes),
                Consistency = new() { Level = level },
            }
        );

        Assert.Equal(waiting, _lane.Waiting);
        TakeAllTurns();
        Assert.Equal(Keys, KeysOf(lookups.Answered()));
    }

    [Fact]
    public void An_export_waits_from_its_first_page_on()
    {
        var request = new RangeExport([], Timestamp.Max, Timestamp.Zero, _written, ChangesOnly: false, Generation: 1);
        var export = _rig.Leader.ExportAsync(request).AsTask();

        Assert.Equal(1, _lane.Waiting);
        TakeAllTurns();
        Assert.Null(export.Answered().Failure);
    }

    [Fact]
    public void Late_lookups_tell_how_far_they_have_come()
    {
        var keys = Array.ConvertAll(Keys, Encoding.UTF8.GetBytes);

        var page = Begin(Scan(Keys.Length) with { Keys = keys, Patience = TimeSpan.Zero }).Answered();

        Assert.InRange(page.Figures.Keys, 1, Keys.Length - 1);
        Assert.Equal(Keys[..page.Figures.Keys], KeysOf(page));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_feed_that_is_far_behind_waits_and_that_of_an_indexer_passes_the_scans(bool isOfIndexer)
    {
        for (var batch = 0; batch < 10; batch++)
            _rig.Write([.. Enumerable.Range(0, 1000).Select(number => RangeRig.Put($"m{batch}/{number}", "v"))]);
        var request = new RangeChanges
        {
            After = _written.Previous,
            Generation = 1,
            IsOfIndexer = isOfIndexer,
        };
        var scan = Begin(Scan(3 * SliceRows));

        var changes = _rig.Leader.Changes.ReadAsync(request, TestContext.Current.CancellationToken).AsTask();

        Assert.Equal(2, _lane.Waiting);
        while (!changes.IsCompleted)
            _slices.Dequeue()();
        Assert.Equal("k00"u8, changes.Answered().Changes[0].Key.Span);
        Assert.Equal(!isOfIndexer, scan.IsCompleted);
    }

    private static IEnumerable<string> KeysOf(ScanResult page) =>
        page.Items.Select(row => Encoding.UTF8.GetString(row.Key.Span));

    private RangeScan Scan(int limit) =>
        new([], End: null, _written, limit, Reverse: false, KeysOnly: false, 1 << 20, Filter: null, Generation: 1)
        {
            Consistency = new() { Level = ReadLevel.Eventual },
        };

    private Task<ScanResult> Begin(RangeScan scan, bool isFollower = false)
    {
        var scanning = isFollower
            ? new FollowerReader(_rig.Acceptor, RangeRig.Descriptor, KeyspacePartitioning.Range, "node1", "local")
                .ScanAsync(scan)
                .AsTask()
            : _rig.Leader.ScanAsync(scan).AsTask();
        _rig.Flush();
        return scanning;
    }

    private void TakeAllTurns()
    {
        while (_slices.TryDequeue(out var slice))
            slice();
    }
}
