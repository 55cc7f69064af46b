namespace GrainDb.Engine.Eventual;

/// <summary>An operation that waits for a log. Completed inline on the flushing thread, never under a lock.</summary>
/// <typeparam name="TBatch">What one flush adds to the log's state.</typeparam>
internal abstract class LogOperation<TBatch>(int bytes)
{
    /// <summary>Estimated bytes that it adds to the log.</summary>
    public int Bytes => bytes;

    /// <summary>
    /// Whether space returns only through such operations. They are small, and may use the log's reserve.
    /// </summary>
    public bool GivesRoomBack { get; init; }

    /// <summary>Whether its last evaluation has left work for another batch.</summary>
    public abstract bool HasMore { get; }

    /// <summary>Evaluates it on the state that earlier operations leave.</summary>
    public abstract void Evaluate(TBatch batch);

    /// <summary>It is durable.</summary>
    public abstract void Complete();

    /// <summary>
    /// It failed. Nothing happened after <see cref="Wal.DiskFullException"/>, <see cref="OutOfMemoryException"/> and
    /// <see cref="ObjectDisposedException"/>; otherwise the outcome is unknown.
    /// </summary>
    public abstract void Fail(Exception exception);
}

/// <typeparam name="TBatch">What one flush adds to the log's state.</typeparam>
/// <typeparam name="T">What the operation answers.</typeparam>
/// <param name="bytes">Estimated bytes that it adds to the log.</param>
/// <param name="evaluate">Evaluates it, and returns the answer for when it is durable.</param>
/// <param name="failed">The answer when it does not become durable.</param>
internal sealed class LogOperation<TBatch, T>(int bytes, Func<TBatch, T> evaluate, Func<Exception, T> failed)
    : LogOperation<TBatch>(bytes)
{
    private readonly TaskCompletionSource<T> _done = new();
    private T _answer = default!;

    public Task<T> Task => _done.Task;

    /// <summary>Whether an evaluation with this answer was only a step; null if there is only one.</summary>
    public Func<T, bool>? IsUnfinished { get; init; }

    public override bool HasMore => IsUnfinished?.Invoke(_answer) ?? false;

    public override void Evaluate(TBatch batch) => _answer = evaluate(batch);

    public override void Complete() => _done.TrySetResult(_answer);

    public override void Fail(Exception exception) => _done.TrySetResult(failed(exception));
}
