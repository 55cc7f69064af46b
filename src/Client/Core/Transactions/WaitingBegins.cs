namespace GrainDb.Client.Core.Transactions;

/// <summary>
/// Lets the begins that wait for a claim have at most a quarter of a program's connections. If they took all, the
/// commit for which they wait would find none, and neither would other calls. Further begins for the same key wait
/// here, behind those that were sent. If no connection is free for another key, its transaction begins without a
/// claim. Thread-safe.
/// </summary>
/// <param name="connections">How many the program may have to one node.</param>
/// <param name="time">Source of durations.</param>
/// <typeparam name="TKey">A key with its keyspace.</typeparam>
internal sealed class WaitingBegins<TKey>(int connections, TimeProvider time)
    where TKey : notnull
{
    /// <summary>As long as a node's queue would let it wait.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly Dictionary<TKey, Line> _lines = [];
    private int _free = connections < 2 ? 0 : Math.Max(1, connections / 4);

    /// <summary>Whether a key has found no connection. One that has several then gives one back.</summary>
    private bool _isWanted;

    /// <summary>Sends a begin that queues, once it may. Returns null if it may not.</summary>
    /// <param name="key">The first key of its claim.</param>
    /// <param name="send">Sends it. It must let a request under way end, whatever the token says.</param>
    /// <param name="rollBack">Ends a transaction whose caller has left.</param>
    /// <param name="cancellationToken">
    /// Ends the waiting. A begin that was sent goes on, and is rolled back when its turn comes. To abort its request
    /// would not be enough: the node may have granted the claim already, or never hear of the abort.
    /// </param>
    public async Task<T?> TrySendAsync<T>(
        TKey key,
        Func<Task<T>> send,
        Func<T, Task> rollBack,
        CancellationToken cancellationToken
    )
        where T : class
    {
        if (!await TryEnterAsync(key, cancellationToken))
            return null;
        var begin = SendAsync();
        try
        {
            return await begin.WaitAsync(cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            NoteCancellation(key);
            ClaimRules.Forget(RollBackAsync());
            throw;
        }

        async Task<T> SendAsync()
        {
            try
            {
                return await send();
            }
            finally
            {
                Leave(key);
            }
        }

        async Task RollBackAsync() => await rollBack(await begin);
    }

    private async Task<bool> TryEnterAsync(TKey key, CancellationToken cancellationToken)
    {
        LinkedListNode<TaskCompletionSource> waiter;
        lock (_gate)
        {
            var line = _lines.GetValueOrDefault(key);
            if (_free > 0 && line is not { Waiters.Count: > 0 })
            {
                _free--;
                (_lines[key] = line ?? new()).Sent++;
                return true;
            }

            if (line is null)
            {
                _isWanted = true;
                return false;
            }

            waiter = line.Waiters.AddLast(new TaskCompletionSource());
        }

        await waiter
            .Value.Task.WaitAsync(LongestWait, time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        lock (_gate)
        {
            if (waiter.List is null)
                return true;
            waiter.List.Remove(waiter);
        }

        if (!cancellationToken.IsCancellationRequested)
            return false;
        NoteCancellation(key);
        throw new TaskCanceledException(message: null, innerException: null, cancellationToken);
    }

    private void NoteCancellation(TKey key)
    {
        lock (_gate)
            _lines.GetValueOrDefault(key)?.HasCancelled = true;
    }

    /// <summary>As in a node's queue, the newest waiter follows a cancellation, since it has most time left.</summary>
    private void Leave(TKey key)
    {
        LinkedListNode<TaskCompletionSource>? next;
        lock (_gate)
        {
            var line = _lines[key];
            if (_isWanted && line.Sent > 1)
            {
                _isWanted = false;
                _free++;
                line.Sent--;
                return;
            }

            next = line is { HasCancelled: true, HasJumped: false } ? line.Waiters.Last : line.Waiters.First;
            line.HasJumped = next != line.Waiters.First;
            line.HasCancelled = false;
            if (next is not null)
            {
                line.Waiters.Remove(next);
            }
            else
            {
                _free++;
                if (--line.Sent == 0)
                    _lines.Remove(key);
            }
        }

        next?.Value.SetResult();
    }

    private sealed class Line
    {
        /// <summary>At least one while any wait.</summary>
        public int Sent { get; set; }
        public LinkedList<TaskCompletionSource> Waiters { get; } = [];
        public bool HasCancelled { get; set; }
        public bool HasJumped { get; set; }
    }
}
