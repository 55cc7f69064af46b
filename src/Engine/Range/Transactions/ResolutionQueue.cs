using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// Sends decisions from this node to participants. Each range gets one call at a time, with all decisions that wait for
/// it, repeated until the range confirms them. Notices about settled commits are collected for a moment, so that an
/// anchor needs only one record for many. If the node dies, recovery and the anchors send the decisions again.
/// Thread-safe. The queue works where <paramref name="schedule"/> runs it, never on the caller's thread.
/// <see cref="Hurry"/> adds calls beside that one.
/// </summary>
/// <param name="send">
/// Sends decisions to a range. Null means that the range has them durably or was deleted. Does not throw.
/// </param>
/// <param name="schedule">Runs work without blocking the caller.</param>
/// <param name="time">Source of durations.</param>
internal sealed class ResolutionQueue(
    Func<RangeId, Resolution[], ValueTask<Failure?>> send,
    Action<Action> schedule,
    TimeProvider time
) : IResolutions
{
    /// <summary>The most decisions of one call.</summary>
    private const int MaxPerCall = 256;

    /// <summary>The most calls to one range at a time.</summary>
    private const int MaxCalls = 8;

    /// <summary>The most settled commits of one call.</summary>
    private const int MaxSettledPerCall = ResolveCodec.MaxDecisions;

    internal const int DefaultMaxWaiting = 100_000;

    /// <summary>How long notices about settled commits are collected.</summary>
    private static readonly TimeSpan SettleDelay = TimeSpan.FromMilliseconds(500);

    private static readonly Backoff Pauses = new(TimeSpan.FromMilliseconds(20), TimeSpan.FromSeconds(2));

    private readonly Lock _gate = new();
    private readonly Dictionary<Destination, Unsent> _ranges = [];
    private int _waiting;
    private bool _isStopped;

    /// <summary>
    /// From so many waiting decisions on, a range that has its share of them gets no more; recovery and the anchors try
    /// again. Other ranges still get theirs, because recovery needs this queue too, and one that is down can fill it.
    /// </summary>
    internal int MaxWaiting { get; init; } = DefaultMaxWaiting;

    /// <summary>The number of unconfirmed decisions. A decision counts once for each participant.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
                return _waiting;
        }
    }

    /// <inheritdoc/>
    public async Task<bool> ResolveAsync(Resolution resolution, IReadOnlyList<RangeId> participants)
    {
        var confirmed = await Task.WhenAll(
            participants.Select(range => EnqueueAsync(new Destination(range, IsForSettled: false), resolution))
        );
        return Array.TrueForAll(confirmed, one => one);
    }

    /// <inheritdoc/>
    public void Settle(TransactionId transaction, RangeId anchor) =>
        _ = EnqueueAsync(new Destination(anchor, IsForSettled: true), new Resolution(transaction, Resolution.Settled));

    /// <inheritdoc/>
    public void Hurry(RangeId range)
    {
        var destination = new Destination(range, IsForSettled: false);
        Unsent? queue;
        lock (_gate)
        {
            if (!_ranges.TryGetValue(destination, out queue) || queue.IsDue)
                return;
            queue.IsDue = true;
            if (queue.Senders == MaxCalls)
                return;
            queue.Senders++;
        }

        schedule(() => _ = DrainAsync(destination, queue));
    }

    /// <summary>Gives up all unconfirmed decisions, because the node stops.</summary>
    public void Stop()
    {
        lock (_gate)
            _isStopped = true;
        DropAll();
    }

    /// <summary>
    /// Gives up all unconfirmed decisions, as a crash would. A call that is under way may still deliver some.
    /// </summary>
    public void DropAll()
    {
        List<Waiting> given;
        lock (_gate)
        {
            given = [.. _ranges.Values.SelectMany(range => range.Values)];
            foreach (var queue in _ranges.Values)
                queue.Clear();
            _waiting = 0;
        }

        foreach (var waiting in given)
            waiting.Confirmed.TrySetResult(false);
    }

    private Task<bool> EnqueueAsync(Destination destination, Resolution resolution)
    {
        Waiting waiting;
        Unsent? queue;
        bool isIdle;
        lock (_gate)
        {
            if (_isStopped)
                return Task.FromResult(false);
            if (_ranges.TryGetValue(destination, out queue) && queue.TryGetValue(resolution.Transaction, out var known))
                return known.Confirmed.Task;
            if (_waiting >= MaxWaiting && queue?.Count > (MaxWaiting - 1) / Math.Max(_ranges.Count, 1))
                return Task.FromResult(false);
            _waiting++;
            isIdle = queue is null;
            if (queue is null)
                _ranges.Add(destination, queue = []);
            queue.Add(resolution.Transaction, waiting = new Waiting(resolution));
        }

        if (isIdle)
            schedule(() => _ = DrainAsync(destination, queue));
        return waiting.Confirmed.Task;
    }

    private async Task DrainAsync(Destination destination, Unsent queue)
    {
        var failed = 0;
        while (true)
        {
            if (destination.IsForSettled)
                await Task.Delay(SettleDelay, time);
            var batch = TakeBatch(destination, queue);
            if (batch.Length == 0)
                return;
            if (await send(destination.Range, [.. batch.Select(waiting => waiting.Resolution)]) is not null)
            {
                await Task.Delay(Pauses.After(++failed), time);
                lock (_gate)
                    Array.ForEach(batch, waiting => waiting.IsSent = false);
                continue;
            }

            failed = 0;
            lock (_gate)
            {
                if (_isStopped)
                    return;
                batch = Array.FindAll(batch, waiting =>
                    queue.GetValueOrDefault(waiting.Resolution.Transaction) == waiting
                ); // the others were dropped
                foreach (var waiting in batch)
                    queue.Remove(waiting.Resolution.Transaction);
                _waiting -= batch.Length;
            }

            foreach (var waiting in batch)
                waiting.Confirmed.TrySetResult(true);
        }
    }

    /// <summary>Returns nothing if the sender must end. The last sender ends only when nothing is left.</summary>
    private Waiting[] TakeBatch(Destination destination, Unsent queue)
    {
        lock (_gate)
        {
            var most = destination.IsForSettled ? MaxSettledPerCall : MaxPerCall;
            Waiting[] batch =
                _isStopped || queue is { Senders: > 1, IsDue: false }
                    ? []
                    : [.. queue.Values.Where(waiting => !waiting.IsSent).Take(most)];
            Array.ForEach(batch, waiting => waiting.IsSent = true);
            queue.IsDue = false;
            if (batch.Length == 0 && --queue.Senders == 0)
                _ranges.Remove(destination);
            return batch;
        }
    }

    /// <summary>Identifies the messages that are sent together.</summary>
    private readonly record struct Destination(RangeId Range, bool IsForSettled);

    /// <summary>The unconfirmed decisions for one destination.</summary>
    private sealed class Unsent : Dictionary<TransactionId, Waiting>
    {
        public int Senders { get; set; } = 1;

        /// <summary>Whether the next sender that is free makes a call, although others are under way.</summary>
        public bool IsDue { get; set; } = true;
    }

    private sealed class Waiting(Resolution resolution)
    {
        public Resolution Resolution => resolution;
        public TaskCompletionSource<bool> Confirmed { get; } = new();
        public bool IsSent { get; set; }
    }
}
