using System.Diagnostics;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// The leader's part of the <see cref="IdempotencyMemory"/>: it admits new keys, and lets old ones end. Only applied
/// records count, so pending and prepared ones can exceed the room. Their own bounds limit that.
/// </summary>
internal sealed class IdempotencyRoom(Leadership leadership, ProposalQueue proposals)
{
    /// <summary>Records that take less than this part of the room can wait for the range's next transaction.</summary>
    private const int NegligiblePart = 256;

    /// <summary>How long a record may be overdue before the leader logs a record only to end it.</summary>
    private static readonly TimeSpan SweepDelay = TimeSpan.FromSeconds(1);

    private readonly RangeReplica _replica = leadership.Replica;
    private readonly IdempotencyBounds _bounds = leadership.Options.Idempotency;

    // Guarded by the gate.
    private Proposal? _sweep;

    private bool IsShortOfMemory =>
        _replica.Options.Memory.Level >= MemoryLevel.Tight || leadership.Log!.Room.QuorumMemory >= MemoryLevel.Full;

    /// <summary>Returns the terms to log with a stamp; null without a stamp.</summary>
    public IdempotencyTerms? TermsOf(IdempotencyStamp? stamp) => stamp is null ? null : _bounds.TermsOf(stamp);

    /// <summary>Returns the refusal of a new key; null if it may be logged.</summary>
    public Failure? CheckCapacity(IdempotencyTerms? terms)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        return terms is { } wanted ? _replica.Transactions.Idempotency.CheckCapacity(wanted) : null;
    }

    /// <summary>
    /// Logs a resolve record without decisions if records are overdue. Replicas forget only when they apply a
    /// transaction record. A range that is idle gets none, nor does one that refuses all new keys. When memory
    /// is short, the record also removes spare records, which would keep a node full for a day.
    /// </summary>
    public void Tick()
    {
        lock (_replica.Gate)
        {
            var state = _replica.Transactions;
            if (
                leadership.Refusal is not null
                || state.ResultBytes <= _bounds.RoomBytes / NegligiblePart
                || _sweep is { Task.IsCompleted: false }
            )
                return;
            var now = _replica.Clock.Now();
            var overdue = now.Add(-SweepDelay);
            var dropsSpare = IsShortOfMemory && state.Idempotency.HasSpare(overdue);
            if (
                !(dropsSpare || state.Idempotency.IsDue(overdue) || state.EarlierResults.IsDue(overdue))
                || leadership.NoRoomReason is not null
            )
                return;
            var payload = proposals.NewPayload();
            ResolveCodec.Encode(dropsSpare ? [ResolveCodec.DropSpare] : [], payload);
            var record = new TransactionalRecord(
                RangeRecordType.Resolve,
                payload.WrittenSpan.ToArray(),
                TransactionId.None
            );
            _sweep = proposals.Propose(
                record.Type,
                now,
                record.Payload,
                null,
                ProposalQueue.Done,
                transactional: record
            );
        }
    }
}
