namespace GrainDb.Shared.Leasing;

/// <summary>
/// Renews one lease in the background, and tells its holder when it can no longer count on it. All times count from
/// when a request was <i>sent</i>, because the database counts from some moment after that.
/// </summary>
/// <remarks>
/// It goes on renewing after <see cref="Lost"/>, until the database says that the lease has ended. So an outage costs
/// the holder no keys, and its lock stays taken while its work winds down.
/// </remarks>
internal sealed class LeaseKeeper : IAsyncDisposable
{
    private readonly ILeaseCalls _calls;
    private readonly CancellationTokenSource _lost = new();
    private readonly CancellationTokenSource _disposed = new();
    private readonly Lazy<Task> _ending;
    private readonly ITimer _deadline;
    private readonly CancellationToken _closed;
    private readonly CancellationTokenRegistration _closing;
    private volatile bool _wasReleased;

    /// <summary>When the last acknowledged renewal, or the grant, was sent.</summary>
    private long _sentAt;

    private LeaseKeeper(ILeaseCalls calls, string id, TimeSpan ttl, long sentAt)
    {
        (_calls, Id, Ttl, _sentAt) = (calls, id, ttl, sentAt);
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

    public static async Task<LeaseKeeper> GrantAsync(
        ILeaseCalls calls,
        TimeSpan ttl,
        CancellationToken cancellationToken
    )
    {
        var sentAt = calls.Time.GetTimestamp();
        var id = await calls.GrantAsync(ttl, cancellationToken);

        // A grant that waited for a failover would be lost from the start, although its lease is new.
        var answeredAt = calls.Time.GetTimestamp();
        if (
            calls.Time.GetElapsedTime(sentAt, answeredAt) >= RenewalInterval(ttl)
            && await calls.TryRenewAsync(id, AttemptLimit(ttl), cancellationToken) == Renewal.Renewed
        )
            sentAt = answeredAt;
        return new(calls, id, ttl, sentAt);
    }

    /// <summary>Cancels <see cref="Lost"/>. Its callbacks run in the thread pool, where they delay nothing.</summary>
    public void Lose() => _ = _lost.CancelAsync();

    /// <summary>Ends the lease. It never throws, and repeats a temporary failure in the background.</summary>
    public ValueTask DisposeAsync() => new(_ending.Value);

    private static TimeSpan RenewalInterval(TimeSpan ttl) => ttl / 3;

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
                var pause = failures == 0 ? Left(RenewalInterval(Ttl)) : Backoff.After(failures - 1, Ttl / 10);
                await Task.Delay(pause, time, disposed);
                var sentAt = time.GetTimestamp();
                switch (await _calls.TryRenewAsync(Id, AttemptLimit(Ttl), disposed))
                {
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
