using GrainDb.Engine.Keys;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Grains.Sagas.Http;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Sagas;

/// <summary>The result of reading a saga's log.</summary>
/// <param name="Failure">Why the log could not be read; otherwise null.</param>
/// <param name="Definition">The saga's definition; null if the log is empty.</param>
/// <param name="Rows">The saga's rows, in order.</param>
internal sealed record SagaLogRead(
    Failure? Failure,
    SagaDefinition? Definition,
    IReadOnlyList<ReadOnlyMemory<byte>> Rows
);

/// <summary>
/// The logs of sagas, as rows of their keyspaces. One write appends a batch of rows and updates the saga's index rows.
/// Its condition is that the first sequence number is free. Since each batch begins where the last one ended, this is a
/// compare-and-set: if two batches begin at the same number, one of them is refused completely.
/// </summary>
internal sealed class SagaLog(
    SagaRows rows,
    IKeyValueStore keys,
    SagaDefinitions definitions,
    SagaServiceRegistry services,
    SagaHomes homes,
    TimeProvider time
)
{
    public async Task<SagaLogRead> ReadAsync(string id, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var budget = new TimeBudget(time, timeout);
        var (failure, log, _) = await ReadRowsAsync(id, 0, int.MaxValue, budget.Left, cancellationToken);
        if (failure is not null || log.Count == 0)
            return new SagaLogRead(failure, null, []);
        if (SagaJson.Decode(log[0].Span) is not SagaEvent.Started started)
            throw new InvalidDataException($"the log of saga {id} does not begin with its start");
        var version = SagaMove.FindVersion(log) ?? started.Version;
        var found = await definitions.FindAsync(started.Definition, version, budget.Left, cancellationToken);
        return found.Failure is { } missing
            ? new SagaLogRead(
                missing.Code == ErrorCode.SagaDefinitionNotFound
                    ? Failure.NotApplied(ErrorCode.Internal, $"saga {id}: {missing.Detail}")
                    : missing,
                null,
                []
            )
            : new SagaLogRead(null, found.Definition, log);
    }

    /// <summary>Reads a part of a log.</summary>
    /// <returns>The rows from <paramref name="from"/> on, and whether there may be more.</returns>
    public async Task<(Failure? Failure, IReadOnlyList<ReadOnlyMemory<byte>> Rows, bool IsMore)> ReadRowsAsync(
        string id,
        int from,
        int limit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        var (keyspace, found) = (homes.KeyspaceOf(id), new List<ReadOnlyMemory<byte>>());
        var query = new ScanQuery(
            SagaKeys.Row(id, from),
            ScanQuery.EndOfPrefix(SagaKeys.Log(id)),
            Timestamp.Zero,
            KeyLimits.MaxScanLimit,
            Reverse: false,
            KeysOnly: false,
            ResumeKey: null
        );
        var isMore = false;
        await foreach (var page in keys.ScanPagesAsync(keyspace, query, limit, budget, cancellationToken))
        {
            if (page.Failure is { } failure)
                return (SagaRows.ToUnavailable(failure, keyspace), [], false);
            foreach (var item in page.Items)
            {
                if (SagaKeys.SequenceOf(item.Key.Span) != from + found.Count)
                    throw new InvalidDataException(
                        $"the log of saga {id} has a gap before row {SagaKeys.SequenceOf(item.Key.Span)}"
                    );
                found.Add(item.Value);
            }

            isMore = page.ResumeKey is not null;
        }

        return (null, found, isMore);
    }

    /// <summary>
    /// All writes of a batch, which lie in one range and must commit together. Only the first has a condition.
    /// </summary>
    public KeyWrite[] WritesOf(SagaEffect.Append append)
    {
        var before = append.Before is null ? null : SagaIndexRow.Of(append.Before);
        return
        [
            .. append.Rows.Select(
                (row, i) =>
                    SagaRows.Put(SagaKeys.Row(append.After.Id, append.From + i), row, SagaEffect.Append.ConditionOf(i))
            ),
            .. SagaIndex
                .Changes(before, SagaIndexRow.Of(append.After))
                .Select(change =>
                    change.Value.IsEmpty
                        ? SagaRows.Delete(change.Key, WriteCondition.None)
                        : SagaRows.Put(change.Key, change.Value, ConditionKind.None)
                ),
            .. HttpKeyForms.RowsOf(append, services),
        ];
    }

    /// <param name="append">The rows.</param>
    /// <param name="timeout">The time for all attempts.</param>
    /// <param name="failedOverAt">The last forced failover before the log was read; zero for none.</param>
    public async Task<(SagaAppendOutcome Outcome, Failure? Failure)> AppendAsync(
        SagaEffect.Append append,
        TimeSpan timeout,
        Timestamp failedOverAt
    )
    {
        var result = await rows.WriteAsync(
            homes.KeyspaceOf(append.After.Id),
            WritesOf(append),
            append.Stamp,
            mayRepeatStamp: false,
            timeout,
            failedOverAt
        );
        return result switch
        {
            { Failure: null, IsRepeated: true } => (SagaAppendOutcome.Repeated, null),
            { Failure: null } => (SagaAppendOutcome.Appended, null),
            { Failure.Code: ErrorCode.VersionMismatch } => (SagaAppendOutcome.Lost, result.Failure),
            { Failure.Code: ErrorCode.IdempotencyMismatch } => (SagaAppendOutcome.StampMismatch, result.Failure),
            { Failure.Outcome: Outcome.NotApplied } => (SagaAppendOutcome.NotApplied, result.Failure),
            _ => (SagaAppendOutcome.Unknown, result.Failure),
        };
    }

    /// <summary>
    /// Whether a request with this idempotency stamp has taken effect. It sends a write whose condition is never true,
    /// because the range looks up the stamp before it checks the condition.
    /// </summary>
    /// <returns><c>Failure</c> says why the answer is unknown, or that another request has used the key.</returns>
    public async Task<(Failure? Failure, bool IsRepeated)> FindRepeatedAsync(
        string id,
        IdempotencyStamp stamp,
        TimeSpan timeout
    )
    {
        var result = await rows.WriteAsync(
            homes.KeyspaceOf(id),
            [NeverApplied(id)],
            stamp,
            mayRepeatStamp: true,
            timeout
        );
        return result.Failure switch
        {
            null => (null, result.IsRepeated),
            { Code: ErrorCode.VersionMismatch } => (null, false),
            { Outcome: Outcome.NotApplied } failure => (failure, false),
            { } failure => (Failure.NotApplied(ErrorCode.Unavailable, failure.Detail), false),
        };
    }

    private static KeyWrite NeverApplied(string id) =>
        SagaRows.Delete(SagaKeys.Row(id, 0), new WriteCondition(ConditionKind.VersionEquals, Timestamp.Max));
}
