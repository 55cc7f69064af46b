using System.Net;
using System.Text.Json.Nodes;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>Release c5bed4e8 added runs, leases, and the rows of the providers for Orleans.</summary>
public abstract class ReleaseWithRunsTests(ReleaseData data) : LaterReleaseDataTests(data)
{
    private protected static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public void The_archive_has_runs()
    {
        using var unopened = new ReleaseArchive(Data.Release);
        Assert.NotEmpty(Directory.GetFiles(unopened["data"], "*.run", SearchOption.AllDirectories));
    }

    [Theory]
    [InlineData("checkpointed")]
    [InlineData("logged")]
    public Task A_lease_still_holds_its_keys(string keyspace) =>
        Data.Server.AssertLeaseHoldsItsKeysAsync(keyspace, Data.Archive.Text($"{keyspace}.lease"));

    [Theory]
    [InlineData("checkpointed")]
    [InlineData("logged")]
    public async Task A_lease_that_has_ended_stays_ended(string keyspace) =>
        Assert.Equal(410, (await Data.ReadAsync($"/v1/leases/{Data.Archive.Text($"{keyspace}.ended")}")).Status);

    /// <summary>Each subclass calls it, because a suite finds a long test by the class in its file.</summary>
    private protected async Task AssertSiloGoesOnAsync()
    {
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        await using var silo = StartSilo(url, "Faults=true");
        await silo.AnswersAsync($"{url}/ready", HttpStatusCode.OK, Token);

        Assert.Equal("[7]", (await AskAsync("counters/reminded"))["operations"]!.ToJsonString());
        await UntilAsync("listeners/waiting", tally => tally["operations"]!.ToJsonString() == "[8]");
        await UntilAsync("counters/reminded", tally => (int)tally["reminders"]! > 0);

        async Task<JsonNode> AskAsync(string path) =>
            JsonNode.Parse(await silo.AnswersAsync($"{url}/{path}", HttpStatusCode.OK, Token))!;

        async Task UntilAsync(string path, Func<JsonNode, bool> holds)
        {
            using var limit = new CancellationTokenSource(Hanging.Limit);
            using var turns = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
            while (!holds(await AskAsync(path)))
                await turns.WaitForNextTickAsync(limit.Token);
        }
    }

    private protected GrainDbProcess StartSilo(string url, params string[] settings) =>
        GrainDbProcess.StartThrough(
            [Path.Combine(Repository.Root, "test/Tools/OrleansApp/bin/Debug/net11.0/GrainDb.OrleansApp")],
            Data.Archive["."],
            new Dictionary<string, string>(),
            [
                "Provider=graindb",
                $"Connection={Data.Server.Urls[Data.Server.Node]};Key={Data.Archive.AdminKey};Timeout=60",
                $"SiloPort={TestPorts.Take()}",
                $"Urls={url}",
                .. settings,
            ]
        );
}
