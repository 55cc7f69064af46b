using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>Each letter is a key. A capital one is claimed as shared.</summary>
public sealed class KeyQueueTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly KeyQueue _queue;
    private bool _hasEnded;

    public KeyQueueTests() => _queue = new(_time, () => _hasEnded);

    [Fact]
    public void A_claim_gets_all_its_keys_at_once_and_the_clock_of_the_last_holder()
    {
        Assert.True(Holds(1, "a"));
        var both = Enter(2, "ab");
        Assert.True(Holds(3, "b"));
        Release(1);
        Assert.False(both.IsCompleted);
        Release(3);

        Assert.Equal(new ClaimResult { Clock = new(3), HasWaited = true }, both.Answered());
        Release(2);
        Assert.Equal(0, _queue.Count);
    }

    [Fact]
    public void Shared_claims_exclude_only_others()
    {
        Assert.Equal([true, true, false], [Holds(1, "A"), Holds(2, "A"), Holds(3, "a")]);
        Release(1);
        Assert.False(Holds(3, "a"));
        Release(2);
        Assert.Equal([true, false], [Holds(3, "a"), Holds(4, "A")]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_waiter_that_was_overtaken_often_blocks_later_ones_unless_its_holder_is_slow(bool isSlow)
    {
        Assert.Equal([true, false], [Holds(1, "a"), Holds(2, "ab")]);
        for (var i = 0; i < KeyQueue.MaxOvertakes; i++)
        {
            Assert.True(Holds(3, "b"));
            Release(3);
        }

        Assert.False(Holds(3, "b"));
        if (isSlow)
            Pass(TimeSpan.FromMilliseconds(100));
        Release(1);
        Assert.Equal([!isSlow, isSlow], [Holds(2, "ab"), Holds(3, "b")]);
    }

    [Fact]
    public void Holders_lapse_and_waiters_give_up()
    {
        var claims = Enumerable.Range(1, 5).Select(id => Enter(id, "a")).ToList();
        Pass(KeyQueue.LongestHold);
        Assert.Equal([true, true, false, false, false], claims.Select(claim => claim.IsCompleted));
        Pass(KeyQueue.LongestWait - KeyQueue.LongestHold);
        Assert.Equal([false, false, true, true, true], claims.Select(claim => claim.Answered().IsDenied));
        Assert.Equal(0, _queue.Count);
    }

    [Fact]
    public void Nobody_waits_beyond_the_bound_or_after_the_leader_has_ended()
    {
        var claims = Enumerable.Range(1, KeyQueue.MaxWaitersOfKey + 5).Select(id => Enter(id, "a")).ToList();
        Assert.Equal(KeyQueue.MaxWaitersOfKey, claims.Count(claim => !claim.IsCompleted));
        _hasEnded = true;
        Pass(TimeSpan.FromMilliseconds(100));
        Assert.All(claims, claim => Assert.True(claim.IsCompleted));
    }

    [Fact]
    public void After_a_slow_turn_quick_claims_have_the_key_for_four_times_as_long()
    {
        Assert.True(Holds(1, "a"));
        var (slow, id) = (Enter(2, "a", lastMilliseconds: 100), 3);
        Assert.False(Enter(id, "a", lastMilliseconds: 25).IsCompleted);
        Pass(TimeSpan.FromMilliseconds(100));
        Release(1);

        for (; !slow.IsCompleted; id++)
        {
            Assert.Equal([true, false], [Holds(id, "a"), Holds(id + 1, "a")]);
            Pass(TimeSpan.FromMilliseconds(10));
            Release(id);
        }

        Assert.Equal(40, id - 3);
    }

    [Theory]
    [InlineData(5, 50)] // the key stays free
    [InlineData(60, 0)] // the claim was not quick after all
    public void A_reservation_ends_early_unless_quick_claims_use_it(int holdsFor, int thenFreeFor)
    {
        Assert.True(Holds(1, "a"));
        var slow = Enter(2, "a", lastMilliseconds: 100);
        Assert.False(Holds(3, "a"));
        Pass(TimeSpan.FromMilliseconds(100));
        Release(1);
        Assert.Equal([false, true], [slow.IsCompleted, Holds(3, "a")]);

        Pass(TimeSpan.FromMilliseconds(holdsFor));
        Release(3);
        Pass(TimeSpan.FromMilliseconds(thenFreeFor));

        Assert.False(slow.Answered().IsDenied);
    }

    [Fact]
    public void A_reservation_lasts_while_a_quick_caller_has_the_key_without_claims()
    {
        Assert.Equal([true, false], [Holds(1, "a"), Holds(2, "a")]);
        Pass(TimeSpan.FromMilliseconds(100));
        Release(1);
        Release(2);
        Pass(TimeSpan.FromMilliseconds(100));

        Assert.Equal([false, true], [Enter(3, "a", lastMilliseconds: 100).IsCompleted, Holds(4, "a")]);
    }

    [Fact]
    public void Readers_do_not_join_slow_readers_while_a_writer_waits()
    {
        Assert.Equal([true, false, true], [Holds(1, "A"), Holds(2, "a"), Holds(3, "A")]);
        Pass(ClaimLine.SlowHold);
        Assert.False(Holds(4, "A"));
    }

    [Fact]
    public void A_holder_that_gives_up_is_followed_by_the_newest_waiter_but_not_twice_in_a_row()
    {
        var claims = Enumerable.Range(1, 5).Select(id => Enter(id, "a")).ToList();

        foreach (var (holder, next) in new[] { (1, 5), (5, 2), (2, 4), (4, 3) })
        {
            Assert.False(claims[next - 1].IsCompleted);
            _queue
                .AnswerAsync(new(new(default, (ulong)holder), [], default) { IsAbandoned = true })
                .AsTask()
                .Answered();
            Assert.True(claims[next - 1].IsCompleted);
        }
    }

    [Fact]
    public void Waiters_that_hold_other_keys_get_every_second_turn()
    {
        var claims = Enumerable.Range(1, 5).Select(id => Enter(id, "a", holdsOthers: id > 3)).ToList();

        foreach (var (holder, next) in new[] { (1, 4), (4, 2), (2, 5), (5, 3) })
        {
            Assert.False(claims[next - 1].IsCompleted);
            Release(holder);
            Assert.True(claims[next - 1].IsCompleted);
        }
    }

    private void Pass(TimeSpan time)
    {
        for (var step = TimeSpan.FromMilliseconds(5); time > TimeSpan.Zero; time -= step)
            _time.Advance(step);
    }

    private bool Holds(int id, string keys) => Enter(id, keys).IsCompleted;

    private void Release(int id) => Enter(id, "").Answered();

    private Task<ClaimResult> Enter(int id, string keys, int lastMilliseconds = 0, bool holdsOthers = false) =>
        _queue
            .AnswerAsync(
                new(
                    new(default, (ulong)id),
                    [.. keys.Select(key => new ClaimedKey(char.ToUpperInvariant(key), char.IsUpper(key)))],
                    new Timestamp((ulong)id)
                )
                {
                    LastDuration = TimeSpan.FromMilliseconds(lastMilliseconds),
                    HoldsOthers = holdsOthers,
                }
            )
            .AsTask();
}
