using System.Buffers;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// The proposals of a leader that are not applied yet, in the order of the log, with the answers that wait for them.
/// <para>
/// A proposal ends in one of two ways. Either its record is committed, and <see cref="TryApplyNext"/> applies it. Or
/// the log gives it up, and <see cref="TakeAll"/> removes it together with all later ones. The caller then completes
/// it, after leaving the gate. After a crash the log decides which proposals exist.
/// </para>
/// All members require the replica's gate. So evaluating a request, drawing its timestamp and proposing its record are
/// one atomic step.
/// </summary>
/// <remarks>
/// A leader does not end its epoch to cut off a record that full followers refuse. The next leader's first record must
/// follow all earlier ones, so the range could lose its gets too. And among five voters one follower may have the
/// record, which the next candidate would copy.
/// </remarks>
internal sealed class ProposalQueue(Leadership leadership)
{
    /// <summary>A larger buffer is not kept: thousands of ranges may have had a large value once.</summary>
    private const int KeptPayloadBytes = 32 << 10;

    /// <summary>
    /// A larger record counts at the memory guard at once. Otherwise many would pass before the first is applied.
    /// </summary>
    private const int UncountedPayloadBytes = 1 << 10;

    private readonly RangeReplica _replica = leadership.Replica;

    // In LSN order. A waiting answer comes after the record for which it waits. So if there are any records, the first
    // proposal has one.
    private readonly Queue<Proposal> _pending = new();

    // The number of pending proposals with a record of their own.
    private int _records;

    // The number of pending records of repetitions. Only while there are any does a first attempt search the proposals
    // for its id.
    private int _repetitions;

    // The newest record, for which a new answer must wait.
    private Lsn _lastLsn;
    private Timestamp _lastTimestamp;

    // The number of pending records whose keys are unknown here, such as imports.
    private int _opaque;

    // Applied intents whose decision is pending.
    private readonly Dictionary<TransactionId, PreparedTransaction> _freed = [];

    // The payload of the record that is about to be proposed.
    private ArrayBufferWriter<byte> _payload = new();

    /// <summary>The answer of a proposal without a result.</summary>
    public static WriteResult Done { get; } = new();

    /// <summary>The effect of the pending writes on their keys.</summary>
    public ProposalOverlay Overlay { get; } = new();

    /// <summary>
    /// The effect of the pending records on transactions. The proposer of such a record must add it here.
    /// </summary>
    public TransactionsAhead Ahead { get; } = new();

    /// <summary>
    /// Whether a full disk has refused a threshold. It may use the reserve only in a batch of its own, so the next one
    /// must not meet writes there.
    /// </summary>
    public bool WaitsForThreshold { get; set; }

    /// <summary>The highest GC threshold that this leader has proposed; zero for none.</summary>
    public Timestamp ProposedThreshold { get; private set; }

    /// <summary>Whether any record is pending.</summary>
    public bool HasRecords
    {
        get
        {
            Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
            return _records > 0;
        }
    }

    /// <summary>The timestamp of the oldest pending record; null if there is none. All others are above it.</summary>
    public Timestamp? OldestRecord
    {
        get
        {
            Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
            return _records > 0 ? _pending.Peek().Timestamp : null;
        }
    }

    /// <summary>
    /// Why the pending records may stay pending for hours; null if nothing says so. Nothing may begin to wait for them
    /// then, because it would stay in this leader's memory after its caller has left.
    /// </summary>
    public string? StuckReason => HasRecords ? leadership.Log?.Room.FullQuorumReason : null;

