using System.Runtime.ExceptionServices;

namespace GrainDb.Client.Core.Transactions;

/// <summary>
/// The calls that a delegate makes in one attempt of a transaction, whether or not it awaits them. Calls of one key run
/// in the order in which they were made, and calls of different keys at the same time. The commit waits for all of
/// them, and does not happen after a failed write. Thread-safe.
/// </summary>
#pragma warning disable CA1001 // A semaphore needs no disposal unless somebody asks for its wait handle.
internal sealed class TransactionCalls
#pragma warning restore CA1001
{
    /// <summary>Further calls wait, so that a loop without <c>await</c> opens no connection for each key.</summary>
    public const int MaxRunning = 64;

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _room = new(MaxRunning);

    /// <summary>The newest call of each key that has not ended. The key null stands for all keys.</summary>
    private readonly Dictionary<(string Keyspace, string? Key), Task> _newest = [];
    private int _pending;
    private TaskCompletionSource? _idle;
    private ExceptionDispatchInfo? _failure;
    private bool _hasReturned;
    private bool _hasEnded;

    /// <summary>Whether the delegate and its calls are over.</summary>
    public bool HasEnded
    {
        get
        {
            lock (_gate)
                return _hasEnded;
        }
    }

    /// <summary>Runs the delegate, and waits for its calls. The caller may commit unless this throws.</summary>
    public async Task<T> RunAsync<T>(Func<Task<T>> work, CancellationToken cancellationToken)
    {
        try
        {
            var result = await work();
            while (EndIfIdle() is { } busy)
                await busy.WaitAsync(cancellationToken);
            _failure?.Throw();
            return result;
        }
        finally
        {
            lock (_gate)
                _hasEnded = true;
        }
    }

    /// <summary>Checks the arguments of a write and encodes its value. If that throws, the write has failed.</summary>
    public T Prepare<T>(Func<T> prepare)
    {
        try
        {
            return prepare();
        }
        catch (Exception exception)
        {
            Fail(exception);
            throw;
        }
    }

    /// <summary>
    /// Runs a call that must succeed for the transaction to commit. Without a key it may touch any keys of its
    /// keyspace, and runs after all earlier calls there and before all later ones.
    /// </summary>
    public Task WriteAsync(string keyspace, string? key, Func<Task> write) =>
        Begin(keyspace, key, isWrite: true, async () =>
        {
            await write();
            return true;
        });

    /// <summary>Runs a read of a key. The delegate may catch its failure and go on.</summary>
    public Task<T> ReadAsync<T>(string keyspace, string key, Func<Task<T>> read) =>
        Begin(keyspace, key, isWrite: false, read);

    /// <summary>Reads a page of a scan, after all earlier calls in its keyspace and before all later ones.</summary>
    public Task<T> ScanAsync<T>(string keyspace, Func<Task<T>> read) =>
        Begin(keyspace, key: null, isWrite: false, read);

    private Task<T> Begin<T>(string keyspace, string? key, bool isWrite, Func<Task<T>> call)
    {
        var finished = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task earlier;
        lock (_gate)
        {
            earlier = FindEarlier(keyspace, key);
            _newest[(keyspace, key)] = finished.Task;
            _pending++;
        }

        var result = new TaskCompletionSource<T>();
        _ = FinishAsync(CallAsync(earlier, isWrite, call));
        return result.Task;

        async Task FinishAsync(Task<T> running)
        {
            await Task.WhenAny(running);
            lock (_gate)
            {
                if (_newest.GetValueOrDefault((keyspace, key)) == finished.Task)
                    _newest.Remove((keyspace, key));
            }

            finished.SetResult();

            // Code that already awaits the call continues here, while the call still counts. That is no promise to a
            // method that the delegate did not await: if it is just beginning to wait, .NET continues it on the pool.
            result.SetFromTask(running);
            lock (_gate)
            {
                if (--_pending == 0)
                    _idle?.TrySetResult();
            }
        }
    }

    private Task FindEarlier(string keyspace, string? key)
    {
        if (key is null)
            return Task.WhenAll(_newest.Where(call => call.Key.Keyspace == keyspace).Select(call => call.Value));
        return Task.WhenAll(
            _newest.GetValueOrDefault((keyspace, key), Task.CompletedTask),
            _newest.GetValueOrDefault((keyspace, null), Task.CompletedTask)
        );
    }

    private async Task<T> CallAsync<T>(Task earlier, bool isWrite, Func<Task<T>> call)
    {
        await earlier;
        await _room.WaitAsync();
        try
        {
            lock (_gate)
            {
                _failure?.Throw();
                if (_hasEnded)
                    throw new GrainDbException(
                        Failure.TransactionExpired,
                        Outcome.NotApplied,
                        "The transaction has ended. Make all its calls before its delegate returns."
                    );
            }

            return await call();
        }
        catch (Exception exception) when (isWrite || IsUnhandled(exception))
        {
            Fail(exception);
            throw;
        }
        finally
        {
            _room.Release();
        }
    }

    /// <summary>The delegate can no longer catch the failure of a read, and writes may have waited for it.</summary>
    private bool IsUnhandled(Exception exception)
    {
        lock (_gate)
            return _hasReturned && exception is not OperationCanceledException;
    }

    /// <summary>Keeps the transaction from committing.</summary>
    public void Fail(Exception exception)
    {
        lock (_gate)
        {
            if (!_hasEnded)
                _failure ??= ExceptionDispatchInfo.Capture(exception);
        }
    }

    /// <returns>Null if the attempt has ended; else what to wait for before asking again.</returns>
    private Task? EndIfIdle()
    {
        lock (_gate)
        {
            _hasReturned = true;
            _hasEnded = _pending == 0;
            _idle = _hasEnded ? null : new(TaskCreationOptions.RunContinuationsAsynchronously);
            return _idle?.Task;
        }
    }
}
