using System.Net;
using System.Text.Json;

namespace GrainDb.Client.Tests;

/// <summary>Every way to delete tells whether the key existed, and the delete of an absent key is no change.</summary>
public abstract class ExistedTests(ClusterFixture fixture)
{
    private readonly GrainDbClient _db = fixture.Client;
    private readonly Keyspace<Blob> _texts = fixture.Client.Keyspace("default");

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private ClusterFixture Fixture => fixture;

    [Theory]
    [InlineData("client")]
    [InlineData("header")]
    [InlineData("batch")]
    [InlineData("one range")]
    [InlineData("two ranges")]
    [InlineData("interactive")]
    [InlineData("delegate")]
    public async Task Only_the_delete_of_a_strong_key_that_exists_is_a_change(string way)
    {
        var prefix = $"existed/{way.Replace(' ', '-')}/";
        var put = await _texts.PutAsync(prefix + "key", "1", cancellationToken: Ending);

        Assert.False(await DeleteAsync(way, "default", prefix + "absent"));
        Assert.True(await DeleteAsync(way, "default", prefix + "key"));
        Assert.False(await DeleteAsync(way, "default", prefix + "key"));

        await _texts.PutAsync(prefix + "last", "1", cancellationToken: Ending);
        var changes = await _texts.WatchAsync(prefix, put, Ending).Take(2).ToListAsync(Ending);
        Assert.Equal([prefix + "key", prefix + "last"], changes.Select(change => change.Key.ToString()));
        Assert.Empty(await _texts.HistoryAsync(prefix + "absent", Ending).ToListAsync(Ending));
        var history = await _texts.HistoryAsync(prefix + "key", Ending).ToListAsync(Ending);
        Assert.Equal([changes[0].Version, put], history.Select(version => version.Version));
    }

    private async Task<bool> DeleteAsync(string way, string keyspace, string key)
    {
        switch (way)
        {
            case "client":
                return keyspace == "carts"
                    ? await _db.EventualKeyspace(keyspace).DeleteIfExistsAsync(key, Ending)
                    : await _texts.DeleteIfExistsAsync(key, Ending);
            case "header":
                return await SendDeleteAsync($"/v1/kv/{keyspace}/{key}");
            case "batch":
                var batch = $$$"""{"ops":[{"delete":{"keyspace":"{{{keyspace}}}","key":"{{{key}}}"}}]}""";
                return (await PostAsync("/v1/batch", batch))
                    .GetProperty("results")[0]
                    .GetProperty("existed")
                    .GetBoolean();
            case "delegate":
                return await _db.TransactAsync(
                    txn => txn.DeleteIfExistsAsync(_texts, key, Ending),
                    cancellationToken: Ending
                );
            case "interactive":
                var id = (await PostAsync("/v1/txn", "{}")).GetProperty("id").GetString();
                var existed = await SendDeleteAsync($"/v1/txn/{id}/kv/{keyspace}/{key}");
                await fixture.PostAsync($"/v1/txn/{id}/commit", "");
                return existed;
            default:
                var request = new TransactionRequest().Delete(_texts, key);
                if (way == "two ranges")
                    request.Put(await fixture.SecondKeyspaceAsync(), key, "2");
                return (await _db.TransactAsync(request, Ending)).Existed(_texts, key);
        }
    }

    private async Task<JsonElement> PostAsync(string path, string json) =>
        JsonElement.Parse(await fixture.PostAsync(path, json));

    private async Task<bool> SendDeleteAsync(string path)
    {
        using var response = await fixture.Cluster.Nodes[0].Http.DeleteAsync(new Uri(path, UriKind.Relative), Ending);
        Assert.Equal(HttpStatusCode.NoContent, response.StatusCode);
        return bool.Parse(Assert.Single(response.Headers.GetValues("GrainDb-Existed")));
    }

    [Collection(nameof(SiloFixture))]
    public sealed class InSilo(SiloFixture silos) : ExistedTests(silos);

    public sealed class OverHttp(ClusterFixture cluster) : ExistedTests(cluster)
    {
        [Theory]
        [InlineData("client")]
        [InlineData("header")]
        [InlineData("batch")]
        public async Task The_delete_of_an_eventual_key_tells_whether_it_existed(string way)
        {
            var key = $"existed/{way}";
            Assert.False(await DeleteAsync(way, "carts", key));
            await _db.EventualKeyspace("carts")
                .At(EventualLevel.All)
                .PutAsync(key, "1", null, cancellationToken: Ending);

            Assert.True(await DeleteAsync(way, "carts", key));
            Assert.Empty((await _db.EventualKeyspace("carts").GetAsync(key, Ending)).Values);
        }

        [Fact]
        public async Task The_delete_of_a_counter_tells_whether_it_existed()
        {
            var hits = _db.Counters("hits");
            await hits.IncrementAsync("existed", cancellationToken: Ending);

            Assert.True(await hits.DeleteIfExistsAsync("existed", Ending));
            Assert.False(await hits.DeleteIfExistsAsync("existed", Ending));
        }

        [Theory]
        [InlineData("default")]
        [InlineData("second")]
        public async Task A_repeated_transaction_tells_the_same_of_deletes_and_expiries(string other)
        {
            await Fixture.SecondKeyspaceAsync();
            var key = $"existed/repeated/{other}";
            await _texts.PutAsync(key, "1", TimeSpan.FromHours(1), Ending);
            var request = $$$"""
                {"reads":[{"keyspace":"default","key":"{{{key}}}"}],
                 "writes":[{"delete":{"keyspace":"default","key":"{{{key}}}"}},
                           {"delete":{"keyspace":"{{{other}}}","key":"existed/never"}}]}
                """;

            var first = await Fixture.PostAsync("/v1/transact", request, idempotencyKey: key);

            using var answer = JsonDocument.Parse(first);
            var results = answer.RootElement.GetProperty("results");
            Assert.True(results[0].TryGetProperty("expiresAt", out _));
            Assert.True(results[1].GetProperty("existed").GetBoolean());
            Assert.False(results[2].GetProperty("existed").GetBoolean());
            Assert.Equal(first, await Fixture.PostAsync("/v1/transact", request, idempotencyKey: key));
        }
    }
}