    /// <summary>Whether a pending record may give a key a new intent, or a version that is not final.</summary>
    public bool MayChange(ReadOnlyMemory<byte> key)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        return _opaque > 0
            || (Ahead.Prepared.WriterOf(key) is not null && !TransactionFaults.ReadPastPrepare)
            || (Overlay.TryGet(key, out var entry) && !entry.IsDecided);
    }

    /// <summary>
    /// Frees the keys of an applied prepare whose decision has just been proposed. Whatever builds on that follows it
    /// in the log, and is taken back with it.
    /// </summary>
    /// <param name="commit">Zero for an abort. The clock must be above it.</param>
    public void Free(PreparedTransaction transaction, Timestamp commit)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        foreach (var write in commit.IsZero || TransactionFaults.FreeWithoutOverlay ? [] : transaction.Writes)
            Overlay.Decide(write, commit);
        _freed[transaction.Id] = transaction;
    }

    /// <summary>Whether the intents and locks of a transaction no longer stand in the way of writes.</summary>
    public bool IsFreed(TransactionId transaction)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        return _freed.ContainsKey(transaction);
    }

    /// <summary>Adds a record to the next batch.</summary>
    /// <param name="type">The type (<see cref="RangeRecordType"/>).</param>
    /// <param name="timestamp">The timestamp. It must have been drawn since the gate was taken.</param>
    /// <param name="payload">The payload. It must not change any more.</param>
    /// <param name="writes">
    /// The record's writes, which later requests must see; null for a record without plain writes.
    /// </param>
    /// <param name="result">The answer once the record is committed.</param>
    /// <param name="configuration">The configuration in the record; null for none.</param>
    /// <param name="transactional">The transaction record, if it is one.</param>
    /// <param name="logged">The head of the record, if it has a write's id.</param>
    /// <param name="mayUseReserve">
    /// Whether the record gives space back, or finishes a step that has no way back. It may use the reserve of a full
    /// disk, and is sent to full followers if enough of them have such a reserve left.
    /// </param>
    /// <param name="mayLinger">Whether nobody waits for the record, so that it can wait for another one.</param>
    /// <returns>Null if the log refuses the record; see <see cref="RefusalReason"/>.</returns>
    public Proposal? Propose(
        byte type,
        Timestamp timestamp,
        ReadOnlyMemory<byte> payload,
        CommitWrites? writes,
        WriteResult result,
        RangeConfiguration? configuration = null,
        TransactionalRecord? transactional = null,
        LoggedWrite logged = default,
        bool mayUseReserve = false,
        bool mayLinger = false
    )
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        mayUseReserve &= !MergingFaults.KeepReserve;
        if (
            type is not (RangeRecordType.GcThreshold or RangeRecordType.Configuration or RangeRecordType.LeaderStart)
            && (
                (
                    leadership.Log!.Room.FullQuorumReason is not null
                    && !(mayUseReserve && leadership.Log.Room.HasReserveFor(payload.Length))
                ) || (WaitsForThreshold && leadership.FullReason is not null)
            )
        )
            return null;
        try
        {
            var isTaken = leadership.Log!.TryEnqueue(
                type,
                timestamp,
                payload.Span,
                configuration,
                out var lsn,
                mayUseReserve,
                mayLinger
            );
            if (_payload.Capacity > KeptPayloadBytes)
                _payload = new();
            if (!isTaken)
                return null;
            Debug.Assert(timestamp > _lastTimestamp, "timestamps grow with the LSN");
            var proposal = new Proposal(lsn, timestamp, writes, result)
            {
                HasRecord = true,
                Type = type,
                Payload = payload,
                Transactional = transactional,
                Logged = logged,
                CountedBytes = payload.Length > UncountedPayloadBytes ? payload.Length : 0,
            };
            if (proposal.CountedBytes > 0)
            {
                _replica.ProposedBytes += proposal.CountedBytes;
                _replica.CountMemory();
            }

            _pending.Enqueue(proposal);
            _records++;
            _opaque += IsOpaque(proposal) ? 1 : 0;
            _repetitions += logged.IsRepetition ? 1 : 0;
            _lastLsn = lsn;
            _lastTimestamp = timestamp;
            if (type == RangeRecordType.GcThreshold)
                ProposedThreshold = Timestamp.Later(ProposedThreshold, ThresholdRecord.Decode(payload.Span).Threshold);
            if (writes is { } proposed)
                Overlay.Propose(proposed, timestamp);
            return proposal;
        }
        catch (OutOfMemoryException)
        {
            _replica.DropState(); // the log may have a record that later requests would not see
            throw;
        }
    }

    /// <summary>Returns an empty buffer for the next payload. It is reused for the following one.</summary>
    public ArrayBufferWriter<byte> NewPayload()
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        _payload.ResetWrittenCount();
        return _payload;
    }

    /// <summary>Returns what was written into <see cref="NewPayload"/>, for a proposal to keep.</summary>
    public ReadOnlyMemory<byte> TakePayload()
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        if (_payload.Capacity <= KeptPayloadBytes)
            return _payload.WrittenSpan.ToArray();
        var large = _payload.WrittenMemory;
        _payload = new();
        return large;
    }

    /// <summary>
    /// Returns why the log refused a record. It also refuses new records while it removes those that a full disk has
    /// refused.
    /// </summary>
    public Failure RefusalReason()
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        return leadership.Refusal
            ?? (
                leadership.NoRoomReason is { } full
                    ? leadership.FullDisk(full)
                    : RangeFailures.TryAgain(
                        ErrorCode.Overloaded,
                        $"the write queue of range {leadership.Range} is full"
                    )
            );
    }

    /// <summary>Adds an answer to a request that repeats a pending one.</summary>
    public Task<WriteResult> Repeat(Proposal original, WriteResult result)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        if (StuckReason is { } stuck)
            return Task.FromResult(WriteResult.Failed(leadership.Undecided(stuck)));
        var repeated = new Proposal(original.Lsn, original.Timestamp, writes: null, result) { SharesRecord = true };
        _pending.Enqueue(repeated);
        leadership.Log!.Hurry();
        return repeated.Task;
    }

    /// <summary>Lets a request begin anew once a pending record is committed or given up.</summary>
    public Attempted<T> After<T>(Proposal pending, Func<Failure, T> failed) =>
        StuckReason is { } stuck
            ? new(new(failed(leadership.Undecided(stuck))), Blocked: null)
            : Attempted<T>.After(pending.Task);

    /// <summary>Returns the pending record of another attempt of a write; null if there is none.</summary>
    public Proposal? FindAttempt(WriteId id, bool isRepetition)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        if (!isRepetition && _repetitions == 0)
            return null;
        foreach (var proposal in _pending)
        {
            if (proposal.Logged.Id == id)
                return proposal;
        }

        return null;
    }

    /// <summary>Completes when everything proposed so far is committed or given up.</summary>
    public Task WhenCommitted() => HasRecords ? WaitFor(Done) : Task.CompletedTask;

    /// <summary>
    /// Returns an answer without a record of its own. If it depends on a proposal, it waits for that commit; otherwise
    /// it could describe something that never happened. An answer based on committed data only needs a valid epoch.
    /// </summary>
    public ValueTask<WriteResult> Answer(WriteResult result, bool dependsOnProposal)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);

        // A refusal says that nothing was applied, so it must not replace an unknown outcome.
        if (dependsOnProposal && StuckReason is { } stuck)
            return new(
                result.Failure is { Outcome: Outcome.Unknown } ? result : WriteResult.Failed(leadership.FullDisk(stuck))
            );
        return dependsOnProposal ? new(WaitFor(result))
            : leadership.Log!.MayAnswer(_replica.Clock.Last) ? new(result)
            : new(ConfirmAsync(result));
    }

    /// <summary>
    /// Returns the newest version of a key in the order of the log, as a write at a timestamp finds it.
    /// </summary>
    public NewestVersion FindNewest(ReadOnlyMemory<byte> key, Timestamp at)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        if (Overlay.TryGet(key, out var proposed))
            return new(proposed.Timestamp, IsLive(proposed.IsTombstone, proposed.ExpiresAt, at), IsProposed: true)
            {
                ExpiresAt = proposed.ExpiresAt,
            };
        return _replica.Store.FindNewest(key) is { } stored
            ? new(stored.Timestamp, IsLive(stored.IsTombstone, stored.ExpiresAt, at), IsProposed: false)
            {
                ExpiresAt = stored.ExpiresAt,
            }
            : default;
    }

    /// <summary>Applies the next proposal if it is committed.</summary>
    /// <param name="committed">The newest committed record.</param>
    /// <param name="applied">The applied proposal. The caller must complete it.</param>
    /// <exception cref="InvalidDataException">The state does not match the log. The leadership must end.</exception>
    public bool TryApplyNext(Lsn committed, [NotNullWhen(true)] out Proposal? applied)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        if (!_pending.TryPeek(out applied) || applied.Lsn > committed)
            return false;
        if (applied.HasRecord)
        {
            try
            {
                Apply(applied);
            }
            catch (OutOfMemoryException)
            {
                _replica.DropState();
                throw;
            }

            _records--; // after Apply: if that throws, half of the record may be applied, and reads must stay below it
            _opaque -= IsOpaque(applied) ? 1 : 0;
            _repetitions -= applied.Logged.IsRepetition ? 1 : 0;
            _replica.ProposedBytes -= applied.CountedBytes;
        }

        _pending.Dequeue();
        return true;
    }

    /// <summary>Removes all proposals, because the log has given them up.</summary>
    /// <param name="firstNotSent">Records before this one were sent and may be committed by another leader.</param>
    /// <param name="unknown">The answer to those records and to requests that repeat them.</param>
    /// <param name="notSent">The answer to all others, which certainly have no effect.</param>
    /// <returns>All proposals. The caller must complete them.</returns>
    public List<Proposal> TakeAll(Lsn firstNotSent, Failure unknown, Failure notSent)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        List<Proposal> all = [.. _pending];
        foreach (var proposal in all)
            proposal.Result = WriteResult.Failed(
                (proposal.HasRecord || proposal.SharesRecord) && proposal.Lsn < firstNotSent ? unknown : notSent
            );
        _replica.ProposedBytes -= all.Sum(proposal => (long)proposal.CountedBytes);
        _replica.CountMemory();
        _pending.Clear();
        (_records, _repetitions, _opaque) = (0, 0, 0);
        if (!TransactionFaults.FreeAfterFullDisk)
            _freed.Clear();
        Overlay.Clear();
        Ahead.Clear();
        return all;
    }

    private Task<WriteResult> WaitFor(WriteResult result)
    {
        var waiter = new Proposal(_lastLsn, _lastTimestamp, writes: null, result);
        _pending.Enqueue(waiter);
        leadership.Log!.Hurry();
        return waiter.Task;
    }

    private async Task<WriteResult> ConfirmAsync(WriteResult result) =>
        await leadership.ConfirmEpochAsync() is { } unconfirmed ? WriteResult.Failed(unconfirmed) : result;

    private static bool IsOpaque(Proposal proposal) =>
        proposal.Transactional is { } record
            ? record.Type is not (RangeRecordType.Prepare or RangeRecordType.Resolve or RangeRecordType.Commit)
            : proposal.Writes is null;

    private static bool IsLive(bool tombstone, Timestamp expiresAt, Timestamp at) =>
        !tombstone && (expiresAt.IsZero || expiresAt > at);

    private void Apply(Proposal proposal)
    {
        if (proposal.Writes is { } writes)
            Overlay.Applied(writes, proposal.Timestamp);
        foreach (var resolution in proposal.Transactional?.Resolutions ?? [])
        {
            foreach (var write in _freed.Remove(resolution.Transaction, out var freed) ? freed.Writes : [])
                Overlay.Forget(write.Key, resolution.CommitTimestamp);
        }

        if (proposal.Transactional is { } ahead)
            Ahead.Applied(ahead);

        // The replica skips a record that the next leader has already committed.
        _replica.Apply(
            new WalRecord(
                proposal.Type,
                Flags: 0,
                leadership.Log!.Epoch,
                proposal.Lsn,
                proposal.Timestamp,
                proposal.Payload
            )
        );
    }
}
