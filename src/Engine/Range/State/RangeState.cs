using System.Buffers;
using System.Runtime.CompilerServices;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.State;

/// <summary>
/// The state that the applied records of a range produce: versions, and data about transactions. It depends only on the
/// log. Versions from a fuzzy checkpoint may be newer; applying their records again has no effect. The owner
/// synchronizes.
/// </summary>
internal sealed class RangeState(RangeCapacity capacity)
{
    /// <summary>The versions of all keys.</summary>
    public VersionStore Store { get; } = new(new(capacity.MinDeadKeys, capacity.EmptyIntervals));

    /// <summary>Intents, decisions and results.</summary>
    public TransactionState Transactions { get; } = new(capacity);

    /// <summary>Where the range ends since it was last split; null if it never was.</summary>
    public RangeBound? Bound { get; private set; }

    /// <summary>Null unless the range has given its interval up.</summary>
    public RangeSeal? Seal { get; private set; }

    /// <summary>Splits whose new range may still need this state, in the order of the log.</summary>
    public Queue<RangeSplit> Splits { get; } = new();

    /// <summary>What was given up and is not erased yet, in the order of the log.</summary>
    public Queue<GivenUpKeys> GivenUp { get; } = new();

    public Erasure Erasure { get; } = new();

    /// <summary>
    /// The last record whose effect depends on the threshold, so that a replay must find the same one.
    /// </summary>
    public Lsn LastThresholdUse { get; private set; }

    /// <summary>Whether a change may have ended half way. Then no checkpoint may be made of this state.</summary>
    public bool IsTorn
    {
        get => Store.Table.IsTorn;
        set => Store.Table.IsTorn = value;
    }

    /// <summary>About the memory that it takes.</summary>
    public long AllocatedBytes => Store.AllocatedBytes + Store.Table.RecentBytes + Transactions.AllocatedBytes;

    /// <summary>Applies a record.</summary>
    /// <returns>Whether the record changed the content of a checkpoint.</returns>
    /// <exception cref="InvalidDataException">The record is invalid.</exception>
    public bool Apply(in WalRecord record)
    {
        if (record.Flags != 0)
            throw new InvalidDataException(
                $"record {record.Lsn} has the unknown flags {record.Flags}; "
                    + "a newer version of the program may have written it"
            );
        switch (record.Type)
        {
            case RangeRecordType.LeaderStart or RangeRecordType.Configuration:
                return false;
            case RangeRecordType.Write:
                Write(RangeWriteCodec.Decode(record.Payload), record.Timestamp);
                return true;
            case RangeRecordType.WriteWithId:
                var payload = new PayloadReader(record.Payload, "write record");
                Transactions.Writes.Apply(LoggedWrite.ReadHead(payload, record.Timestamp), record.Timestamp);
                Write(RangeWriteCodec.Decode(payload), record.Timestamp);
                return true;
            case RangeRecordType.GcThreshold:
                RaiseThreshold(ThresholdRecord.Decode(record.Payload.Span), record.Timestamp);
                return true;
            case RangeRecordType.Prepare or RangeRecordType.Resolve or RangeRecordType.Commit:
                Transactions.Apply(record.Type, record.Timestamp, record.Payload, Store.Table);
                return true;
            case RangeRecordType.Split:
                var head = SplitCodec.Decode(record.Payload);
                Splits.Enqueue(
                    new RangeSplit(record, head, Store.GcThreshold, Transactions.SplitOff(head.Key))
                    {
                        BoundBefore = Bound,
                    }
                );
                (Bound, LastThresholdUse) = (new RangeBound(head.Generation, head.Key), record.Lsn);
                return true;
            case RangeRecordType.Seal:
                Seal = RangeSeal.OfRecord(record.Timestamp, record.Payload);
                return true;
            case RangeRecordType.Import:
                Import(new PayloadReader(record.Payload, "import record"));
                LastThresholdUse = record.Lsn;
                return true;
            case RangeRecordType.RunFile:
                Store.Add(RunImage.Decode(record.Payload));
                LastThresholdUse = record.Lsn; // a late file must find the tombstones that hide its versions
                return true;
            case RangeRecordType.GiveUp:
                GivenUp.Enqueue(new(record.Timestamp, GiveUpCodec.Decode(record.Payload)));
                LastThresholdUse = record.Lsn;
                return true;
            default:
                throw new InvalidDataException(
                    $"record {record.Lsn} has the unknown type {record.Type}; "
                        + "a newer version of the program may have written it"
                );
        }
    }

    /// <summary>Applies the record of a threshold that was logged at a timestamp.</summary>
    public void RaiseThreshold(ThresholdRecord record, Timestamp at)
    {
        var before = Store.GcThreshold.IsZero ? Store.Oldest : Store.GcThreshold;
        Store.Table.SetGcThreshold(record.Threshold);
        Erasure.NoteThreshold(before, Store.GcThreshold, record.Erases);
        Transactions.Expire(at);
    }

    [MethodImpl(Compiled.AtOnce)]
    private void Write(IEnumerable<RangeWriteCodec.Entry> writes, Timestamp commit)
    {
        foreach (var write in writes)
            Store.Table.Apply(write.Key.Span, commit, write.IsTombstone, write.ExpiresAt, write.Stored.Span);
    }

