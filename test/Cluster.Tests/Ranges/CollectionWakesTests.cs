using GrainDb.Engine.Maintenance;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Cluster.Tests.Ranges;

public sealed class CollectionWakesTests
{
    private static readonly RangeId Small = new(1);
    private static readonly RangeId Large = new(2);

    private readonly FakeTimeProvider _time = new();
    private readonly CollectionWakes _wakes;

    public CollectionWakesTests() => _wakes = new(_time);

    [Fact]
    public void A_range_is_woken_when_its_retention_allows_the_threshold_and_again_only_after_a_pause()
    {
        _wakes.Note(Large, new Timestamp(100));

        Assert.Null(After(CollectionWakes.Interval, allowed: 99));
        Assert.Equal(Large, After(CollectionWakes.Interval, allowed: 100));
        Assert.Null(After(CollectionWakes.Interval, allowed: 100));
        Assert.Equal(Large, After(CollectionWakes.Pause, allowed: 100));
    }

    [Fact]
    public void After_a_start_each_large_range_is_woken_until_it_has_told_of_its_garbage()
    {
        Assert.Null(After(CollectionWakes.Interval, allowed: 0));
        Assert.Equal(Large, After(CollectionWakes.Pause, allowed: 0));

        _wakes.Note(Large, threshold: null);

        Assert.Null(After(CollectionWakes.Pause, allowed: 100));
    }

    [Fact]
    public void A_woken_range_collects_early_until_it_has_the_threshold()
    {
        _wakes.Note(Large, new Timestamp(100));

        Assert.True(_wakes.IsRipe(Large, reached: new Timestamp(99), allowed: new Timestamp(200)));
        Assert.False(_wakes.IsRipe(Large, reached: new Timestamp(100), allowed: new Timestamp(200)));
    }

    [Fact]
    public void A_full_disk_has_large_ranges_woken_at_once_and_a_small_one_wakes_for_its_erasure()
    {
        _wakes.IsDiskFull = true;
        Assert.Equal(Large, After(CollectionWakes.Interval, allowed: 100));

        Assert.Null(After(CollectionWakes.Interval, allowed: 100));
        Assert.Equal(Small, After(CollectionWakes.Interval, Erasure.NextAfter(new(100)).Value));
    }

    [Theory]
    [InlineData(true, false, true)]
    [InlineData(true, true, false)]
    [InlineData(false, false, false)]
    public void Only_a_failed_wake_on_a_full_disk_is_repeated_early(bool isFull, bool isElected, bool isRepeated)
    {
        _wakes.IsDiskFull = isFull;
        _wakes.Note(Large, new Timestamp(100));
        Assert.Equal(Large, After(CollectionWakes.Interval, allowed: 100));

        Assert.Null(After(CollectionWakes.Interval, allowed: 100, isElected ? [] : [Large]));
        Assert.Equal(isRepeated, After(CollectionWakes.RetryPause, allowed: 100, [Large]) == Large);
    }

    private RangeId? After(TimeSpan span, ulong allowed, RangeId[]? leaderless = null)
    {
        _time.Advance(span);
        return _wakes.TakeDue([(Small, new(allowed)), (Large, new(allowed))], leaderless ?? [], range =>
            range == Large
        );
    }
}
