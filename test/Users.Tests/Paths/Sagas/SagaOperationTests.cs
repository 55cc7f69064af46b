using GrainDb.Client;

namespace GrainDb.Paths.Tests;

/// <summary>
/// What a program can do with a saga, over HTTP and in a silo. The inventory cannot read the input of
/// <c>broken</c>.
/// </summary>
public abstract class SagaOperationTests(SagaClient sagas)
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
        var ended = await sagas.WaitAsync("skipped", Token);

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

        var ended = await sagas.WaitAsync("marked", Token);
        Assert.Equal(("compensated", "undone"), (ended.Status, ended.Steps[0].Status));
    }

    [Fact]
    public async Task A_saga_is_paused_resumed_and_closed()
    {
        await sagas.DefineAsync("closed", 1, Steps, Token);
        await sagas.StartAsync("closed", "closed", Token);

        Assert.True((await sagas.PauseAsync("closed", Token)).IsPaused);
        await sagas.SignalAsync("closed", "other", Token);
        Assert.True(Assert.Single(await ListAsync(new() { Definition = "closed" })).IsPaused);
        Assert.False((await sagas.ResumeAsync("closed", Token)).IsPaused);
        Assert.Equal(
            ["started", "operator", "signalReceived", "operator"],
            (await HistoryAsync("closed")).Select(row => row.Event)
        );
        var closed = await sagas.CloseAsync("closed", "not wanted", Token);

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
    public async Task Sagas_are_found_newest_first_by_the_beginning_of_their_id_their_version_and_their_start()
    {
        await sagas.DefineAsync("found", 1, Steps, Token);
        var first = await sagas.StartAsync("found", "found.ada.1", new { Sku = "pear" }, Token);
        await sagas.StartAsync("found", "found.bob.1", Token);
        await sagas.DefineAsync("found", 2, Steps, Token);
        var last = await sagas.StartAsync("found", "found.ada.2", Token);
        var all = new SagaFilter { Definition = "found" };

        Assert.Equal(("pear", null), (first.Input?.GetProperty("sku").GetString(), last.Input));
        Assert.Equal(first.StartedAt, (await ListAsync(all))[^1].StartedAt);
        Assert.Equal(["found.ada.2", "found.bob.1", "found.ada.1"], await IdsAsync(all));
        Assert.Equal(["found.ada.2", "found.ada.1"], await IdsAsync(new() { Prefix = "found.ada." }));
        Assert.Equal(["found.bob.1", "found.ada.1"], await IdsAsync(all with { Version = 1 }));
        Assert.Equal(["found.ada.2"], await IdsAsync(all with { Since = last.StartedAt.ToOffset(new(2, 0, 0)) }));
        Assert.Empty(await IdsAsync(all with { Since = last.StartedAt.AddMilliseconds(1) }));
        Assert.Equal(3, (await IdsAsync(all with { Since = DateTimeOffset.MinValue })).Count);
        await RefusedAsync("invalid_request", () => IdsAsync(new() { Version = 0 }));
        await RefusedAsync("invalid_request", () => IdsAsync(new() { Prefix = new string('a', 129) }));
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
        await Assert.ThrowsAsync<ArgumentException>(() => sagas.CloseAsync("refusing", " ", Token));
    }

    private static async Task RefusedAsync(string code, Func<Task> call) =>
        Assert.Equal(code, (await Assert.ThrowsAsync<GrainDbException>(call)).Code);

    private async Task<List<SagaHistoryEvent>> HistoryAsync(string id) =>
        await sagas.HistoryAsync(id, Token).ToListAsync(Token);

    private async Task<List<SagaListItem>> ListAsync(SagaFilter filter) =>
        await sagas.ListAsync(filter, Token).ToListAsync(Token);

    private async Task<List<string>> IdsAsync(SagaFilter filter) =>
        (await ListAsync(filter)).ConvertAll(saga => saga.Id);

    /// <summary>Starts a saga with a definition of the same name.</summary>
    private async Task<Saga> GetStuckAsync(string id)
    {
        await sagas.DefineAsync(id, 1, Steps, Token);
        await sagas.StartAsync(id, id, new { Lines = new[] { new { Sku = "apple" }, new { Sku = "pear" } } }, Token);
        await sagas.SignalAsync(id, "go", new { By = "ada" }, Token);
        return await UntilAsync(id, "stuckForward");
    }

    private async Task<Saga> UntilAsync(string id, string status)
    {
        using var limit = new CancellationTokenSource(Hanging.Limit);
        using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        Saga saga;
        while ((saga = await sagas.GetAsync(id, Token)).Status != status)
            await polls.WaitForNextTickAsync(limit.Token);
        return saga;
    }

    [Collection(nameof(Databases))]
    public sealed class InSilo(Databases databases) : SagaOperationTests(databases.InSilo.Sagas);

    [Collection(nameof(Databases))]
    public sealed class OverHttp(Databases databases) : SagaOperationTests(databases.Client.Sagas);
}
