using System.Text.Json;
using GrainDb.Client;
using GrainDb.Server;

namespace GrainDb.Paths.Tests;

/// <summary>
/// What a program can do with a saga, through the client and in a silo. The inventory cannot read the input of
/// <c>broken</c>. Both paths have the same names but no common types, so the calls are bound when they run.
/// </summary>
public abstract class SagaOperationTests(dynamic sagas)
{
    private const string Steps = """
        {"steps":[{"name":"broken","service":"inventory","action":"reserve","compensation":"release","waitFor":"go",
                   "input":{"lines":"$.input.lines[1].sku","by":"$.signals.go.by"}},
                  {"name":"ship","service":"shipping","action":"create","compensation":"cancel",
                   "input":{"order":"$.id","lines":"$.steps.broken.parcels[0]"}}]}
        """;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_stuck_step_is_retried_and_then_skipped_with_an_output_for_the_next()
    {
        var stuck = await GetStuckAsync("skipped");
        Assert.Equal(
            ("broken", "scheduled", 1),
            (stuck.Steps[0].Name, stuck.Steps[0].Status, stuck.Steps[0].FailedAttempts)
        );
        Assert.Equal("""{"lines":"pear","by":"ada"}""", stuck.Steps[0].Input?.GetRawText());
        Assert.Equal(("notStarted", null), (stuck.Steps[1].Status, stuck.Steps[1].Output));

        await sagas.RetryStepAsync("skipped", "broken", "once more", Token);
        await UntilAsync("skipped", "stuckForward");
        var output = new { Parcels = new[] { new[] { new { Sku = "pear", Quantity = 3 } } } };
        await sagas.SkipStepAsync("skipped", "broken", "by hand", output, Token);
        var ended = View((object)await sagas.WaitAsync("skipped", Token));

        Assert.True(ended.IsCompleted, ended.Reason);
        Assert.Equal(["skipped", "completed"], ended.Steps.Select(step => step.Status));
        Assert.Equal(3, ended.Steps[1].Output?.GetProperty("pieces").GetInt32());
        var history = await HistoryAsync("skipped");
        Assert.Equal(Enumerable.Range(0, history.Count), history.Select(row => row.Sequence));
        Assert.Equal(("started", "ended"), (history[0].Event, history[^1].Event));
        Assert.Equal(ended.EndedAt!.Value, history[^1].At, TimeSpan.FromMilliseconds(1));
        Assert.Equal(2, history.Count(row => row.Event == "attemptFailed"));
        Assert.Equal(
            ["retry broken: once more", "skip broken: by hand"],
            history
                .Where(row => row.Event == "operator")
                .Select(row => $"{row.Json.GetProperty("action")} {row.Step}: {row.Reason}")
        );
    }

    [Fact]
    public async Task A_compensation_that_is_stuck_is_marked_as_undone()
    {
        await GetStuckAsync("marked");
        await sagas.CancelAsync("marked", Token);
        await UntilAsync("marked", "stuckBackward");

        await sagas.MarkUndoneAsync("marked", "broken", "nothing was taken", Token);

        var ended = View((object)await sagas.WaitAsync("marked", Token));
        Assert.Equal(("compensated", "undone"), (ended.Status, ended.Steps[0].Status));
    }

    [Fact]
    public async Task A_saga_is_paused_resumed_and_closed()
    {
        await sagas.DefineAsync("closed", 1, Steps, Token);
        await sagas.StartAsync("closed", "closed", Token);

        Assert.True((bool)(await sagas.PauseAsync("closed", Token)).IsPaused);
        await sagas.SignalAsync("closed", "other", Token);
        Assert.True(Assert.Single(await ListAsync(new() { Definition = "closed" })).IsPaused);
        Assert.False((bool)(await sagas.ResumeAsync("closed", Token)).IsPaused);
        Assert.Equal(
            ["started", "operator", "signalReceived", "operator"],
            (await HistoryAsync("closed")).Select(row => row.Event)
        );
        var closed = View((object)await sagas.CloseAsync("closed", "not wanted", Token));

        Assert.Equal(("closedManually", "closed by unnamed: not wanted"), (closed.Status, closed.Reason));
        Assert.NotNull(closed.EndedAt);
    }

    [Fact, OnlyInCi]
    public async Task A_list_has_all_pages_and_only_what_fits_its_filter()
    {
        await GetStuckAsync("listed");
        await Parallel.ForAsync(0, 101, Token, async (n, token) =>
            await sagas.StartAsync("listed", $"listed-{n}", n, token)
        );
        var all = new SagaFilter { Definition = "listed" };

        Assert.Equal(102, (await IdsAsync(all)).Distinct(StringComparer.Ordinal).Count());
        Assert.Equal(["listed"], await IdsAsync(all with { Status = "stuck,completed", Step = "broken" }));
        Assert.Empty(await IdsAsync(all with { Step = "ship" }));
        Assert.Empty(await IdsAsync(all with { OlderThan = TimeSpan.FromDays(1) }));
    }

