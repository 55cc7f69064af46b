using System.Text.Json;
using System.Text.RegularExpressions;
using GrainDb.Client;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cli.Tests;

/// <summary>Leaders that commit together meet by themselves, as a program, HTTP and the command see it.</summary>
[OnlyInCi]
public sealed class LeaderColocationTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Transfers_bring_two_leaders_to_one_node_until_an_operator_parts_them()
    {
        await using var cluster = await GrainDbCluster.StartAsync();
        var http = cluster.Nodes[0].Http;
        using var created = await http.PutAsJsonAsync("/v1/keyspaces/bank", new { splitKeys = new[] { "m" } }, Token);
        created.EnsureSuccessStatusCode();
        var primaries = Array.ConvertAll(await RangesAsync(), PrimaryOf);
        Assert.NotEqual(primaries[0], primaries[1]);

        // One program is outside, and one in a silo. Neither may notice a handover.
        using var outside = new GrainDbClient(cluster.Nodes[0].Address.ToString());
        var inside = cluster.Nodes[1].Services.GetRequiredService<GrainDbClient>();
        using var enough = new CancellationTokenSource();
        var transfers = Task.WhenAll(
            Enumerable.Range(0, 8).Select(task => TransferAsync(task < 4 ? outside : inside, task, enough.Token))
        );
        var ranges = await UntilLeadersAsync(leaders => leaders[0] is not null && leaders[0] == leaders[1]);

        Assert.Equal(primaries, Array.ConvertAll(ranges, PrimaryOf));
        var moved = Assert.Single(ranges, range => LeaderOf(range) != PrimaryOf(range));
        var other = Assert.Single(ranges, range => LeaderOf(range) == PrimaryOf(range)).GetProperty("id");
        Assert.Equal($"[{other}]", moved.GetProperty("colocatedWith").GetRawText());
        Assert.Equal($"it commits together with range {other}", moved.GetProperty("leaderReason").GetString());
        var user = new User(cluster.Nodes[0].Address.ToString());
        var row = $@"\n{moved.GetProperty("id")} +bank +{PrimaryOf(moved)} +{LeaderOf(moved)} +it commits together";
        await UntilAsync(async () =>
            Regex.IsMatch((await user.RunAsync("status")).Text, row, RegexOptions.NonBacktracking)
        );

        foreach (var range in ranges)
        {
            var path = $"/v1/ranges/{range.GetProperty("id")}/transfer-leader";
            using var asked = await http.PostAsJsonAsync(path, new { node = PrimaryOf(range) }, Token);
            asked.EnsureSuccessStatusCode();
        }

        ranges = await UntilLeadersAsync(leaders => leaders.SequenceEqual(primaries));
        Assert.All(ranges, range => Assert.True(range.GetProperty("pinned").GetBoolean()));
        Assert.All(ranges, range => Assert.False(range.TryGetProperty("leaderReason", out _)));

        await enough.CancelAsync();
        var bank = outside.Keyspace<long>("bank");
        foreach (var (task, count) in (await transfers).Index())
        {
            Assert.Equal(-count, (await bank.GetAsync($"a{task}", cancellationToken: Token))!.Value);
            Assert.Equal(count, (await bank.GetAsync($"z{task}", cancellationToken: Token))!.Value);
        }

        async Task<JsonElement[]> RangesAsync() =>
            [
                .. (await http.GetFromJsonAsync<JsonElement>("/v1/ranges?keyspace=bank", Token))
                    .GetProperty("ranges")
                    .EnumerateArray(),
            ];

        async Task<JsonElement[]> UntilLeadersAsync(Func<string?[], bool> areRight)
        {
            JsonElement[] seen = [];
            await UntilAsync(async () =>
                areRight(Array.ConvertAll(seen = await RangesAsync(), LeaderOf)) || transfers.IsFaulted
            );
            if (transfers.IsFaulted)
                await transfers;
            return seen;
        }
    }

    private static async Task UntilAsync(Func<Task<bool>> holds)
    {
        using var limit = new CancellationTokenSource(Hanging.Limit);
        using var poll = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (!await holds())
            await poll.WaitForNextTickAsync(limit.Token);
    }

    private static string? PrimaryOf(JsonElement range) =>
        range.GetProperty("replicas")[0].GetProperty("node").GetString();

    private static string? LeaderOf(JsonElement range) => range.GetProperty("leader").GetString();

    /// <returns>How many transfers it has made.</returns>
    private static async Task<long> TransferAsync(GrainDbClient db, int task, CancellationToken enough)
    {
        var bank = db.Keyspace<long>("bank");
        var count = 0L;
        do
        {
            await db.TransactAsync(
                async txn =>
                {
                    var from = await txn.GetAsync(bank, $"a{task}");
                    var to = await txn.GetAsync(bank, $"z{task}");
                    await txn.PutAsync(bank, $"a{task}", (from?.Value ?? 0) - 1);
                    await txn.PutAsync(bank, $"z{task}", (to?.Value ?? 0) + 1);
                },
                cancellationToken: Token
            );
            count++;
        } while (!enough.IsCancellationRequested);
        return count;
    }
}
