using System.Diagnostics;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Evaluates writes outside transactions against the newest state in the order of the log.
/// <para>
/// Invariants: the log has at most one record with the id of a write, and every later attempt gets the answer of that
/// record. A repetition is logged even if it changes nothing, so that an earlier attempt that arrives later changes
/// nothing either. An attempt is refused if its record may have been forgotten.
/// </para>
/// Requires the replica's gate.
/// </summary>
internal sealed class PlainWrites(Leadership leadership, ProposalQueue proposals, TransactionParticipant transactions)
{
    private readonly RangeReplica _replica = leadership.Replica;

    public ValueTask<WriteResult> Evaluate(RangeWrite request)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        var commit = _replica.Clock.Now();
        if (!request.Id.IsNone && FindOtherAttempt(request, commit) is { } known)
            return known;
        if (NotAfter.Check(commit, request.Idempotency, request.NotAfter) is { } untimely)
            return new(WriteResult.Failed(untimely));
        if (UniqueAdmission.Check(leadership.Options, request.Writes) is { } unbound)
            return new(WriteResult.Failed(unbound));
        var writes = request.Writes;
        var mustLog = request is { IsRepetition: true, Id.IsNone: false } && !WriteIdFaults.UnloggedRefusal;
        var first = default(NewestVersion);
        var nothingToDelete = true;
        for (var i = 0; i < writes.Length; i++)
        {
            var newest = proposals.FindNewest(writes[i].Key, commit);
            if (i == 0)
                first = newest;
            if (!newest.Meets(writes[i].Condition))
            {
                var refused = new LoggedWrite(
                    request.Id,
                    newest.Exists ? newest.Version : Timestamp.Zero,
                    Existed: false,
                    IsRepetition: true,
                    IsMismatch: true
                );
                return mustLog
                    ? Propose(request, refused, [], commit)
                    : proposals.Answer(ToResult(refused), newest.IsProposed);
            }

            nothingToDelete &= writes[i].Kind == WriteKind.Delete && !newest.Exists;

            // Into a copy, because a later attempt with the same request may find another version.
            if (writes[i].KeepsExpiry && newest.Exists)
                writes = [.. writes[..i], writes[i].Expiring(newest.ExpiresAt, commit), .. writes[(i + 1)..]];
        }

        var done = new LoggedWrite(request.Id, commit, first.Exists, request.IsRepetition, IsMismatch: false);
        if (request.Idempotency is { } stamp)
            return transactions.ProposeCommit(
                new(TransactionId.None, Timestamp.Zero, stamp, first.Exists),
                writes,
                commit,
                ToResult(done),
                request.MayUseReserve
            );

        // Deleting a missing key changes nothing: the key is absent at this timestamp. But the answer must wait for the
        // proposals on which it depends.
        return !nothingToDelete ? Propose(request, done, writes, commit)
            : mustLog ? Propose(request, done, [], commit)
            : proposals.Answer(ToResult(done), dependsOnProposal: proposals.HasRecords);
    }

    /// <summary>
    /// Returns the answer of another attempt, or a refusal if the id cannot tell; null if no other attempt is in the
    /// log.
    /// </summary>
    private ValueTask<WriteResult>? FindOtherAttempt(RangeWrite request, Timestamp now)
    {
        var (id, isRepetition) = (request.Id, request.IsRepetition);
        if (isRepetition ? WriteIdFaults.RepeatBlindly : WriteIdFaults.LateFirstAttempt)
            return null;
        var memory = _replica.Transactions.Writes;
        if (memory.Find(id, isRepetition) is { } logged)
            return new(ToResult(logged));
        if (proposals.FindAttempt(id, isRepetition) is { } pending)
            return new(proposals.Repeat(pending, pending.IfCommitted));
        if (
            memory.MayHaveForgotten(id, isRepetition)
            || (leadership.Descriptor.Growth is { } growth && TakenKeys.MayBeForgotten(growth, request))
        )
            return new(Unusable($"range {leadership.Range} no longer remembers writes of {id.Issued}"));

        // Once such an id is forgotten, the ids of all other nodes would count as forgotten too.
        if (id.Issued > now.Add(_replica.Clock.MaxOffset))
            return new(Unusable($"the write's id of {id.Issued} is too far ahead of this node's clock"));
        return null;
    }

    private ValueTask<WriteResult> Propose(RangeWrite request, LoggedWrite logged, KeyWrite[] writes, Timestamp commit)
    {
        // The caller of a repetition learns an outcome only from a record, so a repetition passes like a delete.
        var full = logged.IsRepetition ? leadership.CheckMemory(MemoryLevel.Overfull) : leadership.CheckMemory(writes);
        if (full is not null)
            return new(WriteResult.Failed(full));
        var payload = proposals.NewPayload();
        var hasId = !logged.Id.IsNone;
        if (hasId)
            logged.WriteHead(new PayloadWriter(payload));
        RangeWriteCodec.Encode(writes, commit, payload);
        var type = hasId ? RangeRecordType.WriteWithId : RangeRecordType.Write;
        var proposal = proposals.Propose(
            type,
            commit,
            proposals.TakePayload(),
            writes,
            ToResult(logged),
            logged: logged,
            mayUseReserve: request.MayUseReserve
        );
        return proposal is null ? new(WriteResult.Failed(proposals.RefusalReason())) : new(proposal.Task);
    }

    private WriteResult ToResult(LoggedWrite write) =>
        write.IsMismatch
            ? new()
            {
                ServedBy = leadership.ServedBy,
                Failure = new NewestVersion(write.Version, Exists: !write.Version.IsZero, IsProposed: false).Mismatch(),
            }
            : new()
            {
                Version = write.Version,
                Existed = write.Existed,
                ServedBy = leadership.ServedBy,
            };

    private static WriteResult Unusable(string why) =>
        new() { Failure = Failure.NotApplied(ErrorCode.InvalidRequest, why), IsIdUnusable = true };
}
