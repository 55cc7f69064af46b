using System.Diagnostics;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// The hints that one node keeps for replicas on other nodes, in a log of its own. A hint is a state that a replica did
/// not take, with its original versions, so delivering it twice or late does no harm.
/// <para>
/// A hint is durable before it is acknowledged, and stays until its target took it. It is refused when a quota is used
/// up, and dropped when it is too old. A comparison then brings its state to the target, which counts for reads
/// meanwhile, because it has acknowledged nothing that it lacks. No write waits for free space.
/// </para>
/// </summary>
internal sealed class HintStore : IDisposable
{
    private const int CheckpointSliceBytes = 256 * 1024;
    private const byte HintsBlock = 1;
    private const byte LostBlock = 2; // only 0.7.0 and earlier wrote it, for HintRecordType.Lost
    private const byte ClosedBlock = 3;

    /// <summary>Most old hints that one step drops.</summary>
    private const int MaxReleased = 4096;

    /// <summary>The log of hints belongs to no range.</summary>
    private static readonly RangeId NoRange = new(-1);

    private readonly HintStoreOptions _options;
    private readonly HybridLogicalClock _clock;
    private readonly WriteAheadLog _log;
    private readonly GroupCommit<HintBatch> _commits;
    private readonly Lock _gate = new();
    private readonly HintState _state = new();
    private readonly MemoryAccount _account;
    private Lsn _applied;
    private bool _disposed;

    private HintStore(HintStoreOptions options, HybridLogicalClock clock, Action<Action> schedule, WriteAheadLog log)
    {
        _options = options;
        _account = new MemoryAccount(options.Memory, MemoryPart.Hints);
        _clock = clock;
        _log = log;
        _commits = new(log, options.GroupCommit, schedule, BeginBatch, Show);
    }

