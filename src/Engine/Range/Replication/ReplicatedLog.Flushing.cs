using System.Diagnostics;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>Sends a batch, followers first, and makes it durable here: in a turn of the node, or alone.</summary>
internal sealed partial class ReplicatedLog : ITurnTaker
{
    // Of the one batch that is on its way to the own disk.
    private FlushStep _step;

    private enum FlushStep
    {
        Forming,
        Closed,
        Sent,
    }

    public void Begin()
    {
        try
        {
            if (TryClose() && _acceptor.Replica.Log.TryEnsureRoom(_flushing.RecordBytes))
                Send(_flushing);
        }
        catch (Exception exception)
        {
            _step = FlushStep.Forming; // so nothing more is done for it
            End(exception);
        }
    }

    public bool TryStage(JournalFrame frame) =>
        _step == FlushStep.Sent
        && !LogWindow.HasConfiguration(_flushing.Bytes)
        && _acceptor.TryStageOwn(_flushing, Epoch, Candidate, frame);

    public bool Settle(JournalFrame frame) => _acceptor.SettleOwn(frame);

    public void Finish()
    {
        try
        {
            bool start;
            lock (_gate)
            {
                Debug.Assert(_flushing.Last == _sealed, "a batch is sent before it counts as durable here");
                (_localDurable, _atDiskSince) = (_flushing.Last, null);
                if (IsFar)
                    AddToPipeline();
                start = TryStart();
            }

            if (start)
                StartFlush();
            Progress();
        }
        catch (OutOfMemoryException)
        {
            _acceptor.Replica.DropState(); // as in Guarded
        }
    }

    public void WriteAlone()
    {
        if (_step == FlushStep.Forming && !TryClose())
            return;
        try
        {
            if (_step == FlushStep.Closed)
            {
                // Before any other replica has it: so a record that the own disk cannot take is refused, and its
                // outcome is certain.
                _acceptor.EnsureRoom(_flushing, _flushingMayUseReserve);
                Send(_flushing);
            }

            if (!_acceptor.TryAppendOwn(_flushing, Epoch, Candidate, ConfigurationsOf(_flushing)))
            {
                End(new DeposedException($"the replica follows epoch {_acceptor.Replica.Promise.PromisedEpoch}"));
                return;
            }
        }
        catch (DiskFullException exception) when (_step == FlushStep.Closed)
        {
            Guarded(() => RefuseAll(exception));
            return;
        }
        catch (Exception exception)
        {
            End(exception);
            return;
        }

        Finish();
    }

    /// <summary>The wait for a turn counts as time at the disk, because the turn before may stall.</summary>
    private void MarkBusy()
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        Debug.Assert(!_busy && _ended is null, "one batch at a time goes to the own disk");
        (_busy, _resting, _step, _atDiskSince) = (true, false, FlushStep.Forming, _time.GetTimestamp());
    }

    private void StartFlush()
    {
        if (_acceptor.Replica.Log.Turns is { } turns && turns.Takes(_forming.RecordBytes))
            turns.Join(this);
        else
            _schedule(_flush);
    }

    /// <summary>Later records form the next batch. Returns false if leadership is over.</summary>
    private bool TryClose()
    {
        lock (_gate)
        {
            if (_ended is not null)
                return false;
            Debug.Assert(_busy && _flushing.IsEmpty, "the batch before is committed, refused or in the pipeline");
            (_flushing, _forming, _step) = (_forming, _flushing, FlushStep.Closed);
            _rest.Left();
            (_flushingSince, _flushingMayUseReserve) = (_formingSince, _formingMayUseReserve);
            _sentAt = _time.GetTimestamp();
            return true;
        }
    }

    /// <summary>Lets followers have the batch.</summary>
    private void Send(WalBatch batch)
    {
        lock (_gate)
        {
            Debug.Assert(batch.First == _sealed.Next, "records are sent without a gap, and no LSN is sent twice");
            _window.Add(new RecentBatches.Batch(batch.First, batch.Last, batch.Bytes.ToArray()));
            (_sealed, _step) = (batch.Last, FlushStep.Sent);
            MeasureRoundTrip();
            TrimWindow();
        }

        Pump();
    }

    private (Lsn, RangeConfiguration)[] ConfigurationsOf(WalBatch batch)
    {
        lock (_gate)
            return _ownConfigurations[^1].Lsn < batch.First
                ? []
                : [.. _ownConfigurations.Where(own => own.Lsn >= batch.First && own.Lsn <= batch.Last)];
    }

    /// <summary>
    /// The disk is full, and no pending record was sent. The owner takes back what it derived from them, and service
    /// goes on.
    /// </summary>
    private void RefuseAll(DiskFullException exception)
    {
        Lsn first;
        lock (_gate)
        {
            _atDiskSince = null;
            if (_pipeline.Count > 0)
            {
                _refusal = () => RefuseAll(exception);
                return;
            }
            first = _flushing.First;
            Debug.Assert(first > _sealed, "a record that was sent is never refused");
            _refusing = true;
            _flushing.Clear();
            _forming.Clear();
        }

        _observer.OnFailed(exception, first, first);
        lock (_gate)
        {
            _next = first;
            TakeBackConfigurations(first);
            _refusing = _busy = false;
        }
    }
}
