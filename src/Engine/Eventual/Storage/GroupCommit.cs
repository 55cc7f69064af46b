using GrainDb.Engine.Replication;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;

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

    /// <summary>Whether the batch, and all before it, must outlive a loss of the journal or of the log's end.</summary>
    bool NeedsOwnFile => false;
}

/// <summary>
/// Carries out operations on a state with a log, in order: evaluates all that wait, makes them durable with one write
/// and one sync, then shows and answers them. One flush at a time, on a thread that the host provides. Nothing of a
/// batch is visible before all of it is durable, so a failed flush leaves nothing to take back. Only if memory runs out
/// after that, the state may lack a part of the log. Then the log breaks, and its owner must be opened again.
/// </summary>
/// <typeparam name="TBatch">What one flush adds.</typeparam>
internal sealed class GroupCommit<TBatch> : ITurnTaker
    where TBatch : class, IRecordBatch
{
    private readonly WriteAheadLog _log;
    private readonly GroupCommitOptions _bounds;
    private readonly Action<Action> _schedule;
    private readonly Func<TBatch> _begin;
    private readonly Action<TBatch> _show;
    private readonly Action _flush;
    private readonly Lock _gate = new();
    private Queue<LogOperation<TBatch>> _queue = new();
    private long _queuedBytes;
    private bool _busy;
    private bool _closed;
    private TaskCompletionSource? _ended;

    // Of the flush that is under way: its batch, and the operations that need an answer.
    private readonly List<LogOperation<TBatch>> _taken = [];
    private TBatch? _batch;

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
        _flush = Flush;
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

    bool ITurnTaker.TryStage(JournalFrame frame) => _log.TryStage(_batch!.Records.Bytes, frame);

    bool ITurnTaker.Settle(JournalFrame frame) => _log.Settle(frame);

    void ITurnTaker.Finish() => GoOn(isDurable: true);

    void ITurnTaker.WriteAlone() => GoOn(isDurable: false);

    private void GoOn(bool isDurable)
    {
        if (!TryEnd(failure: null, isDurable))
            Flush();
    }

    /// <summary>
    /// Evaluates outside the node's turn, because that may read the disk. Does not throw when memory runs out: on the
    /// host's thread that would end the process.
    /// </summary>
    private void Flush()
    {
        Exception? failure;
        do
        {
            failure = null;
            try
            {
                Evaluate();
                if (
                    _batch is { Records: { IsEmpty: false } records, NeedsOwnFile: false }
                    && _log.Turns?.Takes(records.RecordBytes) == true
                )
                {
                    _log.Turns.Join(this);
                    return;
                }
            }
            catch (OutOfMemoryException exception)
            {
                failure = exception; // nothing was written
            }
        } while (!TryEnd(failure, isDurable: false));
    }

    /// <summary>Evaluates waiting operations until a batch is full.</summary>
    private void Evaluate()
    {
        // An operation is taken before the batch begins, so that the queue gets shorter whatever fails.
        while (_batch is not { IsFull: true } && TryDequeue() is { } operation)
        {
            _taken.Add(operation);
            _batch ??= _begin();
            if (!TryEvaluate(operation, _batch))
                _taken.RemoveAt(_taken.Count - 1);
        }
    }

    /// <summary>
    /// Makes the batch durable and visible unless it has failed, answers, and schedules the next flush.
    /// </summary>
    /// <returns>False if the caller must do the next flush itself.</returns>
    private bool TryEnd(Exception? failure, bool isDurable)
    {
        try
        {
            using (_batch)
                failure ??= _batch is null ? null : TryAppendAndShow(_batch, isDurable);
            Answer(failure);
        }
        catch (OutOfMemoryException)
        {
            // Not even the answers could be made. Their callers run into their time limits.
            OutOfMemory.CountSwallowed();
        }

        _batch = null;
        _taken.Clear();
        bool more;
        TaskCompletionSource? ended;
        lock (_gate)
        {
            more = _busy = _queue.Count > 0;
            ended = _ended;
        }

        if (!more)
            ended?.TrySetResult();
        return !more || TrySchedule();
    }

    private void Answer(Exception? failure)
    {
        foreach (var operation in _taken)
        {
            if (failure is not null)
                operation.Fail(failure);
            else if (!operation.HasMore)
                operation.Complete();
            else if (!TryContinue(operation))
                operation.Fail(new ObjectDisposedException(nameof(GroupCommit<TBatch>)));
        }
    }

    /// <returns>False if memory ran out. The caller must then flush itself, because nobody else will.</returns>
    private bool TrySchedule()
    {
        try
        {
            _schedule(_flush);
            return true;
        }
        catch (OutOfMemoryException)
        {
            OutOfMemory.CountSwallowed();
            return false;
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

    /// <summary>On a full disk a write must not take down with it an operation that gives room back.</summary>
    private LogOperation<TBatch>? TryDequeue()
    {
        lock (_gate)
        {
            if (
                !_queue.TryPeek(out var operation)
                || (
                    _taken is [var first, ..]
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
    private Exception? TryAppendAndShow(TBatch batch, bool isDurable)
    {
        try
        {
            if (!isDurable && !batch.Records.IsEmpty)
                Append(
                    batch.Records,
                    mayUseReserve: _taken is [_, ..] && _taken.TrueForAll(each => each.GivesRoomBack)
                );
            if (batch.NeedsOwnFile)
                _log.MarkVital(batch.Records.Last);
            _show(batch);
            return null;
        }
        catch (Exception exception)
            when (exception is DiskFullException or WalBrokenException or ObjectDisposedException)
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
