using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using GrainDb.Client;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Testing.Tests;

/// <summary>What turns a saga back, and what an HTTP service then learns.</summary>
[OnlyInCi]
public sealed class SagaCauseTests
{
    private const string Order = """
        {"steps":[{"name":"accept","service":"shop","action":"accept","compensation":"decline"},
                  {"name":"stock","service":"shop","action":"check","needsUndo":false},
                  {"name":"ship","service":"shop","action":"check","kind":"pivot","after":"1h"}]}
        """;

    private const string SoldOut = """{"reason":"sold out","missing":["pear"]}""";

    private readonly ConcurrentDictionary<string, string> _causes = new(StringComparer.Ordinal);
    private int _refusedCalls;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_rejection_or_a_cancellation_reaches_the_compensation_and_an_outage_causes_none()
    {
        var shop = new TestSagaService("shop") { Actions = { ["accept"] = "decline", ["check"] = null } };
        shop.Respond(Respond);
        await using var cluster = await GrainDbCluster.StartAsync(
            new()
            {
                Nodes = 1,
                SagaServices = [shop],
                LongestSagaPause = TimeSpan.Zero,
            }
        );
        var sagas = cluster.Nodes[0].Services.GetRequiredService<GrainDbClient>().Sagas;
        await sagas.DefineAsync("order", 1, Order, Token);

        foreach (var id in new[] { "rejected", "plain", "cancelled", "away" })
            await sagas.StartAsync("order", id, Token);
        await sagas.CancelAsync("cancelled", "too dear", Token);
        using var limit = new CancellationTokenSource(Hanging.Limit);
        using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (await sagas.GetAsync("away", Token) is { Step: not "ship", EndedAt: null })
            await polls.WaitForNextTickAsync(limit.Token);
        await cluster.ClockAsync(TimeSpan.FromHours(1));

        foreach (var id in new[] { "rejected", "plain", "cancelled", "away" })
        {
            var ended = await sagas.WaitAsync(id, Token).WaitAsync(Hanging.Limit, Token);
            Assert.Equal(id == "away" ? "completed" : "compensated", ended.Status);
        }

        Assert.Equal(
            $$"""{"kind":"rejected","step":"stock","reason":"sold out","details":{{SoldOut}}}""",
            _causes["rejected"]
        );
        Assert.Equal("""{"kind":"rejected","step":"stock","reason":"answered 422"}""", _causes["plain"]);
        Assert.Equal("""{"kind":"cancelled","reason":"too dear"}""", _causes["cancelled"]);
    }

    private HttpResponseMessage Respond(JsonElement call)
    {
        var saga = call.GetProperty("saga").GetString()!;
        if (call.TryGetProperty("cause", out var cause))
            _causes[saga] = cause.GetRawText();
        if (call.GetProperty("step").GetString() != "stock" || saga == "cancelled")
            return new(HttpStatusCode.OK);
        if (saga != "away")
            return new(HttpStatusCode.UnprocessableEntity)
            {
                Content = new StringContent(saga == "plain" ? "no JSON" : SoldOut),
            };

        // With the real pauses, so many attempts would take about ten minutes.
        if (Interlocked.Increment(ref _refusedCalls) <= 50)
            return new(HttpStatusCode.ServiceUnavailable);
        return new(HttpStatusCode.OK);
    }
}
