using System.Diagnostics;

namespace GrainDb.Shared.Admission;

/// <summary>
/// Lets the calls of one kind wait until their <see cref="ConcurrencyLimit"/> has room. They keep their order, except
/// under overload. Then not all can succeed, so the newest go first, whose callers still want an answer. Thread-safe.
/// </summary>
/// <param name="least">So many calls may be under way, however late they are.</param>
/// <param name="mostWaitingInOverload">Under overload, the oldest calls beyond this number are refused.</param>
/// <param name="time">Source of durations and timers.</param>
/// <param name="connections">Null if new connections do not wait.</param>
/// <param name="leastInOverload">See <see cref="ConcurrencyLimit"/>.</param>
internal sealed class AdmissionQueue(
    int least,
    int mostWaitingInOverload,
    TimeProvider time,
    IWaitingConnections? connections = null,
    int? leastInOverload = null
)
{
    /// <summary>The header in which a node says for how long a query has waited for its index.</summary>
    public const string IndexWaitHeader = "GrainDb-Index-Wait-Ms";

    public static readonly TimeSpan TickPeriod = ConcurrencyLimit.TickPeriod;

    /// <summary>
    /// A call that has waited long is admitted only if so many recent durations are left. Many calls take longer than
    /// the average, and a client with several endpoints gives an attempt only half of its time.
    /// </summary>
    private const int DurationsToFinish = 3;

    private readonly Lock _lock = new();
    private readonly ConcurrencyLimit _limit = new(least, leastInOverload);
    private readonly LinkedList<Waiter> _waiters = [];
    private readonly long _created = time.GetTimestamp();

    /// <summary>Null unless calls or connections wait, or calls are refused. The timer runs just as long.</summary>
    private OverloadDetector? _detector;
    private ITimer? _timer;

    private TimeSpan Now => time.GetElapsedTime(_created);

    /// <summary>Admits a call if it need not wait. <see cref="Leave"/> must follow.</summary>
    public Ticket? TryEnter()
    {
        lock (_lock)
            return _limit.HasRoom ? _limit.Begin(Now) : null;
    }

    /// <summary>Waits until a call is admitted. <see cref="Leave"/> must follow.</summary>
    /// <param name="timeout">The time that the call has for waiting and running.</param>
    /// <param name="longestWait">The part of it for which the call may wait.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>Null if it is refused, its time is over or the token is cancelled.</returns>
    public async ValueTask<Ticket?> EnterAsync(
        TimeSpan timeout,
        TimeSpan longestWait,
        CancellationToken cancellationToken
    )
    {
        LinkedListNode<Waiter> waiter;
        lock (_lock)
        {
            if (_limit.HasRoom)
                return _limit.Begin(Now);
            waiter = _waiters.AddLast(new Waiter(Now, timeout));
            StartTicks();
            Decide();
        }

        await ((Task)waiter.Value.Task)
            .WaitAsync(longestWait, time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            if (waiter.List is not null)
                Refuse(waiter);
        }

        return await waiter.Value.Task;
    }

    /// <inheritdoc cref="ConcurrencyLimit.End"/>
    public void Leave(Ticket ticket, Ending ending, TimeSpan waited = default)
    {
        lock (_lock)
        {
            _limit.End(ticket, Now, ending, waited);
            Decide();
        }
    }

    private void StartTicks()
    {
        Debug.Assert(_lock.IsHeldByCurrentThread);
        if (_detector is not null)
            return;
        _detector = new();
        connections?.HoldBack(isOverloaded: false);
        // The timer must not keep the context of the call that happens to start it.
        using var apart = ExecutionContext.SuppressFlow();
        _timer = time.CreateTimer(_ => Tick(), state: null, TickPeriod, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Each tick sets the timer for the next, so that ticks do not pile up in a busy thread pool.</summary>
    private void Tick()
    {
        lock (_lock)
        {
            var longestWait = Now - _waiters.First?.Value.Since ?? TimeSpan.Zero;
            _detector!.Tick(_limit.Running + _waiters.Count, connections?.Count ?? 0, longestWait, _limit.Tick());
            _limit.NoteOverload(_detector.IsOverloaded || _detector.IsRising);
            Decide();
            if (_waiters.Count > 0 || _detector.IsOverloaded || connections is { Count: > 0 })
            {
                if (_waiters.Count > 0 || _detector.IsOverloaded)
                    connections?.HoldBack(_detector.IsOverloaded || _detector.IsRising);
                _timer!.Change(TickPeriod, Timeout.InfiniteTimeSpan);
                return;
            }

            _timer!.Dispose();
            _detector = null;
            _limit.NoteOverload(isOverloaded: false);
        }
    }

    private void Decide()
    {
        Debug.Assert(_lock.IsHeldByCurrentThread);
        var isOverloaded = _detector is { IsOverloaded: true };
        while (_limit.HasRoom && (isOverloaded ? _waiters.Last : _waiters.First) is { } next)
        {
            if (WouldTimeOut(next.Value))
            {
                Refuse(next);
                continue;
            }

            _waiters.Remove(next);
            next.Value.SetResult(_limit.Begin(Now));
        }

        while (isOverloaded && _waiters.Count > mostWaitingInOverload)
            Refuse(_waiters.First!);
    }

    /// <summary>
    /// A call that times out wastes its work and its connection. The new handshake slows the next call, which has just
    /// as little time left, so none of a backlog would succeed. In the first half of its time a call is always
    /// admitted, or slow calls would keep out all those with a short timeout.
    /// </summary>
    private bool WouldTimeOut(Waiter waiter)
    {
        var waited = Now - waiter.Since;
        var left = waiter.Timeout - waited;
        return left < waited && left < DurationsToFinish * _limit.Recent;
    }

    private void Refuse(LinkedListNode<Waiter> waiter)
    {
        Debug.Assert(_lock.IsHeldByCurrentThread);
        _waiters.Remove(waiter);
        _detector!.NoteRefusal();
        waiter.Value.SetResult(null);
    }

    private sealed class Waiter(TimeSpan since, TimeSpan timeout)
        : TaskCompletionSource<Ticket?>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public TimeSpan Since => since;

        public TimeSpan Timeout => timeout;
    }
}
