using System.Threading.Channels;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Leasing;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Client.Tests;

/// <summary>When a lease is renewed and given up, with scripted answers and a clock that the test moves.</summary>
public sealed class LeaseKeeperTests
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(1);
    private static readonly QualifiedKey LockedKey = new("locks", "job");

    private readonly Script _script = new();

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_lease_is_lost_nine_tenths_of_its_ttl_after_the_last_acknowledged_renewal_was_sent()
    {
        await using var lease = await GrantAsync();
        var lost = lease.Lost;
        Assert.Equal(TimeSpan.FromSeconds(10), await _script.Clock.PassPauseAsync());
        var renewal = await _script.NextRenewalAsync();
        _script.Clock.Advance(TimeSpan.FromSeconds(4));
        renewal.SetResult(Renewal.Renewed);
        Assert.Equal(TimeSpan.FromSeconds(6), await _script.Clock.PassPauseAsync());

        _script.Clock.Advance(TimeSpan.FromSeconds(17) - Moment);
        Assert.False(lost.IsCancellationRequested);
        _script.Clock.Advance(Moment);
        Assert.True(lost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_lease_that_has_ended_is_lost_at_once()
    {
        await using var lease = await GrantAsync();
        await _script.Clock.PassPauseAsync();

        (await _script.NextRenewalAsync()).SetResult(Renewal.Ended);

        await Cancellation.OfAsync(lease.Lost);
    }

    [Fact]
    public async Task Renewals_go_on_after_an_outage_that_lost_the_lease()
    {
        await using var lease = await GrantAsync();
        await _script.Clock.PassPauseAsync();
        var unanswered = await _script.NextRenewalAsync();
        _script.Clock.Advance(Ttl);
        unanswered.SetResult(Renewal.Failed);

        Assert.InRange(await _script.Clock.PassPauseAsync(), TimeSpan.Zero, TimeSpan.FromMilliseconds(10));
        (await _script.NextRenewalAsync()).SetResult(Renewal.Renewed);

        Assert.Equal(Ttl / 3, await _script.Clock.PassPauseAsync());
        Assert.True(lease.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_slow_grant_is_renewed_before_its_holder_gets_it()
    {
        _script.GrantTakes = Ttl;

        var granting = LeaseKeeper.GrantAsync(_script, Ttl, key: null, Ending);
        (await _script.NextRenewalAsync()).SetResult(Renewal.Renewed);

        await using var lease = await granting;
        Assert.False(lease.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task Disposing_ends_the_lease_once_and_does_not_throw_if_that_fails()
    {
        var lease = await GrantAsync();

        await lease.DisposeAsync();
        await lease.DisposeAsync();

        Assert.Equal(1, _script.Ends);
        Assert.True(lease.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task An_end_that_fails_in_an_outage_is_repeated_in_the_background()
    {
        _script.IsEndTemporarilyRefused = true;
        var lease = await GrantAsync();
        await _script.Clock.NextTimerAsync();

        await lease.DisposeAsync().AsTask().WaitAsync(Hanging.Limit, Ending);

        Assert.Equal(Ttl, await _script.Clock.NextTimerAsync());
        await _script.Clock.PassPauseAsync();
        await _script.Clock.NextTimerAsync();
        Assert.Equal(2, _script.Ends);
    }

    [Fact]
    public async Task A_lock_names_its_key_and_is_lost_with_the_first_renewal_that_misses_it()
    {
        await using var lease = await LockAsync();
        Assert.Equal(Ttl / 4, await _script.Clock.PassPauseAsync());

        (await _script.NextRenewalAsync()).SetResult(Renewal.LockGone);

        await Cancellation.OfAsync(lease.Lost);
        Assert.Equal(LockedKey, _script.GrantedFor);
        Assert.Equal((LockedKey, 7L), _script.Checked!.Value);
    }

    [Fact]
    public async Task A_lock_whose_key_cannot_be_checked_is_lost_and_its_lease_is_still_renewed()
    {
        await using var lease = await LockAsync();
        await _script.Clock.PassPauseAsync();
        var unconfirmed = await _script.NextRenewalAsync();
        _script.Clock.Advance(Ttl * 0.65);
        _script.Checked = null;
        unconfirmed.SetResult(Renewal.Failed);

        await _script.Clock.PassPauseAsync();
        await _script.NextRenewalAsync();

        Assert.True(lease.Lost.IsCancellationRequested);
        Assert.Null(_script.Checked);
    }

    private async Task<LeaseKeeper> LockAsync()
    {
        var contender = new LockContender(
            _script,
            LockedKey,
            Ttl,
            (_, _) => Task.FromResult<long?>(7),
            _ => Task.CompletedTask
        );
        var held = await contender.LockAsync(Ending);
        Assert.Equal(Ttl * 0.9, await _script.Clock.NextTimerAsync());
        return held.Lease;
    }

    private async Task<LeaseKeeper> GrantAsync()
    {
        var lease = await LeaseKeeper.GrantAsync(_script, Ttl, key: null, Ending);
        Assert.Equal(Ttl * 0.9, await _script.Clock.NextTimerAsync());
        return lease;
    }

    /// <summary>Tells when a timer is set, so that the test moves the time only then.</summary>
    private sealed class Clock : FakeTimeProvider
    {
        private readonly Channel<TimeSpan> _timers = Channel.CreateUnbounded<TimeSpan>();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            _timers.Writer.TryWrite(dueTime);
            return timer;
        }

        public Task<TimeSpan> NextTimerAsync() =>
            _timers.Reader.ReadAsync(Ending).AsTask().WaitAsync(Hanging.Limit, Ending);

        public async Task<TimeSpan> PassPauseAsync()
        {
            var pause = await NextTimerAsync();
            Advance(pause);
            return pause;
        }
    }

    private sealed class Script : ILeaseBackend
    {
        private readonly Channel<TaskCompletionSource<Renewal>> _renewals = Channel.CreateUnbounded<
            TaskCompletionSource<Renewal>
        >();

        public Clock Clock { get; } = new();

        public TimeProvider Time => Clock;

        public TimeSpan GrantTakes { get; set; }

        public CancellationToken Closed => CancellationToken.None;

        public bool IsEndTemporarilyRefused { get; set; }

        public QualifiedKey? GrantedFor { get; private set; }

        public (QualifiedKey Key, long Token)? Checked { get; set; }

        public int Ends { get; private set; }

        public Task<TaskCompletionSource<Renewal>> NextRenewalAsync() =>
            _renewals.Reader.ReadAsync(Ending).AsTask().WaitAsync(Hanging.Limit, Ending);

        public Task<string> GrantAsync(TimeSpan ttl, QualifiedKey? key, CancellationToken cancellationToken)
        {
            GrantedFor = key;
            Clock.Advance(GrantTakes);
            return Task.FromResult("lease");
        }

        public Task<Renewal> TryRenewAsync(string id, TimeSpan limit, CancellationToken cancellationToken)
        {
            var answer = new TaskCompletionSource<Renewal>(TaskCreationOptions.RunContinuationsAsynchronously);
            _renewals.Writer.TryWrite(answer);
            return answer.Task.WaitAsync(cancellationToken);
        }

        public Task<Renewal> TryRenewLockAsync(
            string id,
            QualifiedKey key,
            long token,
            TimeSpan limit,
            CancellationToken cancellationToken
        )
        {
            Checked = (key, token);
            return TryRenewAsync(id, limit, cancellationToken);
        }

        public Task EndAsync(string id, CancellationToken cancellationToken)
        {
            Ends++;
            throw new GrainDbException(
                Failure.Unreachable("It is down.") with
                {
                    IsTemporary = IsEndTemporarilyRefused,
                }
            );
        }
    }
}
