using GrainDb.Engine.Time;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Engine.Routing;

/// <summary>
/// The letters to one node that wait for their answers. One tick ends those that are overdue, and none runs while no
/// letter waits. Thread-safe.
/// </summary>
/// <param name="first">Random, so that a late answer to an earlier process of this node names no ticket.</param>
/// <param name="process">That of the node. Its end is the end of all tickets.</param>
/// <param name="tick">The time between two ticks.</param>
/// <param name="scheduler">Runs them.</param>
/// <param name="time">Source of durations.</param>
internal sealed class PendingRequests(
    long first,
    Func<object?> process,
    TimeSpan tick,
    IScheduler scheduler,
    TimeProvider time
)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<long, Ticket> _open = [];
    private long _last = MailFaults.AcceptOldTickets ? 0 : first;
    private bool _isTicking;

    public (long Number, Task<Letter> Answer) Issue(long now, TimeSpan timeout)
    {
        var ticket = new Ticket(now, timeout);
        lock (_gate)
        {
            if (!_isTicking)
                scheduler.Post(() => _ = TickAsync());
            _isTicking = true;
            _open.Add(++_last, ticket);
            return (_last, ticket.Task);
        }
    }

    /// <summary>Runs the continuations of the request. Ignores an answer that is late or repeated.</summary>
    public void End(Letter answer)
    {
        Ticket? ticket;
        lock (_gate)
            _open.Remove(answer.Ticket, out ticket);
        ticket?.SetResult(answer);
    }

    private async Task TickAsync()
    {
        object? known = null;
        for (var isNeeded = true; isNeeded; )
        {
            try
            {
                known ??= process();
                await Task.Delay(tick, time);
                var isDown = known is null || !known.Equals(process());
                known = isDown ? null : known;
                long[] overdue;
                lock (_gate)
                    overdue = [.. _open.Where(each => isDown || each.Value.IsOverdue(time)).Select(each => each.Key)];
                foreach (var number in overdue)
                    End(new(LetterKind.Unanswered, number, 0, null));
            }
            catch (OutOfMemoryException)
            {
                OutOfMemory.CountSwallowed();
            }

            lock (_gate)
                isNeeded = _isTicking = _open.Count > 0;
        }
    }

    private sealed class Ticket(long issued, TimeSpan timeout) : TaskCompletionSource<Letter>
    {
        public bool IsOverdue(TimeProvider time) => time.GetElapsedTime(issued) >= timeout;
    }
}
