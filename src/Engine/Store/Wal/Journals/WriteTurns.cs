using System.Runtime.InteropServices;
using GrainDb.Engine.Time;

namespace GrainDb.Engine.Wal.Journals;

/// <summary>
/// A node writes in turns. A turn takes every replica that has a batch, and makes all batches durable with one flush of
/// the <see cref="Journal"/>. One turn runs at a time. To a replica it is an ordinary append, because nobody sees the
/// replica between the staging and the flush. A batch that cannot be staged is written alone on another thread, so a
/// turn waits for no file but the journal. Thread-safe.
/// </summary>
internal sealed class WriteTurns
{
    private readonly Action<Action> _schedule;
    private readonly JournalFrame _frame;
    private readonly SharedWork _next;
    private readonly SharedWork _endLap;
    private readonly Lock _gate = new();
    private List<Seat>? _waiting;
    private bool _isRunning;
    private int _isEndingLap;

    /// <param name="journal">The node's journal.</param>
    /// <param name="schedule">Runs work that may wait for the disk.</param>
    /// <param name="giveWay">See <see cref="IScheduler.GiveWay"/>.</param>
    public WriteTurns(Journal journal, Action<Action> schedule, Action? giveWay = null)
    {
        (Journal, _schedule, _frame) = (journal, schedule, new(journal.Sizes));
        (_next, _endLap) = (new(schedule, RunNext, giveWay), new(schedule, EndLap));
    }

    private enum Step
    {
        Begin,
        Stage,
        Settle,
        Finish,

        /// <summary>Goes to another thread, to be written alone.</summary>
        Leave,
        WriteAlone,
        None,
    }

    public Journal Journal { get; }

    /// <summary>Whether a batch of this size has a chance in a turn.</summary>
    public bool Takes(int recordBytes) => Journal.IsOpen && recordBytes <= Journal.Sizes.BatchBytes;

    /// <summary>Adds a batch to the next turn. Never blocks.</summary>
    public void Join(ITurnTaker taker)
    {
        lock (_gate)
        {
            (_waiting ??= []).Add(new(taker));
            if (_isRunning)
                return;
        }

        _next.Request();
    }

    /// <summary>
    /// The same, but if nobody else writes, the turn runs on the caller's thread, which saves a lone write a hop.
    /// </summary>
    public void JoinOrRun(ITurnTaker taker)
    {
        Span<Seat> alone = [new(taker)];
        bool isIdle;
        lock (_gate)
            _isRunning |= isIdle = !_isRunning && _waiting is null;
        if (isIdle)
            Run(alone);
        else
            Join(taker);
    }

    /// <summary>Starts a turn that could not be scheduled, because memory ran out.</summary>
    public void Wake()
    {
        if (Volatile.Read(ref _waiting) is not null)
            _next.Request();
    }

    private void RunNext()
    {
        List<Seat> seats;
        lock (_gate)
        {
            if (_isRunning || _waiting is null)
                return;
            (seats, _waiting, _isRunning) = (_waiting, null, true);
        }

        Run(CollectionsMarshal.AsSpan(seats));
    }

    private void Run(Span<Seat> seats)
    {
        using (SharedWork.Gather())
            Advance(seats, Step.Begin);
        Advance(seats, Step.Stage);
        if (_frame.Logs.Count > 0)
        {
            Advance(seats, Step.Leave);
            Journal.Write(_frame);
            Advance(seats, Step.Settle);
            _frame.Clear();
        }

        lock (_gate)
            _isRunning = false;

        if (seats is [{ Next: Step.Leave }])
            seats[0].Next = Step.WriteAlone; // nobody else needs this thread
        Advance(seats, Step.Leave);
        EndLapIfFull();
        using (SharedWork.Gather())
        {
            Advance(seats, Step.Finish);
            Wake();
        }

        Advance(seats, Step.WriteAlone);
    }

    /// <summary>A batch that fails must not leave the others with their locks, or without an answer.</summary>
#pragma warning disable CA1517 // The analyzer misses that the loop writes through its reference.
    private void Advance(Span<Seat> seats, Step step)
#pragma warning restore CA1517
    {
        foreach (ref var seat in seats)
        {
            try
            {
                if (seat.Next == step)
                    seat.Next = Take(step, seat.Taker);
            }
            catch (Exception) when (step is not (Step.Finish or Step.WriteAlone))
            {
                seat.Next = Step.WriteAlone; // which meets the cause again, and reports it
            }
            catch (OutOfMemoryException)
            {
                OutOfMemory.CountSwallowed();
            }
        }
    }

    private Step Take(Step step, ITurnTaker taker)
    {
        switch (step)
        {
            case Step.Begin:
                taker.Begin();
                return Step.Stage;
            case Step.Stage:
                return taker.TryStage(_frame) ? Step.Settle : Step.Leave;
            case Step.Settle:
                return taker.Settle(_frame) ? Step.Finish : Step.Leave;
            case Step.Finish:
                taker.Finish();
                return Step.None;
            case Step.Leave:
                WriteElsewhere(taker);
                return Step.None;
            default:
                taker.WriteAlone();
                return Step.None;
        }
    }

    private void WriteElsewhere(ITurnTaker taker) =>
        _schedule(() => Advance([new(taker, Step.WriteAlone)], Step.WriteAlone));

    private void EndLapIfFull()
    {
        // One attempt for each lap. After a failure the node's upkeep tries again, and reports it.
        if (!Journal.HasPreviousLap)
            Volatile.Write(ref _isEndingLap, 0);
        else if (Interlocked.Exchange(ref _isEndingLap, 1) == 0)
            _endLap.Request();
    }

    private void EndLap()
    {
        try
        {
            Journal.EndPreviousLap();
            Volatile.Write(ref _isEndingLap, 0);
        }
        catch (Exception exception) when (exception is IOException or WalBrokenException or OutOfMemoryException)
        {
            // The lap stays, and so do its records.
        }
    }

    private record struct Seat(ITurnTaker Taker, Step Next = Step.Begin);
}
