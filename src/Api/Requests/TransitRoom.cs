using GrainDb.Interfaces.Errors;

namespace GrainDb.Api.Requests;

/// <summary>
/// Limits the bytes of the request bodies that a node has under way. Requests wait in their order of arrival. One
/// request always fits, however large it is. While nobody waits, it takes no lock and allocates nothing.
/// </summary>
internal sealed class TransitRoom(long bytes, TimeProvider time)
{
    /// <summary>How long a request waits for room.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly LinkedList<Waiter> _waiters = new();
    private long _taken;
    private int _waiting;

    /// <summary>Takes bytes, which the caller must <see cref="Give"/> back.</summary>
    /// <returns>False if there was no room in time; nothing is taken then.</returns>
    public ValueTask<bool> TakeAsync(long wanted) =>
        Volatile.Read(ref _waiting) == 0 && TryTake(wanted) ? new(true) : new(WaitAsync(wanted));

    public void Give(long given)
    {
        Interlocked.Add(ref _taken, -given);
        if (Volatile.Read(ref _waiting) > 0)
            Admit();
    }

    /// <summary>The answer to a request that found no room.</summary>
    public Failure Refusal() =>
        Failure.NotApplied(
            ErrorCode.Overloaded,
            $"This node has no memory for more than {bytes} bytes of requests. Try again later or use another node."
        ) with
        {
            RetryAfter = LongestWait,
        };

    private bool TryTake(long wanted)
    {
        for (
            var taken = Volatile.Read(ref _taken);
            taken == 0 || wanted <= bytes - taken;
            taken = Volatile.Read(ref _taken)
        )
        {
            if (Interlocked.CompareExchange(ref _taken, taken + wanted, taken) == taken)
                return true;
        }

        return false;
    }

    private async Task<bool> WaitAsync(long wanted)
    {
        var waiter = new LinkedListNode<Waiter>(new Waiter(wanted));
        await using var timeout = time.CreateTimer(
            _ => GiveUp(waiter),
            null,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
        lock (_gate)
        {
            _waiters.AddLast(waiter);
            Interlocked.Increment(ref _waiting);
        }

        timeout.Change(LongestWait, Timeout.InfiniteTimeSpan);
        Admit(); // room may have come back before this request counted as waiting
        return await waiter.Value.Task;
    }

    private void GiveUp(LinkedListNode<Waiter> waiter)
    {
        lock (_gate)
        {
            if (waiter.List is not null)
                Answer(waiter, isAdmitted: false);
        }

        Admit(); // smaller requests may have waited behind it
    }

    private void Admit()
    {
        lock (_gate)
        {
            while (_waiters.First is { } first && TryTake(first.Value.Bytes))
                Answer(first, isAdmitted: true);
        }
    }

    private void Answer(LinkedListNode<Waiter> waiter, bool isAdmitted)
    {
        _waiters.Remove(waiter);
        Interlocked.Decrement(ref _waiting);
        waiter.Value.SetResult(isAdmitted);
    }

    private sealed class Waiter(long bytes)
        : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Bytes => bytes;
    }
}