    [Fact]
    public async Task What_is_wrong_is_refused()
    {
        await GetStuckAsync("refusing");
        var wildcard = Steps.Replace("[1]", "[*]", StringComparison.Ordinal);

        await RefusedAsync("invalid_request", () => sagas.DefineAsync("wild", 1, wildcard, Token));
        await RefusedAsync("saga_definition_not_found", () => sagas.StartAsync("wild", "wild", Token));
        await RefusedAsync("saga_not_found", () => sagas.PauseAsync("absent", Token));
        await RefusedAsync("saga_not_found", () => HistoryAsync("absent"));
        await RefusedAsync("invalid_request", () => sagas.SkipStepAsync("refusing", "absent", "why", Token));
        await RefusedAsync("invalid_request", () => sagas.RetryStepAsync("refusing", "..", "why", Token));
        await RefusedAsync("saga_state_conflict", () => sagas.MarkUndoneAsync("refusing", "ship", "why", Token));
        await RefusedAsync("invalid_request", () => IdsAsync(new() { Status = "stucked" }));
        await RefusedAsync("invalid_request", () => IdsAsync(new() { OlderThan = TimeSpan.FromDays(-1) }));
        await RefusedAsync("region_not_found", () => IdsAsync(new() { Region = "mars" }));
        await Assert.ThrowsAsync<ArgumentException>(() => (Task)sagas.CloseAsync("refusing", " ", Token));
    }

    /// <summary>Returns the code of the exception that a call must throw on this path.</summary>
    protected abstract Task<string> CodeOfAsync(Func<Task> refused);

    /// <summary>Returns the filter in the type of this path.</summary>
    protected abstract object FilterOf(SagaFilter filter);

    private static SagaView View(object value)
    {
        dynamic saga = value;
        var steps = ((IEnumerable<dynamic>)saga.Steps).Select(step => new StepView(
            step.Name,
            step.Status,
            step.FailedAttempts,
            step.Input,
            step.Output
        ));
        return new SagaView(saga.Status, saga.Reason, saga.IsCompleted, saga.EndedAt, steps.ToArray());
    }

    private async Task RefusedAsync(string code, Func<Task> call) => Assert.Equal(code, await CodeOfAsync(call));

    private async Task<List<EventView>> HistoryAsync(string id) =>
        await ((IAsyncEnumerable<dynamic>)sagas.HistoryAsync(id, Token))
            .Select(row => new EventView(row.Sequence, row.Event, row.At, row.Step, row.Reason, row.Json))
            .ToListAsync(Token);

    private async Task<List<ItemView>> ListAsync(SagaFilter filter) =>
        await ((IAsyncEnumerable<dynamic>)sagas.ListAsync((dynamic)FilterOf(filter), Token))
            .Select(saga => new ItemView(saga.Id, saga.IsPaused))
            .ToListAsync(Token);

    private async Task<List<string>> IdsAsync(SagaFilter filter) =>
        (await ListAsync(filter)).ConvertAll(saga => saga.Id);

    /// <summary>Starts a saga with a definition of the same name.</summary>
    private async Task<SagaView> GetStuckAsync(string id)
    {
        await sagas.DefineAsync(id, 1, Steps, Token);
        await sagas.StartAsync(id, id, new { Lines = new[] { new { Sku = "apple" }, new { Sku = "pear" } } }, Token);
        await sagas.SignalAsync(id, "go", new { By = "ada" }, Token);
        return await UntilAsync(id, "stuckForward");
    }

    private async Task<SagaView> UntilAsync(string id, string status)
    {
        using var limit = new CancellationTokenSource(Hanging.Limit);
        using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        SagaView saga;
        while ((saga = View((object)await sagas.GetAsync(id, Token))).Status != status)
            await polls.WaitForNextTickAsync(limit.Token);
        return saga;
    }

    private sealed record SagaView(
        string Status,
        string? Reason,
        bool IsCompleted,
        DateTimeOffset? EndedAt,
        StepView[] Steps
    );

    private sealed record StepView(
        string Name,
        string Status,
        int FailedAttempts,
        JsonElement? Input,
        JsonElement? Output
    );

    private sealed record EventView(
        int Sequence,
        string Event,
        DateTimeOffset At,
        string? Step,
        string? Reason,
        JsonElement Json
    );

    private sealed record ItemView(string Id, bool IsPaused);
}

[Collection(nameof(Databases))]
public sealed class ClientSagaOperationTests(Databases databases) : SagaOperationTests(databases.Client.Sagas)
{
    /// <summary>A program that imports both namespaces and names such a type would no longer compile.</summary>
    [Fact]
    public void No_saga_type_has_the_name_of_one_that_a_silo_sees()
    {
        static IEnumerable<string> NamesBeside(Type type) =>
            type
                .Assembly.ExportedTypes.Where(other => other.Namespace == type.Namespace && !other.IsNested)
                .Select(other => other.Name);

        Assert.Empty(NamesBeside(typeof(Saga)).Intersect(NamesBeside(typeof(Interfaces.Sagas.SagaSummary))));
        Assert.Empty(NamesBeside(typeof(Saga)).Intersect(NamesBeside(typeof(Engine.Sagas.SagaEvent))));
    }

    protected override async Task<string> CodeOfAsync(Func<Task> refused) =>
        (await Assert.ThrowsAsync<GrainDbException>(refused)).Code;

    protected override object FilterOf(SagaFilter filter) => filter;
}

[Collection(nameof(Databases))]
public sealed class LocalSagaOperationTests(Databases databases) : SagaOperationTests(databases.InSilo.Sagas)
{
    protected override async Task<string> CodeOfAsync(Func<Task> refused) =>
        JsonNamingPolicy.SnakeCaseLower.ConvertName(
            $"{(await Assert.ThrowsAsync<Interfaces.Errors.GrainDbException>(refused)).Failure.Code}"
        );

    protected override object FilterOf(SagaFilter filter) =>
        new LocalSagaFilter
        {
            Definition = filter.Definition,
            Status = filter.Status,
            Step = filter.Step,
            OlderThan = filter.OlderThan,
            Region = filter.Region,
        };
}
