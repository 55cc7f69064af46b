using System.Text.Json;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Participants;

/// <summary>
/// Forms the record with which a service commits a step in a transaction of its own. Both records of the step are read
/// in that transaction, so it commits only if no other call writes either of them first.
/// </summary>
internal static class StepCommit
{
    /// <summary>Returns the writes that must join the transaction.</summary>
    /// <param name="keys">The keys of the step's records.</param>
    /// <param name="read">Reads in the transaction.</param>
    /// <param name="findScheduled">Gets the call from the saga's log, and throws unless it is scheduled.</param>
    /// <param name="output">What the service has returned; undefined for nothing.</param>
    /// <exception cref="GrainDbException">The transaction must not commit.</exception>
    /// <exception cref="JsonException">A record cannot be read.</exception>
    public static async Task<IReadOnlyList<TransactWrite>> FormAsync(
        EffectKeys keys,
        SnapshotRead read,
        Func<Task<SagaCall>> findScheduled,
        JsonElement output
    )
    {
        // At once, because the transaction may hold a busy key, for which others wait.
        var finding = findScheduled();
        var reading = keys.ReadAsync(read);
        await Task.WhenAll(finding, reading);
        var (call, rows) = (await finding, await reading);
        if (EffectDecision.ByRecords(keys, rows, call) is not null && !ParticipantFaults.CommitDecidedStep)
            throw new GrainDbException(
                Failure.NotApplied(ErrorCode.SagaStateConflict, "another call has decided the step")
            );
        return EffectDecision.ByPlan(keys, call, new EffectPlan.Carry([], [], output)).Writes;
    }
}
