using GrainDb.Client;

namespace GrainDb.Paths.Tests;

/// <summary>Timers, conditions and versions of definitions, over HTTP and in a silo.</summary>
/// <param name="sagas">The program under test.</param>
/// <param name="other">A client of the same database, which stands for another release of the program.</param>
/// <param name="name">Begins all names and ids, because two of these classes share a database.</param>
public abstract class SagaDefinitionTests(SagaClient sagas, SagaClient other, string name)
{
    private static readonly object Order = new { Lines = new[] { new { Sku = "pear", Quantity = 1 } }, Ships = true };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_saga_waits_for_its_timer_leaves_a_step_out_and_outlives_an_optional_one()
    {
        var id = $"{name}-members";
        await sagas.DefineAsync(
            id,
            1,
            """
            {"steps":[
              {"name":"check","service":"inventory","action":"reserve","needsUndo":false,"optional":true,
               "after":"100ms","input":{"lines":[{"sku":"never-stocked","quantity":1}]}},
              {"name":"pay","service":"payment","action":"charge","compensation":"refund","waitFor":"never",
               "if":{"path":"$.input.price?","notEquals":null}},
              {"name":"ship","service":"shipping","action":"create","kind":"pivot",
               "if":{"path":"$.input.ships","equals":true},
               "input":{"order":"$.id","customer":"$.input.customer?","lines":"$.input.lines"}}]}
            """,
            Token
        );

        var started = await sagas.StartAsync(id, id, Order, Token);
        var ended = await EndAsync(id);

        var history = await sagas.HistoryAsync(id, Token).ToListAsync(Token);
        Assert.Equal("completed", ended.Status);
        Assert.Equal(1, started.Version);
        Assert.Equal(["rejected", "leftOut", "completed"], ended.Steps.Select(step => step.Status));
        Assert.Equal("stepScheduled", history[1].Event);
        Assert.True(history[1].At >= history[0].At.AddMilliseconds(100));
    }

    [Fact]
    public async Task A_misspelled_path_stops_sagas_that_can_then_be_cancelled_or_moved()
    {
        var id = $"{name}-misspelled";
        await sagas.DefineAsync(id, 1, Ship("$.input.Lines"), Token);
        var stuck = await sagas.StartAsync(id, id, Order, Token);
        await sagas.StartAsync(id, $"{id}-2", Order, Token);

        await sagas.CancelAsync($"{id}-2", "changed her mind", Token);
        await RefusedAsync("saga_definition_not_found", () => sagas.MoveAsync(id, 2, "corrected", Token));
        await RefusedAsync("invalid_request", () => sagas.MoveAsync(id, 0, "corrected", Token));
        await sagas.DefineAsync(id, 2, Ship("$.input.lines"), Token);
        await sagas.MoveAsync(id, 2, "corrected", Token);
        var (moved, cancelled) = (await EndAsync(id), await EndAsync($"{id}-2"));

        Assert.Equal(("stuckForward", "notStarted"), (stuck.Status, stuck.Steps[0].Status));
        Assert.Contains("'$.input.Lines' finds nothing", stuck.Reason, StringComparison.Ordinal);
        Assert.Equal(("compensated", "turned back by unnamed: changed her mind"), (cancelled.Status, cancelled.Reason));
        Assert.Equal(("completed", 2), (moved.Status, moved.Version));
        Assert.Equal(moved, await sagas.GetAsync(id, Token));
        await RefusedAsync("saga_state_conflict", () => sagas.MoveAsync($"{id}-2", 2, "too late", Token));
    }

    [Fact]
    public async Task A_program_starts_the_version_that_it_has_defined_or_named()
    {
        var id = $"{name}-versions";
        await other.DefineAsync(id, 3, Ship("$.input.lines"), Token);
        var undefined = await sagas.StartAsync(id, $"{id}-a", Order, Token);
        await sagas.DefineAsync(id, 2, Ship("$.input.lines"), Token);
        await sagas.DefineAsync(id, 1, Ship("$.input.lines"), Token);

        var defined = await sagas.StartAsync(id, $"{id}-b", Order, Token);
        var repeated = await sagas.StartAsync(id, $"{id}-a", Order, Token);
        sagas.UseVersion(id, 1);
        var named = await sagas.StartAsync(id, $"{id}-c", Order, Token);

        Assert.Equal((3, 2, 3, 1), (undefined.Version, defined.Version, repeated.Version, named.Version));
        await RefusedAsync("idempotency_mismatch", () => sagas.StartAsync(id, $"{id}-a", "another input", Token));
    }

    private static string Ship(string lines) =>
        $$"""
            {"steps":[{"name":"ship","service":"shipping","action":"create","compensation":"cancel",
                       "input":{"order":"$.id","lines":"{{lines}}"} }]}
            """;

    private static async Task RefusedAsync(string code, Func<Task> call) =>
        Assert.Equal(code, (await Assert.ThrowsAsync<GrainDbException>(call)).Code);

    private Task<Saga> EndAsync(string id) => sagas.WaitAsync(id, Token).WaitAsync(Hanging.Limit, Token);

    [Collection(nameof(Databases))]
    public sealed class InNode(Databases databases)
        : SagaDefinitionTests(databases.InCluster.Sagas, databases.Client.Sagas, "node");

    [Collection(nameof(Databases))]
    public sealed class OverHttp(Databases databases)
        : SagaDefinitionTests(databases.Client.Sagas, databases.InCluster.Sagas, "http");
}
