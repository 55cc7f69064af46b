using System.Text.Json;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Sagas.Participants;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// Turns the starts, signals and cancellations that a commit brings into writes, on the transaction's node. It reads
/// the logs, lets <see cref="TransactionAppends"/> decide, and wakes the sagas after the commit. If that wake is lost,
/// <see cref="SagaSupervisor"/> finds them by the index rows of the same commit. <see cref="RemoteSteps"/> forms the
/// record of a step.
/// <para>
/// A forced failover after a log was read needs no check here, because it aborts every transaction that began earlier.
/// </para>
/// </summary>
/// <remarks>
/// A separate inbox for signals would never conflict, but it could not refuse a cancellation that comes after the
/// pivot.
/// </remarks>
internal sealed class SagaOutbox(
    SagaLog log,
    SagaDefinitions definitions,
    SagaHomes homes,
    SagaRoutes routes,
    AppendReports reports,
    RemoteSteps steps,
    IKeyValueStore keys,
    MemoryGuard memory,
    DatabaseTime time
)
{
    private const int SagasAtOnce = 32;

    private static readonly TimeSpan WakeTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Writes nothing, so a refusal certainly has no effect.</summary>
    public async Task<SagaWrites> FormAsync(IReadOnlyList<SagaChange> all, SnapshotRead read, TimeBudget budget)
    {
        var changes = all.Where(change => change.Step is null).ToList();
        IReadOnlyList<TransactWrite> records;
        var sagas = new List<(IReadOnlyList<SagaEffect.Append> Batches, Timestamp ReadAt)>();
        try
        {
            Check(changes);
            records = await FormRecordsAsync(
                [.. all.Select(change => change.Step).OfType<StepSuccess>()],
                read,
                budget
            );
            foreach (var some in changes.GroupBy(change => change.Saga, StringComparer.Ordinal).Chunk(SagasAtOnce))
                sagas.AddRange(await Task.WhenAll(some.Select(saga => FormAsync(saga.Key, [.. saga], budget))));
        }
        catch (GrainDbException refused)
        {
            return SagaWrites.None with { Refusal = refused.Failure with { Outcome = Outcome.NotApplied } };
        }
        catch (Exception exception) when (exception is InvalidDataException or JsonException)
        {
            var unusable = $"the log or the definition of a saga cannot be used: {exception.Message}";
            return SagaWrites.None with { Refusal = Failure.NotApplied(ErrorCode.Internal, unusable) };
        }

        var batches = sagas.SelectMany(saga => saga.Batches).ToList();
        return new(
            [.. batches.SelectMany(log.WritesOf, (batch, write) => (homes.KeyspaceOf(batch.After.Id), write))],
            sagas.Select(saga => saga.ReadAt).Aggregate(Timestamp.Zero, Timestamp.Later),
            () => Committed(batches)
        )
        {
            Records = records,
        };
    }

    private static void Require(Failure? failure)
    {
        if (failure is not null)
            throw new GrainDbException(failure);
    }

    private async Task<IReadOnlyList<TransactWrite>> FormRecordsAsync(
        StepSuccess[] successes,
        SnapshotRead read,
        TimeBudget budget
    ) =>
        successes switch
        {
            [] => [],
            [var step] => await steps.FormRecordAsync(step, read, budget),
            _ => throw new GrainDbException(
                Failure.NotApplied(ErrorCode.InvalidRequest, "a transaction can carry out only one step")
            ),
        };

    private void Check(List<SagaChange> changes)
    {
        if (changes.Count > SagaChange.MaxPerTransaction)
            throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.TransactionTooLarge,
                    $"the transaction has {changes.Count} starts, signals and cancellations of sagas; "
                        + $"the limit is {SagaChange.MaxPerTransaction}"
                )
            );
        foreach (var (id, start, command) in changes)
        {
            if (start is not null)
                Require(SagaStore.Validate(start) ?? homes.CheckRegion(SagaId.RegionOf(id)));
            else
                Require(SagaStore.Validate(command!) ?? (SagaId.IsValid(id) ? null : SagaStore.NotFound(id)));
        }
    }

    private async Task<(IReadOnlyList<SagaEffect.Append> Batches, Timestamp ReadAt)> FormAsync(
        string id,
        SagaChange[] changes,
        TimeBudget budget
    )
    {
        var requests = new List<Func<Action<SagaVerdict>, SagaProposal>>();
        foreach (var (_, start, command) in changes)
            requests.Add(start is null ? ToRequest(command!) : await ToRequestAsync(start, budget));

        // The log is read last, because each append from now until the commit is a conflict.
        var (state, readAt) = await ReadAsync(id, budget);
        if (state is null)
            Require(changes[0].Start is null ? SagaStore.NotFound(id) : CheckNew(id));
        var appends = TransactionAppends.Form(id, state, homes.FailedOverAt(id).ToTime(), time.GetUtcNow(), requests);
        Require(appends.Refusal);
        return (appends.Batches, readAt);
    }

    /// <summary>The ranges of sagas never refuse for lack of memory, so that running sagas can end.</summary>
    private Failure? CheckNew(string id) =>
        SagaDefinition.IsReachable(id) ? memory.RefusalFrom(MemoryLevel.Full) : SagaStore.Unreachable(id);

    private static Func<Action<SagaVerdict>, SagaProposal> ToRequest(SagaCommand command)
    {
        var payload = command.Payload.IsEmpty ? default : JsonElement.Parse(command.Payload.Span);
        return done => SagaCommands.ToProposal(command, payload, stamp: null, done);
    }

    private async Task<Func<Action<SagaVerdict>, SagaProposal>> ToRequestAsync(SagaStart start, TimeBudget budget)
    {
        var (failure, definition) = await definitions.FindAsync(start, budget.Left, CancellationToken.None);
        Require(failure);
        var input = JsonElement.Parse(start.Input.Span);
        return done => SagaProposal.Start(start.Id, definition!, input, start.TraceParent, done);
    }

    /// <summary>
    /// Reads a log until its next row is absent. So the time that a long log takes does not count as a conflict.
    /// </summary>
    private async Task<(SagaState? State, Timestamp ReadAt)> ReadAsync(string id, TimeBudget budget)
    {
        var keyspace = homes.KeyspaceOf(id);
        SagaState? state = null;
        while (true)
        {
            var key = SagaKeys.Row(id, state?.Rows ?? 0);
            var next = await keys.ReadAsync(
                keyspace,
                key,
                Timestamp.Zero,
                default,
                budget.Left,
                CancellationToken.None
            );
            if (next.Failure is { } failure)
                throw new GrainDbException(SagaRows.ToUnavailable(failure, keyspace));
            if (!next.Found)
                return (state, next.ReadTimestamp);

            // Only failed attempts follow each other for long. Another row may have changed the definition.
            if (state is not null && SagaJson.Decode(next.Value.Span) is SagaEvent.AttemptFailed failed)
            {
                state = state.Apply(failed);
                continue;
            }

            var read = await log.ReadAsync(id, budget.Left, CancellationToken.None);
            Require(read.Failure);
            state = read.Definition is null
                ? null
                : SagaState.Of(read.Definition, read.Rows.Select(row => SagaJson.Decode(row.Span)));
        }
    }

    private void Committed(List<SagaEffect.Append> batches)
    {
        batches.ForEach(reports.Report);
        foreach (var saga in batches.GroupBy(batch => batch.After.Id, StringComparer.Ordinal))
            Task.Run(() => WakeAsync(saga.Last().After)).Ignore();
    }

    /// <summary>A wait for the last new row makes an activation read it, even one that is in a slow call.</summary>
    private Task<SagaAnswer> WakeAsync(SagaState saga) =>
        routes.CallAsync(
            saga.Id,
            grain => grain.WaitAsync(saga.Rows - 1, TimeSpan.Zero, CancellationToken.None),
            new(time, WakeTimeout),
            CancellationToken.None
        );
}
