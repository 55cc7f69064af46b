namespace GrainDb.Client.Core.Leasing;

/// <summary>
/// Renews one lease in the background, and tells its holder when it can no longer count on it. All times count from
/// when a request was <i>sent</i>, because the database counts from some moment after that.
/// </summary>
/// <remarks>
/// It goes on renewing after <see cref="Lost"/>, until the database says that the lease has ended. So an outage costs
/// the holder no keys, and its lock stays taken while its work winds down.
/// <para>
/// A lock can also go while its lease lives: somebody deletes its key, or a failover loses the put. So each renewal of
/// a lock checks the key, and counts only if the key was found unchanged.
/// </para>
/// </remarks>
internal sealed class LeaseKeeper : IAsyncDisposable
{
    private readonly ILeaseBackend _calls;
    private readonly QualifiedKey? _lock;
    private readonly CancellationTokenSource _lost = new();
    private readonly CancellationTokenSource _disposed = new();
    private readonly Lazy<Task> _ending;
    private readonly ITimer _deadline;
    private readonly CancellationToken _closed;
    private readonly CancellationTokenRegistration _closing;
    private volatile bool _wasReleased;

    /// <summary>When the last acknowledged renewal, or the grant, was sent.</summary>
    private long _sentAt;

    /// <summary>The version of the lock's key; zero until the lock is taken.</summary>
    private long _token;

    private LeaseKeeper(ILeaseBackend calls, string id, TimeSpan ttl, QualifiedKey? key, long sentAt)
    {
        (_calls, Id, Ttl, _lock, _sentAt) = (calls, id, ttl, key, sentAt);
        _ending = new(EndAsync);
        _closed = calls.Closed;
        _closing = _closed.UnsafeRegister(_ => Lose(), state: null);

        // The renewals outlive the caller's span and request context, and must not wait for a busy grain.
        using (ExecutionContext.SuppressFlow())
        {
            _deadline = calls.Time.CreateTimer(_ => Lose(), state: null, Left(TrustedFor), Timeout.InfiniteTimeSpan);
            _ = Task.Run(KeepAsync, CancellationToken.None);
        }
    }

    public string Id { get; }

    public TimeSpan Ttl { get; }

    public CancellationToken Lost
    {
        get
        {
            // After a pause of the process, the holder may run before the timer does.
            if (Left(TrustedFor) == TimeSpan.Zero)
                Lose();
            return _lost.Token;
        }
    }

    /// <summary>Like <see cref="Lost"/>, but false if its holder disposed it before any loss.</summary>
    public bool WasLost => Lost.IsCancellationRequested && !_wasReleased;

    /// <summary>The last tenth is for clocks that run at different rates, and for the holder to stop.</summary>
    private TimeSpan TrustedFor => Ttl * 0.9;

    /// <summary>A lock has a quarter, so that the answer that tells of its loss arrives within a third.</summary>
    private TimeSpan RenewalInterval => _lock is null ? Ttl / 3 : Ttl / 4;

    /// <summary>Grants a lease. The key is that of the lock which it is for, or null.</summary>
    public static async Task<LeaseKeeper> GrantAsync(
        ILeaseBackend calls,
        TimeSpan ttl,
        QualifiedKey? key,
        CancellationToken cancellationToken
    )
    {
        var sentAt = calls.Time.GetTimestamp();
        var id = await calls.GrantAsync(ttl, key, cancellationToken);

        // A grant that waited for a failover would be lost from the start, although its lease is new.
        var answeredAt = calls.Time.GetTimestamp();
        if (
            calls.Time.GetElapsedTime(sentAt, answeredAt) >= ttl / 3
            && await calls.TryRenewAsync(id, AttemptLimit(ttl), cancellationToken) == Renewal.Renewed
        )
            sentAt = answeredAt;
        return new(calls, id, ttl, key, sentAt);
    }

    /// <summary>From now on, the lease is lost when the key of its lock has another version than this.</summary>
    public void NoteLocked(long token) => Volatile.Write(ref _token, token);

    /// <summary>Cancels <see cref="Lost"/>. Its callbacks run in the thread pool, where they delay nothing.</summary>
    public void Lose() => _ = _lost.CancelAsync();

    /// <summary>Ends the lease. It never throws, and repeats a temporary failure in the background.</summary>
    public ValueTask DisposeAsync() => new(_ending.Value);

    /// <summary>Leaves time for a second attempt before the lease is lost, because a node may hang.</summary>
    private static TimeSpan AttemptLimit(TimeSpan ttl) => ttl / 4;

    private TimeSpan Left(TimeSpan span) =>
        TimeSpan.FromTicks(Math.Max(0, (span - _calls.Time.GetElapsedTime(Volatile.Read(ref _sentAt))).Ticks));

    private async Task KeepAsync()
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(_disposed.Token, _closed);
        var (time, disposed) = (_calls.Time, ending.Token);
        try
        {
            for (var failures = 0; ; )
            {
                var pause = failures == 0 ? Left(RenewalInterval) : Backoff.After(failures - 1, Ttl / 10);
                await Task.Delay(pause, time, disposed);
                var sentAt = time.GetTimestamp();
                switch (await TryRenewAsync(disposed))
                {
                    case Renewal.LockGone:
                        Lose();
                        goto case Renewal.Renewed;
                    case Renewal.Renewed:
                        failures = 0;
                        Volatile.Write(ref _sentAt, sentAt);
                        _deadline.Change(Left(TrustedFor), Timeout.InfiniteTimeSpan);
                        break;
                    case Renewal.Failed:
                        failures++;
                        break;
                    default:
                        return;
                }
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException)
        {
            // The lease, or its connection to the database, was disposed.
        }
        finally
        {
            Lose();
            await _closing.DisposeAsync();
            await _deadline.DisposeAsync();
        }
    }

    /// <summary>After a loss the key no longer matters, and must not delay the renewals.</summary>
    private Task<Renewal> TryRenewAsync(CancellationToken cancellationToken) =>
        _lock is { } key && Volatile.Read(ref _token) is not 0 and var token && !_lost.IsCancellationRequested
            ? _calls.TryRenewLockAsync(Id, key, token, AttemptLimit(Ttl), cancellationToken)
            : _calls.TryRenewAsync(Id, AttemptLimit(Ttl), cancellationToken);

    private async Task EndAsync()
    {
        _wasReleased = !Lost.IsCancellationRequested;
        Lose();
        await _disposed.CancelAsync();

        // The holder waits for the first attempt only. The others must not wait for its grain.
        var attempted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = Task.Run(() => EndThroughOutagesAsync(attempted), CancellationToken.None);
        await attempted.Task;
    }

    private async Task EndThroughOutagesAsync(TaskCompletionSource attempted)
    {
        try
        {
            using var expired = new CancellationTokenSource(Ttl, _calls.Time);
            using var pointless = CancellationTokenSource.CreateLinkedTokenSource(expired.Token, _closed);
            for (var failures = 0; ; failures++)
            {
                try
                {
                    await _calls.EndAsync(Id, pointless.Token);
                    return;
                }
                catch (Exception exception) when (_calls.Classify(exception) == FailureKind.Temporary)
                {
                    attempted.TrySetResult();
                    await Task.Delay(Backoff.After(failures), _calls.Time, pointless.Token);
                }
            }
        }
        catch (Exception)
        {
            // Nobody renews it any more, so the database ends it after its ttl.
        }
        finally
        {
            attempted.TrySetResult();
        }
    }
}
