using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Time;

public sealed class DatabaseTimeTests
{
    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan MaxOffset = HybridLogicalClock.DefaultMaxOffset;

    private readonly FakeTimeProvider _clocks = new(Start);
    private readonly DatabaseTime _time;

    public DatabaseTimeTests() => _time = new DatabaseTime(_clocks, MaxOffset);

    private void Follow(DateTimeOffset agreed) => _time.Follow(agreed, _clocks.GetTimestamp());

    [Fact]
    public void It_follows_the_agreed_time_forward_and_never_back()
    {
        Follow(Start);
        Follow(Start.AddSeconds(90));
        Assert.Equal(Start.AddSeconds(90), _time.GetUtcNow());

        Follow(Start);

        Assert.Equal(Start.AddSeconds(90), _time.GetUtcNow());
        Assert.Equal(Start, _time.Agreed);
        Assert.Equal(TimeSpan.FromSeconds(90), _time.Lead);
    }

    [Fact]
    public void While_it_is_ahead_it_goes_on_a_little_slower_until_the_clocks_have_caught_up()
    {
        Follow(Start.AddSeconds(90));
        Follow(Start);

        _clocks.Advance(TimeSpan.FromSeconds(100));
        Assert.Equal(Start.AddSeconds(90 + 98), _time.GetUtcNow());

        _clocks.Advance(TimeSpan.FromSeconds(90 / DatabaseTime.CatchUp));
        Assert.Equal(_time.Agreed, _time.GetUtcNow());
        Assert.Equal(TimeSpan.Zero, _time.Lead);
    }

    [Fact]
    public void Without_agreement_it_goes_on_by_the_monotonic_clock()
    {
        Follow(Start);
        _clocks.Advance(TimeSpan.FromHours(1));
        Assert.Equal(Start.AddHours(1), _time.GetUtcNow());
    }

    [Fact]
    public void The_first_agreement_counts_whatever_the_wall_clock_showed_before()
    {
        Assert.False(_time.IsSettled);
        _time.RaiseTo(Start.AddHours(-9));
        Follow(Start.AddHours(-8));
        Assert.True(_time.IsSettled);
        Assert.Equal(Start.AddHours(-8), _time.GetUtcNow());
    }

    [Fact]
    public void What_a_log_holds_stays_below_it_also_when_that_was_read_before_the_first_agreement()
    {
        _time.RaiseTo(Start.AddHours(8));
        Follow(Start);
        Assert.Equal(Start.AddHours(8), _time.GetUtcNow());
    }

    [Fact]
    public void A_jump_is_remembered_for_longer_than_a_transaction_lives()
    {
        Follow(Start);
        Follow(Start + MaxOffset);
        Assert.False(_time.IsApart);
        Follow(Start.AddMinutes(1));
        Assert.True(_time.IsApart);

        _clocks.Advance(TransactionDeadline.Span);
        Assert.True(_time.IsApart);
        _clocks.Advance(DatabaseTime.JumpMemory - TransactionDeadline.Span);
        Assert.False(_time.IsApart);
    }

    [Fact]
    public void No_timestamp_is_drawn_before_the_clocks_were_compared()
    {
        var clock = new HybridLogicalClock(_time, MaxOffset);
        Assert.Equal(ErrorCode.Unavailable, Assert.Throws<GrainDbException>(() => clock.Now()).Failure.Code);
        Follow(Start);
        Assert.Equal(Timestamp.FromTime(Start), clock.Now());
    }

    [Fact]
    public void A_restored_clock_accepts_what_others_send_at_its_time()
    {
        var clock = new HybridLogicalClock(_time, MaxOffset);
        Follow(Start);
        var ahead = Timestamp.FromTime(Start.AddHours(8));
        Assert.False(clock.TryReceive(ahead));

        clock.Restore(ahead);

        Assert.True(clock.TryReceive(ahead.Add(TimeSpan.FromMilliseconds(1))));
        Assert.False(clock.TryReceive(ahead.Add(MaxOffset + TimeSpan.FromMilliseconds(1))));
    }

    /// <summary>Nobody can drive the clock on by sending what is just acceptable, again and again.</summary>
    [Fact]
    public void Received_timestamps_do_not_add_up()
    {
        var clock = new HybridLogicalClock(_time, MaxOffset);
        Follow(Start);
        for (var i = 0; i < 100; i++)
            clock.TryReceive(clock.Now().Add(MaxOffset - TimeSpan.FromMilliseconds(1)));
        Assert.True(clock.Last <= Timestamp.FromTime(Start + MaxOffset).Add(TimeSpan.FromMilliseconds(1)));
    }
}
