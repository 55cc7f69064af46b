using System.Collections.Concurrent;
using System.Text.Json;
using GrainDb.Client;
using GrainDb.Faults.Clusters;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace GrainDb.Faults.Scenarios;

/// <summary>
/// The last release begins four equal sets of sagas, and ends the first set itself. Each other set goes on after one
/// more node is upgraded, and must end like the first: with the same status, events and calls of its service.
/// </summary>
public sealed class UpgradeSagaTests
{
    /// <summary>The path of <c>discount</c> finds nothing, and <c>pay</c> has the release's default attempts.</summary>
    private const string Order = """
        {"steps":[
          {"name":"hold","service":"partner","action":"do","compensation":"undo","input":{"status":200}},
          {"name":"pay","service":"partner","action":"do","compensation":"undo","waitFor":"go",
           "retry":{"firstPause":"10ms","longestPause":"50ms"},
           "input":{"status":"$.input.status","discount":"$.input.Discount"}}]}
        """;

    private const string Expiring = """
        {"deadline":"40s",
         "steps":[{"name":"hold","service":"partner","action":"do","compensation":"undo","waitFor":"go"}]}
        """;

    private const string WithTimer = """
        {"steps":[{"name":"hold","service":"partner","action":"do","compensation":"undo","after":"1m"}]}
        """;

    /// <summary>The status with which the service responds to <c>pay</c>, and how the saga then ends.</summary>
    private static readonly (string Name, int Status, string End)[] Cases =
    [
        ("paid", 200, "completed"),
        ("rejected", 422, "compensated"),
        ("failing", 500, "compensated"),
        ("cancelled", 200, "compensated"),
    ];

    private readonly ConcurrentQueue<JsonElement> _calls = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Sagas_of_the_last_release_end_as_they_would_have_at_each_stage_of_an_upgrade()
    {
        var (release, url) = (UpgradeTests.Release(), $"http://127.0.0.1:{TestPorts.Take()}");
        await using var partner = await StartPartnerAsync(url);
        var settings = new Dictionary<string, string>
        {
            ["GrainDb__SagaTargets__0"] = url,
            ["GrainDb__SagaServices__partner__Url"] = $"{url}/calls",
            ["GrainDb__SagaServices__partner__Actions__do"] = "undo",
        };
        await using var cluster = await FaultCluster.StartAsync(
            3,
            new LoopbackNetwork { HasOwnMembership = true },
            node => (node.Program, node.Environment) = (release, settings),
            Token
        );

        // The first node is upgraded first, and the last one last.
        using var early = new GrainDbClient($"{cluster.Nodes[0].Url};Timeout=60");
        using var late = new GrainDbClient($"{cluster.Nodes[2].Url};Timeout=60");
        await late.Sagas.DefineAsync("order", 1, Order, Token);
        await late.Sagas.DefineAsync("expiring", 1, Expiring, Token);
        foreach (var (set, each) in Enumerable.Range(0, 4).SelectMany(_ => Cases, (set, each) => (set, each)))
        {
            var id = $"{each.Name}-{set}";
            await late.Sagas.StartAsync("order", id, new { status = each.Status, discount = 20 }, Token);
            await cluster.UntilAsync($"{id} waits", async () =>
                await late.Sagas.GetAsync(id, Token) is { Status: "waiting", Step: "pay" }
            );
        }

        var byRelease = await EndAsync(late, set: 0);
        foreach (var (upgraded, node) in cluster.Nodes.Index())
        {
            for (var number = 0; number < 6; number++)
                await late.Sagas.StartAsync("expiring", $"expiring-{upgraded}-{number}", Token);
            var refusal = await Assert.ThrowsAsync<GrainDbException>(() =>
                early.Sagas.DefineAsync("timer", 1, WithTimer, Token)
            );
            Assert.Contains("after", refusal.Message, StringComparison.Ordinal);

            await node.StopAsync(Token);
            node.Program = GrainDbProcess.Binary;
            node.Start();
            await node.MayStopAsync(Token);

            await early.Sagas.DefineAsync("order", 1, Order, Token); // as the application does at each start
            Assert.Equal(byRelease, await EndAsync(early, set: upgraded + 1));
        }

        // A list wakes no saga, so the database must find the deadlines that the release has stored.
        var expired = new SagaFilter { Definition = "expiring", Status = "compensated" };
        await cluster.UntilAsync("all deadlines pass", async () =>
            await early.Sagas.ListAsync(expired, Token).CountAsync(Token) == 3 * 6
        );
        await early.Sagas.DefineAsync("timer", 1, WithTimer, Token);
    }

    /// <summary>Lets the sagas of a set go on, and returns all that they have done.</summary>
    private async Task<List<string>> EndAsync(GrainDbClient db, int set)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Token);
        limit.CancelAfter(Hanging.Limit);
        var lines = new List<string>();
        foreach (var (name, _, end) in Cases)
        {
            var id = $"{name}-{set}";
            await (name == "cancelled" ? db.Sagas.CancelAsync(id, Token) : db.Sagas.SignalAsync(id, "go", Token));
            var saga = await db.Sagas.WaitAsync(id, limit.Token);
            Assert.Equal((id, end), (id, saga.Status));

            await foreach (var entry in db.Sagas.HistoryAsync(id, Token))
                lines.Add($"{name}: {entry.Event} {entry.Step}");
            lines.AddRange(
                _calls
                    .Where(call => call.GetProperty("saga").GetString() == id)
                    .Select(call => call.GetRawText().Replace(id, name, StringComparison.Ordinal))
                    .Distinct(StringComparer.Ordinal)
            );
        }

        return lines;
    }

    private async Task<WebApplication> StartPartnerAsync(string url)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        var partner = builder.Build();
        partner.Urls.Add(url);
        partner.MapPost("/calls", (JsonElement call) =>
        {
            _calls.Enqueue(call);
            var isUndo = call.GetProperty("action").GetString() == "undo";
            var status = isUndo ? 200 : call.GetProperty("input").GetProperty("status").GetInt32();
            return Results.Json(new { reason = "as asked" }, statusCode: status);
        });
        await partner.StartAsync(Token);
        return partner;
    }
}
