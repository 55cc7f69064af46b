using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Jobs.Failover;

/// <summary>
/// The state of a range at a timestamp, with which its successor begins. A reader's newest snapshot lies below all of
/// its undecided intents. So every transaction that committed up to such a timestamp is complete in the reader, and the
/// cuts of several ranges at one timestamp have each transaction whole or not at all.
/// </summary>
/// <param name="Range">The range that is replaced.</param>
/// <param name="Applied">
/// The reader has applied the log up to here. A restart forgets that these records are committed.
/// </param>
/// <param name="UpTo">The cut keeps what is committed up to this timestamp.</param>
/// <param name="BeginsAt">The successor's timestamps lie above this one.</param>
internal sealed record RangeCut(RangeDescriptor Range, Lsn Applied, Timestamp UpTo, Timestamp BeginsAt)
{
    private const int BlockBytes = 256 * 1024;

    /// <summary>
    /// A recovery takes the whole log with its intents, because any record may have been acknowledged.
    /// </summary>
    private bool IsWhole => UpTo == Timestamp.Max;

    /// <summary>Returns the snapshots at which a reader can be cut; null if there are none.</summary>
    /// <param name="isImported">
    /// Whether a restore filled the range. It is then incomplete until it has a GC threshold.
    /// </param>
    public static ReaderSnapshots? Survey(ReplicaAcceptor reader, string node, bool isImported)
    {
        var replica = reader.Replica;
        lock (replica.Gate)
        {
            var newest = FailoverFaults.CutAboveIntent ? replica.AppliedTimestamp : reader.Applier.NewestSnapshot;
            if (
                newest.IsZero
                || reader.IsUnfilled
                || newest < replica.Store.GcThreshold
                || (isImported && replica.Store.GcThreshold.IsZero)
            )
                return null;
            var known = Timestamp.Later(reader.Applier.ClosedByLeader, replica.Log.LastTimestamp);
            return new(
                replica.Range,
                new(node, reader.Id),
                replica.AppliedLsn,
                replica.Store.GcThreshold,
                newest,
                known
            )
            {
                IsDamaged = replica.HasDamagedRun,
            };
        }
    }

    /// <summary>
    /// The same for a range that was split off the reader's. The reader has its keys up to the split, until it removes
    /// them.
    /// </summary>
    public static ReaderSnapshots? SurveyPart(
        ReplicaAcceptor reader,
        string node,
        bool isImported,
        RangeDescriptor part
    )
    {
        lock (reader.Replica.Gate)
        {
            return
                Survey(reader, node, isImported) is { } own
                && reader.Replica.FindHeldUntil(part.Start) is { } until
                && until >= own.Oldest
                ? own with
                {
                    Range = part.Id,
                    Newest = until < own.Newest ? until : own.Newest,
                }
                : null;
        }
    }

    /// <summary>
    /// Fills the successor's only voter from a reader that takes no more records. Durable when it returns. Blocks.
    /// </summary>
    /// <returns>False if that is impossible now; try again.</returns>
    /// <exception cref="InvalidOperationException">The reader no longer has the state at the timestamp.</exception>
    public bool TryFill(ReplicaAcceptor successor, ReplicaAcceptor reader, CancellationToken cancellationToken)
    {
        Load(reader);
        return TryFill(
            successor,
            Timestamp.Later(BeginsAt, IsWhole ? reader.Replica.Log.LastTimestamp : default),
            reader.Replica.NeedsRunsForCopy(),
            into => Copy(reader.Replica, into, cancellationToken)
        );
    }

    /// <summary>The same for a range of which nothing remains.</summary>
    internal bool TryFillEmpty(ReplicaAcceptor successor) =>
        TryFill(successor, BeginsAt, asRuns: false, into => Write(Cut(new TransactionState()), into));

    private static bool TryFill(ReplicaAcceptor successor, Timestamp above, bool asRuns, Action<BlockWriter> write)
    {
        successor.Replica.Clock.Restore(above);
        return successor.TryFill(Lsn.Zero.Next, Epoch.Zero.Next, above, successor.Configuration, asRuns, (into, _) =>
        {
            write(into);
            return true;
        });
    }

    /// <summary>Brings all that the successor gets into the reader's memory. Blocks.</summary>
    internal void Load(ReplicaAcceptor reader)
    {
        reader.Load();
        if (!IsWhole && reader.Replica.Log.LastLsn < Applied)
            throw new InvalidOperationException($"the reader of range {Range.Id} has lost its log");
        reader.CommitAndApply(IsWhole ? reader.Replica.Log.LastLsn : Applied);
    }

    /// <summary>Writes the blocks of the successor's first checkpoint.</summary>
    internal void Copy(RangeReplica reader, BlockWriter into, CancellationToken cancellationToken)
    {
        TransactionStateCapture transactions;
        lock (reader.Gate)
            transactions = Cut(reader.Transactions);

        var unlogged = new UnloggedVersions(reader);
        foreach (var (rows, threshold) in VersionPages.Read(reader, Range, Timestamp.Zero, UpTo))
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (IsWhole) // the recovery of the catalog has added its own rows at BeginsAt
                rows.RemoveAll(row => unlogged.Contains(row) && row.Version.Timestamp != BeginsAt);
            into(CheckpointBlockWriter.Encode(rows, threshold));
        }

        Write(transactions, into);
    }

    private static void Write(TransactionStateCapture transactions, BlockWriter into)
    {
        foreach (var transactionBlock in transactions.Blocks(BlockBytes))
            into(transactionBlock);
    }

    /// <summary>
    /// Later commits become aborts, so that the memory of commits stays as full as it was, and still tells whether it
    /// may have forgotten one. Transactions that began before the successor are refused, because they may have read
    /// what is lost.
    /// </summary>
    private TransactionStateCapture Cut(TransactionState state)
    {
        if (!IsWhole && state.Prepared.Oldest <= UpTo && !FailoverFaults.CutAboveIntent)
            throw new InvalidOperationException(
                $"the reader of range {Range.Id} has an undecided transaction from before {UpTo}"
            );
        var writes = state.Writes.Capture();
        return new(
            prepared: IsWhole ? [.. state.Prepared.ByAge] : [],
            [.. state.Decisions.Capture().Where(decision => decision.Commit <= UpTo)],
            [
                .. state
                    .Commits.Capture()
                    .Select(commit => commit.Commit <= UpTo ? commit : commit with { Commit = Timestamp.Zero })
                    .Select(KeepLonger),
            ],
            [.. state.EarlierResults.Capture().Where(result => result.Version <= UpTo)],
            state.Idempotency.Capture().Where(result => result.Version <= UpTo),
            [.. state.Unsettled.ByAge.Where(commit => commit.Commit <= UpTo)],
            forgottenUpTo: BeginsAt,
            isClosed: false,
            writes with
            {
                Writes = writes.Writes.Where(write => write.Version <= UpTo),
            }
        );
    }

    /// <summary>Another recovered range may have lost the end of a settled commit, and will ask for it again.</summary>
    private OutcomeMemory.Entry KeepLonger(OutcomeMemory.Entry commit) =>
        IsWhole
            ? commit with
            {
                Until = Timestamp.Later(commit.Until, BeginsAt.Add(TransactionLimits.RetryWindow)),
            }
            : commit;
}
