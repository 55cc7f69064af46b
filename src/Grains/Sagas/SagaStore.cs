using System.Diagnostics;
using System.Text.Json;
using System.Text.Unicode;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// The saga operations of this node. Reads use the saga's log, so they need no activation. Changes go through the
/// saga's activation.
/// </summary>
internal sealed class SagaStore(
    SagaLog log,
    SagaDefinitions definitions,
    SagaList list,
    SagaHomes homes,
    SagaRoutes routes,
    SagaCalls calls,
    DatabaseTime time,
    ILogger<SagaStore> logger
) : ISagaStore
{
    /// <summary>Pause before another attempt after the saga's node was lost.</summary>
    private static readonly TimeSpan LostNodePause = TimeSpan.FromMilliseconds(200);

    /// <summary>Far below the time in which Orleans expects an answer.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(10);

    public string? OwnRegion => homes.OwnRegion;

    public async Task<SagaAnswer> StartAsync(SagaStart start, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if ((Validate(start) ?? homes.CheckRegion(SagaId.RegionOf(start.Id))) is { } invalid)
            return SagaAnswer.Failed(invalid);
        var budget = new TimeBudget(time, timeout);
        if (
            !SagaDefinition.IsReachable(start.Id)
            && (await ReadAsync(start.Id, timeout, showsWait: false, cancellationToken)).Failure is { } absent
        )
            return SagaAnswer.Failed(absent.Code == ErrorCode.SagaNotFound ? Unreachable(start.Id) : absent);
        start = start with
        {
            TraceParent = Activity.Current is { IdFormat: ActivityIdFormat.W3C } activity ? activity.Id : null,
            IsSameOnAnyVersion = true,
        };
        return await RepeatAsync(
            start.Id,
            (grain, left) => grain.StartAsync(start, left),
            "may have started",
            budget,
            cancellationToken
        );
    }

    public async Task<SagaAnswer> FindAsync(
        string id,
        TimeSpan wait,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, wait);
        while (SagaId.IsValid(id) && budget.CanWait)
        {
            // The activation knows first when the saga ends. Only if it does not answer, read the log.
            var waited = await WaitAsync(id, int.MaxValue, budget.Left, cancellationToken);
            if (waited is { Failure: null, Saga.Summary.HasEnded: true } || (waited.Failure is null && !budget.CanWait))
                return waited;
            if (
                waited.Failure is not null
                && await ReadAsync(id, timeout, showsWait: false, cancellationToken) is { } found
                && (found.Failure is not null || found.Saga!.Summary.HasEnded)
            )
                return found;
        }

        return await ReadAsync(id, timeout, showsWait: true, cancellationToken);
    }

    public async Task<SagaAnswer> ActAsync(
        string id,
        SagaCommand command,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (Validate(command) is { } invalid)
            return SagaAnswer.Failed(invalid);
        if (!SagaId.IsValid(id))
            return SagaAnswer.Failed(NotFound(id));
        if (command.Kind == SagaCommandKind.Move && !definitions.IsUpgraded)
            return SagaAnswer.Failed(Invalid("moving a saga needs release 0.8.0 on all nodes"));
        Task<SagaAnswer> Ask(ISagaGrain grain, TimeSpan left) => grain.ActAsync(command, idempotency, left);

        // A late copy of another command could undo what a person has asked for since.
        return command.Kind is SagaCommandKind.Signal or SagaCommandKind.Cancel
            ? await RepeatAsync(id, Ask, "may have taken the request", new TimeBudget(time, timeout), cancellationToken)
            : await CallAsync(id, Ask, timeout, cancellationToken);
    }

    /// <remarks>
    /// Callers compute <c>StartedBefore</c> from wall clocks, but sagas store the database's time. So it is converted.
    /// </remarks>
    public Task<SagaPage> ListAsync(SagaQuery query, TimeSpan timeout, CancellationToken cancellationToken) =>
        list.ListAsync(query with { StartedBefore = query.StartedBefore + time.Lead }, timeout, cancellationToken);

    public async Task<SagaHistory> HistoryAsync(
        string id,
        int from,
        int limit,
        TimeSpan wait,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (!SagaId.IsValid(id))
            return SagaHistory.Failed(NotFound(id));
        var budget = new TimeBudget(time, wait);
        while (true)
        {
            // Also read the previous row: it tells whether the saga ended there.
            var first = Math.Max(from - 1, 0);
            var (failure, rows, isMore) = await log.ReadRowsAsync(
                id,
                first,
                limit + from - first,
                timeout,
                cancellationToken
            );
            if (failure is not null)
                return SagaHistory.Failed(failure);
            if (rows.Count == 0)
                return SagaHistory.Failed(
                    first == 0 ? NotFound(id) : Invalid($"saga '{id}' has no event {first}: start from an earlier one")
                );
            var isComplete = !isMore && IsLast(rows[^1]);
            var wanted = rows.Select((row, index) => new SagaRow(first + index, NameOf(row), row))
                .Where(row => row.Sequence >= from)
                .ToList();
            if (wanted.Count > 0 || isComplete || !budget.CanWait)
                return new SagaHistory
                {
                    Rows = wanted,
                    Next = from + wanted.Count,
                    IsComplete = isComplete,
                };
            if ((await WaitAsync(id, from, budget.Left, cancellationToken)).Failure is { Code: ErrorCode.SagaNotFound })
                // The saga was deleted, or its activation is new; the log tells.
                await Task.Delay(LostNodePause, time, cancellationToken);
        }
    }

    public Task<SagaDefinitionAnswer> PutDefinitionAsync(
        string name,
        int version,
        ReadOnlyMemory<byte> definition,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => definitions.PutAsync(name, version, definition, idempotency, timeout, cancellationToken);

    public bool Repeats(ReadOnlyMemory<byte> requested, StoredSagaDefinition existing) =>
        requested.Length <= SagaLimits.MaxDocumentBytes
        && SagaDraft.Read(existing.Name, existing.Version, requested.Span, out _) is { } draft
        && draft.Repeats(existing.Hash);

    public Task<SagaDefinitionAnswer> FindDefinitionAsync(
        string name,
        int version,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        SagaDefinition.IsName(name, SagaLimits.MaxNameLength)
            ? definitions.ReadAsync(name, version, timeout, cancellationToken)
            : Task.FromResult(
                SagaDefinitionAnswer.Failed(
                    Failure.NotApplied(ErrorCode.SagaDefinitionNotFound, "there is no definition of that name")
                )
            );

    public async Task<SagaDefinitionPage> ListDefinitionsAsync(
        string? cursor,
        int limit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (!SagaCursor.TryParse(cursor, out var place))
            return SagaDefinitionPage.Failed(SagaCursor.Invalid);
        var (failure, items, resume) = await definitions.ListAsync(place.Resume, limit, timeout, cancellationToken);
        return failure is null
            ? new SagaDefinitionPage
            {
                Items = items,
                Cursor = resume is null ? null : new SagaCursor(0, resume).ToString(),
            }
            : SagaDefinitionPage.Failed(failure);
    }

    public static Failure Unreachable(string id) =>
        Invalid($"a saga cannot have the id '{id}', because no URL path can contain it");

    public static Failure NotFound(string id) =>
        Failure.NotApplied(
            ErrorCode.SagaNotFound,
            $"there is no saga '{(id.Length <= SagaLimits.MaxIdLength ? id : id[..SagaLimits.MaxIdLength])}'"
        );

    public static Failure? Validate(SagaStart start)
    {
        if (!SagaId.IsValid(start.Id))
            return Invalid($"a saga's id is {SagaId.Rule}");
        if (!SagaDefinition.IsName(start.Definition, SagaLimits.MaxNameLength))
            return Failure.NotApplied(ErrorCode.SagaDefinitionNotFound, "there is no definition of that name");
        return CheckDocument(start.Input, "the input", isRequired: true);
    }

    public static Failure? Validate(SagaCommand command)
    {
        if (command.Kind == SagaCommandKind.Signal && !SagaDefinition.IsName(command.Target, SagaLimits.MaxNameLength))
            return Invalid($"a signal's name is 1 to {SagaLimits.MaxNameLength} of A-Z a-z 0-9 . _ -");
        if (command is { Kind: SagaCommandKind.Move, Version: < 1 })
            return Invalid("a move needs a version, which is a whole number from 1");
        if (command.Reason.Length > SagaLimits.MaxReasonLength || command.Actor.Length > SagaLimits.MaxReasonLength)
            return Invalid($"actor and reason have at most {SagaLimits.MaxReasonLength} characters");
        return CheckDocument(
            command.Payload,
            command.Kind == SagaCommandKind.Signal ? "the signal's payload" : "the output",
            isRequired: false
        );
    }

    private static Failure? CheckDocument(ReadOnlyMemory<byte> json, string what, bool isRequired)
    {
        if (json.Length > SagaLimits.MaxDocumentBytes)
            return Failure.NotApplied(
                ErrorCode.RequestTooLarge,
                $"{what} has {json.Length} bytes; the limit is {SagaLimits.MaxDocumentBytes}"
            );
        if (json.IsEmpty && !isRequired)
            return null;
        if (!Utf8.IsValid(json.Span))
            return Invalid($"{what} is not UTF-8");
        try
        {
            using var document = JsonDocument.Parse(json);
            return SagaJson.WhyNot(document.RootElement) is { } why ? Invalid($"{what}: {why}") : null;
        }
        catch (JsonException exception)
        {
            return Invalid($"{what} is not valid JSON: {exception.Message}");
        }
    }

    private static Failure Invalid(string detail) => Failure.NotApplied(ErrorCode.InvalidRequest, detail);

    private static string NameOf(ReadOnlyMemory<byte> row)
    {
        using var document = JsonDocument.Parse(row);
        return document.RootElement.GetProperty("event").GetString()!;
    }

    private static bool IsLast(ReadOnlyMemory<byte> row) =>
        SagaJson.Decode(row.Span) is SagaEvent.Ended or SagaEvent.Operator { Action: SagaOperatorAction.Close };

    private async Task<SagaAnswer> ReadAsync(
        string id,
        TimeSpan timeout,
        bool showsWait,
        CancellationToken cancellationToken
    )
    {
        if (!SagaId.IsValid(id))
            return SagaAnswer.Failed(NotFound(id));
        try
        {
            var read = await log.ReadAsync(id, timeout, cancellationToken);
            if (read.Failure is not null || read.Definition is null)
                return SagaAnswer.Failed(read.Failure ?? NotFound(id));
            var state = SagaState.Of(read.Definition, read.Rows.Select(row => SagaJson.Decode(row.Span)));

            // The log does not show that a call waits for its turn.
            if (
                showsWait
                && calls.MayWaitForTurn(state, time.GetUtcNow())
                && await WaitAsync(id, int.MaxValue, TimeSpan.Zero, cancellationToken) is { Failure: null } active
            )
                return active;
            return new SagaAnswer { Saga = SagaViews.ToView(state, time.GetUtcNow()) };
        }
        catch (Exception exception) when (exception is InvalidDataException or JsonException)
        {
            return SagaAnswer.Failed(
                Failure.NotApplied(ErrorCode.Internal, $"the log of saga {id} cannot be used: {exception.Message}")
            );
        }
    }

    /// <summary>
    /// Waits until a saga has changed. On failures other than a missing saga it pauses, so that the caller can try
    /// again at once.
    /// </summary>
    private async Task<SagaAnswer> WaitAsync(string id, int rows, TimeSpan wait, CancellationToken cancellationToken)
    {
        var waiting = new TimeBudget(time, wait < LongestWait ? wait : LongestWait);
        try
        {
            var answer = await routes.CallAsync(
                id,
                grain => grain.WaitAsync(rows, waiting.Left, cancellationToken),
                new TimeBudget(time, waiting.Left + LongestWait),
                cancellationToken
            );
            if (answer.Failure is null or { Code: ErrorCode.SagaNotFound })
                return answer;
        }
        catch (Exception exception)
            when (GrainCalls.IsCallFailure(exception)
                || (exception is OperationCanceledException && !cancellationToken.IsCancellationRequested)
            )
        {
            SagasLog.NotWaited(logger, id, exception.Message);
        }

        await Task.Delay(wait < LostNodePause ? wait : LostNodePause, time, cancellationToken);
        return SagaAnswer.Failed(Failure.NotApplied(ErrorCode.Unavailable, "the saga's node did not respond"));
    }

    /// <summary>
    /// Sends a request that takes effect once however often it arrives, again and again while a lost node leaves its
    /// outcome open.
    /// </summary>
    private async Task<SagaAnswer> RepeatAsync(
        string id,
        Func<ISagaGrain, TimeSpan, Task<SagaAnswer>> ask,
        string doubt,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        for (var isFirst = true; ; isFirst = false)
        {
            var answer = await CallAsync(id, ask, budget.Left, cancellationToken);

            // An earlier attempt may still arrive. Only a refusal that holds for good holds for that too.
            if (
                !isFirst
                && answer.Failure
                    is {
                        Outcome: Outcome.NotApplied,
                        Code: not (
                            ErrorCode.IdempotencyMismatch
                            or ErrorCode.SagaStateConflict
                            or ErrorCode.SagaPastPivot
                        )
                    } refusal
            )
                return SagaAnswer.Failed(
                    Failure.Unknown(ErrorCode.OutcomeUnknown, $"saga {id} {doubt}; {refusal.Detail}")
                );
            if (
                answer.Failure is not { Code: ErrorCode.OutcomeUnknown }
                || !await budget.TryPauseAsync(LostNodePause, cancellationToken)
            )
                return answer;
        }
    }

    /// <remarks>
    /// A call that a node rejected also has an unknown outcome, because an earlier attempt may have had an effect.
    /// </remarks>
    private async Task<SagaAnswer> CallAsync(
        string id,
        Func<ISagaGrain, TimeSpan, Task<SagaAnswer>> ask,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        try
        {
            return await routes.CallAsync(id, grain => ask(grain, budget.LeftForCallee), budget, cancellationToken);
        }
        catch (PlacementUnavailableException exception) when (exception.IsRegionUnreachable)
        {
            return SagaAnswer.Failed(
                Failure.NotApplied(
                    ErrorCode.RegionUnreachable,
                    $"saga {id} runs in another region, and {exception.Message}"
                )
            );
        }
        catch (Exception exception) when (GrainCalls.IsCallFailure(exception))
        {
            return SagaAnswer.Failed(
                Failure.Unknown(
                    ErrorCode.OutcomeUnknown,
                    $"the node of saga {id} did not respond in time; its history shows the outcome"
                )
            );
        }
    }
}
