using GrainDb.Engine.Replication;
using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Eventual;

/// <summary>What one flush adds to a log and its state.</summary>
internal interface IRecordBatch : IDisposable
{
    /// <summary>Bytes of records after which a batch is full.</summary>
    const int FullBytes = 16 << 20;

    /// <summary>The records; may be empty.</summary>
    WalBatch Records { get; }

    /// <summary>Whether further work should wait for the next batch.</summary>
    bool IsFull => Records.Bytes.Length >= FullBytes;
}

/// <summary>
/// Carries out operations on a state with a log, in order: evaluates all that wait, makes them durable with one write
/// and one sync, then shows and answers them. One flush at a time, on a thread that the host provides. Nothing of a
/// batch is visible before all of it is durable, so a failed flush leaves nothing to take back. Only if memory runs out
/// after that, the state may lack a part of the log. Then the log breaks, and its owner must be opened again.
/// </summary>
/// <typeparam name="TBatch">What one flush adds.</typeparam>
internal sealed class GroupCommit<TBatch>
    where TBatch : class, IRecordBatch
{
    private readonly WriteAheadLog _log;
    private readonly GroupCommitOptions _bounds;
    private readonly Action<Action> _schedule;
    private readonly Func<TBatch> _begin;
    private readonly Action<TBatch> _show;
    private readonly Lock _gate = new();
    private Queue<LogOperation<TBatch>> _queue = new();
    private long _queuedBytes;
    private bool _busy;
    private bool _closed;
    private TaskCompletionSource? _ended;

    /// <param name="log">The log.</param>
    /// <param name="bounds">Of what may wait.</param>
    /// <param name="schedule">Runs a flush on some thread that may wait.</param>
    /// <param name="begin">An empty batch on the durable state.</param>
    /// <param name="show">Makes a durable batch visible.</param>
    public GroupCommit(
        WriteAheadLog log,
        GroupCommitOptions bounds,
        Action<Action> schedule,
        Func<TBatch> begin,
        Action<TBatch> show
    )
    {
        _log = log;
        _bounds = bounds;
        _schedule = schedule;
        _begin = begin;
        _show = show;
    }

    /// <summary>Carries an operation out.</summary>
    /// <param name="operation">What.</param>
    /// <param name="refused">The answer when it is refused at once: certainly nothing happened.</param>
    public Task<T> RunAsync<T>(LogOperation<TBatch, T> operation, Func<Refusal, T> refused)
    {
        bool start;
        lock (_gate)
        {
            if (Refuse(operation.Bytes) is { } refusal)
                return Task.FromResult(refused(refusal));
            _queue.Enqueue(operation);
            _queuedBytes += operation.Bytes;
            start = !_busy;
            _busy = true;
        }

        if (start && !TrySchedule())
            Flush();
        return operation.Task;
    }

    /// <summary>Refuses waiting and new operations.</summary>
    /// <returns>Completes when no flush is under way. Then the log may be closed.</returns>
    public Task Close()
    {
        Queue<LogOperation<TBatch>> waiting;
        Task ended;
        lock (_gate)
        {
            _closed = true;
            (waiting, _queue) = (_queue, new());
            ended = _busy ? (_ended ??= new()).Task : Task.CompletedTask;
        }

        foreach (var operation in waiting)
            operation.Fail(new ObjectDisposedException(nameof(GroupCommit<TBatch>)));
        return ended;
    }

    private Refusal? Refuse(int bytes) =>
        _closed ? new Refusal("it is closed", IsFull: false)
        : _log.Status == WalStatus.Broken ? new Refusal(_log.StatusReason, IsFull: false)
        : _queue.Count > 0
        && (_queue.Count >= _bounds.MaxPendingRecords || _queuedBytes + bytes > _bounds.MaxPendingBytes)
            ? _log.Status == WalStatus.DiskFull ? new Refusal(_log.StatusReason, IsFull: false)
                : new Refusal("too much waits for the disk", IsFull: true)
        : null;

    /// <summary>Does not throw when memory runs out: on the host's thread that would end the process.</summary>
    private void Flush()
    {
        bool more;
        TaskCompletionSource? ended;
        do
        {
            try
            {
                FlushBatch();
            }
            catch (OutOfMemoryException)
            {
                // Not even the answers could be made. Their callers run into their time limits.
                OutOfMemory.CountSwallowed();
            }

            lock (_gate)
            {
                more = _busy = _queue.Count > 0;
                ended = _ended;
            }
        } while (more && !TrySchedule());

        if (!more)
            ended?.TrySetResult();
    }

    /// <returns>False if memory ran out. The caller must then flush itself, because nobody else will.</returns>
    private bool TrySchedule()
    {
        try
        {
            _schedule(Flush);
            return true;
        }
        catch (OutOfMemoryException)
        {
            OutOfMemory.CountSwallowed();
            return false;
        }
    }

    private void FlushBatch()
    {
        List<LogOperation<TBatch>> taken = [];
        var failure = TryCommit(taken);
        foreach (var operation in taken)
        {
            if (failure is not null)
                operation.Fail(failure);
            else if (!operation.HasMore)
                operation.Complete();
            else if (!TryContinue(operation))
                operation.Fail(new ObjectDisposedException(nameof(GroupCommit<TBatch>)));
        }
    }

    /// <summary>Its next step comes after those that wait.</summary>
    private bool TryContinue(LogOperation<TBatch> operation)
    {
        lock (_gate)
        {
            if (_closed)
                return false;
            _queue.Enqueue(operation);
            _queuedBytes += operation.Bytes;
            return true;
        }
    }

    /// <summary>Evaluates waiting operations until a batch is full, and makes it durable and visible.</summary>
    /// <param name="taken">Receives the operations that need an answer.</param>
    /// <returns>Why they have failed; null if they have not.</returns>
    private Exception? TryCommit(List<LogOperation<TBatch>> taken)
    {
        TBatch? batch = null;
        try
        {
            try
            {
                // An operation is taken before the batch begins, so that the queue gets shorter whatever fails.
                while (batch is not { IsFull: true } && TryDequeue(taken) is { } operation)
                {
                    taken.Add(operation);
                    batch ??= _begin();
                    if (!TryEvaluate(operation, batch))
                        taken.RemoveAt(taken.Count - 1);
                }
            }
            catch (OutOfMemoryException exception)
            {
                return exception; // nothing was written
            }

            return batch is null ? null : TryAppendAndShow(batch, taken);
        }
        finally
        {
            batch?.Dispose();
        }
    }

    /// <summary>On a full disk a write must not take down with it an operation that gives room back.</summary>
    private LogOperation<TBatch>? TryDequeue(List<LogOperation<TBatch>> taken)
    {
        lock (_gate)
        {
            if (
                !_queue.TryPeek(out var operation)
                || (
                    taken is [var first, ..]
                    && first.GivesRoomBack != operation.GivesRoomBack
                    && _log.Status == WalStatus.DiskFull
                )
            )
                return null;
            _queue.Dequeue();
            _queuedBytes -= operation.Bytes;
            return operation;
        }
    }

    /// <summary>Unreadable stored bytes, or a bug, fail the operation that met them, and no other.</summary>
    private static bool TryEvaluate(LogOperation<TBatch> operation, TBatch batch)
    {
        try
        {
            operation.Evaluate(batch);
            return true;
        }
        catch (Exception exception)
            when (exception
                    is InvalidDataException
                        or InvalidOperationException
                        or ArgumentException
                        or WalCorruptionException
                        or IOException
            )
        {
            operation.Fail(exception);
            return false;
        }
    }

    /// <returns>
    /// Why the batch is not durable and visible; null when it is. Unless the disk was full, the log is broken for good.
    /// </returns>
    private Exception? TryAppendAndShow(TBatch batch, List<LogOperation<TBatch>> taken)
    {
        try
        {
            if (!batch.Records.IsEmpty)
                Append(batch.Records, mayUseReserve: taken is [_, ..] && taken.TrueForAll(each => each.GivesRoomBack));
            _show(batch);
            return null;
        }
        catch (Exception exception) when (exception is DiskFullException or WalBrokenException)
        {
            return exception;
        }
        catch (OutOfMemoryException exception)
        {
            _log.BreakOutOfMemory();
            _ = Close(); // waiting operations must not be evaluated on a part of this batch
            return new WalBrokenException(OutOfMemory.Reason, exception);
        }
    }

    private void Append(WalBatch records, bool mayUseReserve)
    {
        if (mayUseReserve)
            _log.Allocate(records.Bytes.Length, LogRoom.Threshold);
        else if (_log.Status == WalStatus.DiskFull)
            _log.EnsureRoom(records.Bytes.Length); // what is left of the active segment may belong to the reserve
        _log.Append(records);
    }
}

/// <summary>Why an operation is refused at once.</summary>
/// <param name="Reason">Why.</param>
/// <param name="IsFull">Whether too many wait, which passes.</param>
internal readonly record struct Refusal(string Reason, bool IsFull);