    /// <summary>
    /// A threshold ends the import. A repeated record after it is ignored, because its effect would depend on how far
    /// this replica has collected.
    /// </summary>
    private void Import(PayloadReader payload)
    {
        if (!Store.GcThreshold.IsZero)
            return;
        var threshold = payload.Timestamp();
        foreach (var (key, version) in VersionBlock.Decode(payload.Rest))
            Store.Table.Apply(key.Span, version.Timestamp, version.IsTombstone, version.ExpiresAt, version.Value.Span);
        Store.Table.SetGcThreshold(threshold);
    }

    /// <summary>Begins a checkpoint of the present state. <see cref="EndCheckpoint"/> must always follow.</summary>
    public RangeStateCheckpoint BeginCheckpoint()
    {
        var transactions = Transactions.Capture(); // first: if memory runs out, nobody ends the store's checkpoint
        return new(Store.HasLayers ? null : Store.Table.BeginCheckpoint(), transactions, Bound, Seal);
    }

    /// <summary>
    /// Begins to copy the state of a range that was split off. <see cref="EndCheckpoint"/> must always follow.
    /// </summary>
    public RangeStateCheckpoint BeginCopy(RangeSplit split) =>
        new(
            Store.HasLayers ? null : Store.Table.BeginCopy(split.Head.Key.Span, split.GcThreshold),
            split.Transactions,
            Bound: null,
            Seal: null
        );

    /// <summary>Ends a checkpoint, whether it is complete or not.</summary>
    public void EndCheckpoint(RangeStateCheckpoint checkpoint)
    {
        if (checkpoint.Versions is { } versions)
            Store.Table.EndCheckpoint(versions);
    }

    /// <summary>
    /// Writes the blocks of a checkpoint: first the versions in slices, between which other work continues, and then
    /// the data about transactions as it was at the beginning. Blocks.
    /// </summary>
    /// <param name="checkpoint">The checkpoint that was begun.</param>
    /// <param name="into">Receives the blocks.</param>
    /// <param name="maxBlockBytes">A block ends after this many bytes.</param>
    /// <param name="gate">Guards the versions.</param>
    /// <param name="cancellationToken">Checked between blocks.</param>
    public void WriteBlocks(
        RangeStateCheckpoint checkpoint,
        BlockWriter into,
        int maxBlockBytes,
        Lock gate,
        CancellationToken cancellationToken
    )
    {
        var block = new ArrayBufferWriter<byte>();
        while (checkpoint.Versions is { IsComplete: false })
        {
            cancellationToken.ThrowIfCancellationRequested();
            block.ResetWrittenCount();
            lock (gate)
            {
#pragma warning disable MA0012 // callers must treat it like the failed allocation that tore the state
                if (IsTorn)
                    throw OutOfMemory.NewException();
#pragma warning restore MA0012
                Store.Table.WriteSlice(checkpoint.Versions, block, maxBlockBytes);
            }

            into(block.WrittenSpan);
        }
        foreach (var transactionBlock in checkpoint.Transactions.Blocks(maxBlockBytes))
        {
            cancellationToken.ThrowIfCancellationRequested();
            into(transactionBlock);
        }

        if (checkpoint.Bound is { } bound)
            into(bound.Encode());
        if (checkpoint.Seal is { } seal)
            into(seal.ToBlock());
    }

    /// <summary>Reads the state from a checkpoint; empty without one.</summary>
    /// <exception cref="WalCorruptionException">The checkpoint is damaged.</exception>
    /// <exception cref="InvalidDataException">The checkpoint has an unknown content.</exception>
    public static RangeState Read(CheckpointReader? checkpoint, RangeCapacity capacity, RunDirectory? runs)
    {
        var state = new RangeState(capacity);
        foreach (var block in checkpoint?.ReadBlocks() ?? [])
            state.Load(block.Span, runs);
        return state;
    }

    /// <summary>The same for a checkpoint whose versions do not fit into memory. They become a run.</summary>
    public static RangeState ReadIntoRuns(CheckpointReader checkpoint, RangeCapacity capacity, RunDirectory runs)
    {
        var state = new RangeState(capacity);
        using var sink = new RunSink(runs, block => state.Load(block, runs));
        foreach (var block in checkpoint.ReadBlocks())
            sink.Write(block.Span);
        sink.Finish();
        state.Store.Stack?.SavedReplacements = -1; // the run replaces the checkpoint's versions
        return state;
    }

    private void Load(ReadOnlySpan<byte> block, RunDirectory? runs)
    {
        if (RangeBound.IsBlock(block))
            Bound = RangeBound.Decode(block);
        else if (RangeSeal.IsBlock(block))
            Seal = RangeSeal.OfBlock(block);
        else if (TransactionStateCapture.IsBlock(block))
            TransactionStateCapture.Load(block, Transactions);
        else if (RunManifest.IsBlock(block) && runs is not null)
            Store.Load(runs, RunManifest.Decode(block.ToArray()));
        else
            Store.Table.LoadBlock(block);
    }
}

/// <summary>An unfinished checkpoint of a <see cref="RangeState"/>.</summary>
/// <param name="Versions">The position in the versions; null if runs have them.</param>
/// <param name="Transactions">The data about transactions when the checkpoint began.</param>
/// <param name="Bound">Where the range ended then; null if it was never split.</param>
/// <param name="Seal">Null unless it was sealed then.</param>
internal readonly record struct RangeStateCheckpoint(
    MvccCheckpointCursor? Versions,
    TransactionStateCapture Transactions,
    RangeBound? Bound,
    RangeSeal? Seal
);

/// <summary>Takes a block of a checkpoint.</summary>
internal delegate void BlockWriter(ReadOnlySpan<byte> block);