    /// <summary>Number of hints.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
                return _state.Count;
        }
    }

    /// <summary>The memory that the hints take, as the quota counts it.</summary>
    public long AllocatedBytes
    {
        get
        {
            lock (_gate)
                return _state.AllocatedBytes;
        }
    }

    /// <summary>Replicas for which there are hints.</summary>
    public IReadOnlyList<ReplicaDescriptor> Targets
    {
        get
        {
            lock (_gate)
                return [.. _state.Targets];
        }
    }

    /// <summary>Why the log failed for good; null while it is sound.</summary>
    public string? BrokenReason => _log.Status == WalStatus.Broken ? _log.StatusReason : null;

    /// <summary>Whether it failed only because memory ran out. Then it can be opened again.</summary>
    public bool IsOutOfMemory => _log.IsOutOfMemory;

    /// <summary>Opens a node's hint log and recovers it after a crash, or creates it.</summary>
    /// <param name="options">Where, and within which bounds.</param>
    /// <param name="clock">The node's clock; moved above every timestamp in the log.</param>
    /// <param name="schedule">Runs a flush, which blocks for the disk, on some thread that may wait.</param>
    /// <exception cref="WalCorruptionException">
    /// A file is damaged: the hints are lost, and a new log has to replace it.
    /// </exception>
    /// <exception cref="UnknownFormatException">A newer program has written to it. Nothing may replace it.</exception>
    /// <exception cref="DiskFullException">There is no room to create or mend it; nothing is lost.</exception>
    /// <exception cref="WalIOException">A file cannot be read or written.</exception>
    public static HintStore Open(
        HintStoreOptions options,
        IWalFileSystem files,
        HybridLogicalClock clock,
        Action<Action> schedule
    )
    {
        var log = WriteAheadLog.Open(options.Wal, files, options.Directory, NoRange, options.Incarnation);
        try
        {
            var store = new HintStore(options, clock, schedule, log);
            store.Recover();
            lock (store._gate)
                store.CountMemory();
            return store;
        }
        catch (Exception exception)
        {
            log.Dispose();
            if (exception is InvalidDataException unknown)
                throw new UnknownFormatException(options.Directory, unknown);
            throw;
        }
    }

    /// <summary>Stores a hint durably, unless a quota is used up.</summary>
    public Task<HintAnswer> StoreAsync(Hint hint)
    {
        return _commits.RunAsync<HintAnswer>(
            new(
                hint.Key.Length + hint.State.Length,
                batch => Keep(batch, hint),
                exception => new(HintOutcome.Unable, exception.Message)
            ),
            refusal => new(HintOutcome.Unable, refusal.Reason)
        );
    }

    /// <summary>
    /// Refuses hints of a partition below an epoch from now on, durably, and says how many there still are.
    /// </summary>
    public Task<CloseHintsAnswer> CloseAsync(CloseHintsRequest request)
    {
        var refused = new CloseHintsAnswer(IsClosed: false, 0);
        return _commits.RunAsync<CloseHintsAnswer>(
            new(0, batch => Close(batch, request), _ => refused) { GivesRoomBack = true },
            _ => refused
        );
    }

    /// <summary>The oldest hints for a replica, up to so many bytes; at least one when there is one.</summary>
    public IReadOnlyList<StoredHint> Peek(Guid target, int maxBytes)
    {
        lock (_gate)
        {
            List<StoredHint> taken = [];
            var bytes = 0L;
            foreach (var hint in _state.Of(target))
            {
                if (taken.Count > 0 && bytes + hint.Bytes > maxBytes)
                    break;
                taken.Add(hint);
                bytes += hint.Bytes;
            }

            return taken;
        }
    }

    /// <summary>Removes hints that their target took.</summary>
    /// <returns>Whether that is durable. If not they will be delivered again, which is harmless.</returns>
    public Task<bool> ReleaseAsync(IReadOnlyList<Lsn> hints) =>
        _commits.RunAsync<bool>(
            new(
                0,
                batch =>
                {
                    Release(batch, hints);
                    return true;
                },
                _ => false
            )
            {
                GivesRoomBack = true,
            },
            _ => false
        );

    /// <summary>Drops all hints that are too old, in steps between which new hints are stored.</summary>
    /// <returns>How many.</returns>
    public async Task<int> AgeAsync()
    {
        var dropped = 0;
        int step;
        do
        {
            step = await _commits.RunAsync<int>(new(0, Age, _ => 0) { GivesRoomBack = true }, _ => 0);
            dropped += step;
        } while (step == MaxReleased);
        if (dropped > 0)
            DropInstruments.Hints.Add(dropped);
        return dropped;
    }

    /// <summary>Whether enough was logged or delivered since the last checkpoint to write another.</summary>
    public bool ShouldCheckpoint()
    {
        lock (_gate)
            return _log.ShouldCheckpoint(_state.Bytes) || _log.ShouldShrink(_state.Bytes, _applied.Next);
    }

    /// <summary>Writes a checkpoint while work goes on, then truncates the log. Blocks; one at a time.</summary>
    public void Checkpoint(CancellationToken cancellationToken)
    {
        List<StoredHint> hints;
        List<KeyValuePair<RangeId, long>> closed;
        Lsn start;
        lock (_gate)
            (start, hints, closed) = (_applied, [.. _state.All], [.. _state.Closed]);
        using var checkpoint = _log.BeginCheckpoint(start, default);
        var block = new PayloadWriter();
        Write(HintsBlock, hints, hint =>
        {
            block.UInt64(hint.Lsn.Value);
            block.Sized(StoredHint.Encode(hint.Created, hint.Hint));
        });
        Write(ClosedBlock, closed, pair =>
        {
            block.Int64(pair.Key.Value);
            block.Int64(pair.Value);
        });
        checkpoint.Commit();
        _log.Trim(hints.Sum(hint => (long)hint.Bytes), start.Next, pace: null, cancellationToken);

        void Write<T>(byte kind, List<T> items, Action<T> write)
        {
            block.Clear();
            block.Byte(kind);
            foreach (var item in items)
            {
                cancellationToken.ThrowIfCancellationRequested();
                write(item);
                if (block.Length < CheckpointSliceBytes)
                    continue;
                checkpoint.WriteBlock(block.Written);
                block.Clear();
                block.Byte(kind);
            }

            checkpoint.WriteBlock(block.Written);
        }
    }

    /// <summary>Refuses waiting operations, waits for the flush under way, and closes the log.</summary>
    public async Task CloseAsync()
    {
        await _commits.Close();
        Dispose();
    }

    /// <summary>Closes the log and refuses waiting operations. No flush may be under way.</summary>
    public void Dispose()
    {
        if (_disposed)
            return;
        _disposed = true;
        _ = _commits.Close();
        lock (_gate)
            _account.Close();
        _log.Dispose();
    }

    /// <summary>Tells the guard the present size.</summary>
    private void CountMemory()
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        _account.Set(_state.AllocatedBytes);
    }

    private HintBatch BeginBatch()
    {
        lock (_gate)
            return new(_state, _applied, _clock.Now);
    }

    private void Show(HintBatch batch)
    {
        lock (_gate)
        {
            _log.NoteStateBytes(_state.Bytes);
            try
            {
                batch.Apply();
            }
            catch (OutOfMemoryException)
            {
                _log.BreakOutOfMemory(); // before the gate opens, so that no checkpoint takes a part of the batch
                throw;
            }

            CountMemory();
            if (!batch.Records.IsEmpty)
                _applied = batch.Records.Last;
        }
    }

    private HintAnswer Keep(HintBatch batch, Hint hint)
    {
        if (
            hint.Epoch
            < Math.Max(
                batch.State.Closed.GetValueOrDefault(hint.Partition),
                batch.Closing.GetValueOrDefault(hint.Partition)
            )
        )
            return new(HintOutcome.OldEpoch, $"hints of epoch {hint.Epoch} are closed");
        if (EventualFaults.DropHint)
            return new(HintOutcome.Stored, "");
        var bytes = StoredHint.AllocatedBytesOf(hint);
        if (
            batch.AllocatedBytesOf(hint.Target.Id) + bytes > _options.MaxTargetBytes
            || batch.AllocatedBytes + bytes > _options.MaxBytes
        )
            return new(
                HintOutcome.OverQuota,
                $"hints take at most {_options.MaxTargetBytes} bytes for one replica and {_options.MaxBytes} in all"
            );
        if (_options.Memory.Level == MemoryLevel.Exhausted)
            return new(HintOutcome.OverQuota, "the node's memory is full");
        batch.Keep(hint);
        return new(HintOutcome.Stored, "");
    }

    private static CloseHintsAnswer Close(HintBatch batch, CloseHintsRequest request)
    {
        if (batch.State.Closed.GetValueOrDefault(request.Partition) < request.Epoch)
        {
            var payload = new PayloadWriter();
            payload.Int64(request.Partition.Value);
            payload.Int64(request.Epoch);
            batch.Add(HintRecordType.Closed, payload.ToArray());
            batch.Closing[request.Partition] = Math.Max(
                batch.Closing.GetValueOrDefault(request.Partition),
                request.Epoch
            );
        }

        return new(
            IsClosed: true,
            batch
                .State.All.Select(stored => stored.Hint)
                .Concat(batch.Added)
                .Count(hint => hint.Partition == request.Partition && hint.Epoch < request.Epoch)
        );
    }

    private static void Release(HintBatch batch, IReadOnlyList<Lsn> hints)
    {
        List<Lsn> present = [.. hints.Where(lsn => batch.State.Find(lsn) is not null)];
        if (present.Count == 0)
            return;
        var payload = new PayloadWriter();
        payload.Varint((ulong)present.Count);
        foreach (var lsn in present)
            payload.UInt64(lsn.Value);
        batch.Add(HintRecordType.Release, payload.ToArray());
    }

    private int Age(HintBatch batch)
    {
        var oldest = _clock.Now().Add(-_options.MaxAge);
        List<Lsn> old = [.. batch.State.Before(oldest).Take(MaxReleased).Select(hint => hint.Lsn)];
        Release(batch, old);
        return old.Count;
    }

    private void Recover()
    {
        using (var checkpoint = _log.OpenNewestCheckpoint())
        {
            if (checkpoint is not null)
            {
                foreach (var block in checkpoint.ReadBlocks())
                    Load(block);
                _applied = checkpoint.Lsn;
            }
        }

        foreach (var record in _log.ReplayFrom(_applied.Next))
        {
            if (record.Flags != 0)
                throw new InvalidDataException($"record {record.Lsn} of the hint log has unknown flags {record.Flags}");
            _log.NoteStateBytes(_state.Bytes);
            _state.Apply(record.Type, record.Lsn, record.Payload);
            _applied = record.Lsn;
        }

        _clock.Restore(_log.LastTimestamp);
    }

    private void Load(ReadOnlyMemory<byte> block)
    {
        var reader = new PayloadReader(block, "block of a checkpoint of hints");
        var kind = reader.Byte();
        if (kind is not (HintsBlock or LostBlock or ClosedBlock))
            throw reader.Bad($"kind {kind} is not known");
        while (!reader.IsAtEnd)
        {
            switch (kind)
            {
                case HintsBlock:
                    _state.Add(StoredHint.Decode(new Lsn(reader.UInt64()), reader.Sized()));
                    break;
                case LostBlock:
                    _ = reader.Sized();
                    break;
                case ClosedBlock:
                    _state.Closed[new RangeId(reader.Int64())] = reader.Int64();
                    break;
            }
        }
    }
}
