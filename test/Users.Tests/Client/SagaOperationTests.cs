namespace GrainDb.Client.Tests;

/// <summary>What a program can do with a saga. The inventory cannot read the input of <c>broken</c>.</summary>
public sealed class SagaOperationTests(ClusterFixture fixture)
{
    private const string Steps = """
        {"steps":[{"name":"broken","service":"inventory","action":"reserve","compensation":"release","waitFor":"go",
                   "input":{"lines":"$.input.lines[1].sku","by":"$.signals.go.by"}},
                  {"name":"ship","service":"shipping","action":"create","compensation":"cancel",
                   "input":{"order":"$.id","lines":"$.steps.broken.parcels[0]"}}]}
        """;

    private readonly SagaClient _sagas = fixture.Client.Sagas;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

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

        await _sagas.RetryStepAsync("skipped", "broken", "once more", Token);
        await UntilAsync("skipped", "stuckForward");
        var output = new { Parcels = new[] { new[] { new { Sku = "pear", Quantity = 3 } } } };
        await _sagas.SkipStepAsync("skipped", "broken", "by hand", output, Token);
        var ended = await _sagas.WaitAsync("skipped", Token);

        Assert.True(ended.IsCompleted, ended.Reason);
        Assert.Equal(["skipped", "completed"], ended.Steps.Select(step => step.Status));
        Assert.Equal(3, ended.Steps[1].Output?.GetProperty("pieces").GetInt32());
        var history = await _sagas.HistoryAsync("skipped", Token).ToListAsync(Token);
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
        await _sagas.CancelAsync("marked", Token);
        await UntilAsync("marked", "stuckBackward");

        await _sagas.MarkUndoneAsync("marked", "broken", "nothing was taken", Token);

        var ended = await _sagas.WaitAsync("marked", Token);
        Assert.Equal(("compensated", "undone"), (ended.Status, ended.Steps[0].Status));
    }

    [Fact]
    public async Task A_saga_is_paused_resumed_and_closed()
    {
        await _sagas.DefineAsync("closed", 1, Steps, Token);
        await _sagas.StartAsync("closed", "closed", Token);

        Assert.True((await _sagas.PauseAsync("closed", Token)).IsPaused);
        await _sagas.SignalAsync("closed", "other", Token);
        Assert.True((await _sagas.ListAsync(new() { Definition = "closed" }, Token).SingleAsync(Token)).IsPaused);
        Assert.False((await _sagas.ResumeAsync("closed", Token)).IsPaused);
        Assert.Equal(
            ["started", "operator", "signalReceived", "operator"],
            (await _sagas.HistoryAsync("closed", Token).ToListAsync(Token)).Select(row => row.Event)
        );
        var closed = await _sagas.CloseAsync("closed", "not wanted", Token);

        Assert.Equal(("closedManually", "closed by unnamed: not wanted"), (closed.Status, closed.Reason));
        Assert.NotNull(closed.EndedAt);
    }

    [Fact, OnlyInCi]
    public async Task A_list_has_all_pages_and_only_what_fits_its_filter()
    {
        await GetStuckAsync("listed");
        await Parallel.ForAsync(0, 101, Token, async (n, token) =>
            await _sagas.StartAsync("listed", $"listed-{n}", n, token)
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

        await RefusedAsync("invalid_request", () => _sagas.DefineAsync("wild", 1, wildcard, Token));
        await RefusedAsync("saga_definition_not_found", () => _sagas.StartAsync("wild", "wild", Token));
        await RefusedAsync("saga_not_found", () => _sagas.PauseAsync("absent", Token));
        await RefusedAsync("saga_not_found", async () => await _sagas.HistoryAsync("absent", Token).ToListAsync(Token));
        await RefusedAsync("invalid_request", () => _sagas.SkipStepAsync("refusing", "absent", "why", Token));
        await RefusedAsync("invalid_request", () => _sagas.RetryStepAsync("refusing", "..", "why", Token));
        await RefusedAsync("saga_state_conflict", () => _sagas.MarkUndoneAsync("refusing", "ship", "why", Token));
        await RefusedAsync("invalid_request", () => IdsAsync(new() { Status = "stucked" }));
        await RefusedAsync("invalid_request", () => IdsAsync(new() { OlderThan = TimeSpan.FromDays(-1) }));
        await RefusedAsync("region_not_found", () => IdsAsync(new() { Region = "mars" }));
        await Assert.ThrowsAsync<ArgumentException>(() => _sagas.CloseAsync("refusing", " ", Token));
    }

    private static async Task RefusedAsync(string code, Func<Task> call) =>
        Assert.Equal(code, (await Assert.ThrowsAsync<GrainDbException>(call)).Code);

    private async Task<List<string>> IdsAsync(SagaFilter filter) =>
        await _sagas.ListAsync(filter, Token).Select(saga => saga.Id).ToListAsync(Token);

    /// <summary>Starts a saga with a definition of the same name.</summary>
    private async Task<Saga> GetStuckAsync(string id)
    {
        await _sagas.DefineAsync(id, 1, Steps, Token);
        await _sagas.StartAsync(id, id, new { Lines = new[] { new { Sku = "apple" }, new { Sku = "pear" } } }, Token);
        await _sagas.SignalAsync(id, "go", new { By = "ada" }, Token);
        return await UntilAsync(id, "stuckForward");
    }

    private async Task<Saga> UntilAsync(string id, string status)
    {
        using var limit = new CancellationTokenSource(Hanging.Limit);
        using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        Saga saga;
        while ((saga = await _sagas.GetAsync(id, Token)).Status != status)
            await polls.WaitForNextTickAsync(limit.Token);
        return saga;
    }
}
