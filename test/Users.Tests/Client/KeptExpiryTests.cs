using System.Text.Json;

namespace GrainDb.Client.Tests;

public abstract class KeptExpiryTests(ClusterFixture fixture)
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly GrainDbClient _db = fixture.Client;
    private readonly Keyspace<Blob> _texts = fixture.Client.Keyspace("default");

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private ClusterFixture Fixture => fixture;

    [Theory]
    [InlineData("put")]
    [InlineData("update")]
    [InlineData("batch")]
    [InlineData("one range")]
    [InlineData("two ranges")]
    [InlineData("interactive")]
    public async Task A_put_keeps_the_exact_expiry(string way)
    {
        var (expiring, lasting, absent) = ($"kept/{way}/expiring", $"kept/{way}/lasting", $"kept/{way}/absent");
        await _texts.PutAsync(expiring, "1", Hour, Ending);
        await _texts.PutAsync(lasting, "1", cancellationToken: Ending);
        var expiry = Assert.NotNull((await _texts.GetAsync(expiring, Ending))!.ExpiresAt);

        foreach (
            var (key, expected) in ((string, DateTimeOffset?)[])[(expiring, expiry), (lasting, null), (absent, null)]
        )
        {
            await KeepAsync(way, key);
            var entry = (await _texts.GetAsync(key, Ending))!;
            Assert.Equal(("2", expected), (entry.Value.Text, entry.ExpiresAt));
            Assert.Equal(entry, await _texts.ScanAsync(KeyRange.Prefix(key)).SingleAsync(Ending));
        }
    }

    [Fact]
    public async Task A_transaction_keeps_the_expiry_of_its_own_write()
    {
        await _texts.PutAsync("own/deleted", "1", Hour, Ending);

        await _db.TransactAsync(
            async txn =>
            {
                await txn.PutAsync(_texts, "own/put", "1", Hour, Ending);
                await txn.PutAsync(_texts, "own/put", "2", Ttl.Keep, Ending);
                await txn.DeleteAsync(_texts, "own/deleted", Ending);
                await txn.PutAsync(_texts, "own/deleted", "2", Ttl.Keep, Ending);
            },
            cancellationToken: Ending
        );

        var put = await _texts.HistoryAsync("own/put", Ending).FirstAsync(Ending);
        Assert.Equal(put.Time + Hour, put.ExpiresAt);
        Assert.Null((await _texts.GetAsync("own/deleted", Ending))!.ExpiresAt);
    }

    private async Task KeepAsync(string way, string key)
    {
        switch (way)
        {
            case "update" when await _texts.GetAsync(key, Ending) is { } read:
                Assert.NotNull(await _texts.TryUpdateAsync(key, "2", read.Version, Ttl.Keep, Ending));
                break;
            case "put" or "update":
                await _texts.PutAsync(key, "2", Ttl.Keep, Ending);
                break;
            case "batch":
                await fixture.PostAsync(
                    "/v1/batch",
                    $$$"""{"ops":[{"put":{"keyspace":"default","key":"{{{key}}}","value":"2","ttl":"keep"}}]}"""
                );
                break;
            case "interactive":
                await _db.TransactAsync(
                    txn => txn.PutAsync(_texts, key, "2", Ttl.Keep, Ending),
                    cancellationToken: Ending
                );
                break;
            default:
                var request = new TransactionRequest().Put(_texts, key, "2", Ttl.Keep);
                if (way == "two ranges")
                    request.Put(await fixture.SecondKeyspaceAsync(), key, "2");
                await _db.TransactAsync(request, Ending);
                break;
        }
    }

    [Collection(nameof(SiloFixture))]
    public sealed class InSilo(SiloFixture silos) : KeptExpiryTests(silos);

    public sealed class OverHttp(ClusterFixture cluster) : KeptExpiryTests(cluster)
    {
        private EventualKeyspace<Blob> Carts => _db.EventualKeyspace("carts");

        [Fact]
        public async Task An_eventual_update_keeps_the_latest_expiry()
        {
            await Carts.PutAsync("kept", "late", context: null, 2 * Hour, Ending);
            var latest = Assert.NotNull((await Carts.GetAsync("kept", Ending)).ExpiresAt);
            await Carts.PutAsync("kept", "early", context: null, Hour, Ending);
            Assert.Equal(latest, (await Carts.GetAsync("kept", Ending)).ExpiresAt);

            await Carts.UpdateAsync("kept", _ => "merged", Ending);

            var merged = await Carts.GetAsync("kept", Ending);
            Assert.Equal(("merged", latest), (Assert.Single(merged.Values).Text, merged.ExpiresAt));
            await Carts.PutAsync("kept", "for ever", context: null, cancellationToken: Ending);
            await Carts.UpdateAsync("kept", _ => "merged", Ending);
            Assert.Null((await Carts.GetAsync("kept", Ending)).ExpiresAt);
        }

        [Fact]
        public async Task Resolving_a_conflict_keeps_the_expiry()
        {
            await _db.CreateKeyspaceAsync("resolved", KeyspaceKind.Siblings, Ending);
            var values = _db.EventualKeyspace("resolved").At(EventualLevel.All);
            await values.PutAsync("k", "1", context: null, Hour, Ending);
            await values.PutAsync("k", "2", context: null, Hour, Ending);
            await values.UpdateAsync("k", _ => "3", Ending);
            var expiry = Assert.NotNull((await values.GetAsync("k", Ending)).ExpiresAt);
            var list = new Uri("/v1/conflicts?keyspace=resolved", UriKind.Relative);
            var conflicts = JsonElement.Parse(await Fixture.Cluster.Nodes[0].Http.GetStringAsync(list, Ending));

            var id = conflicts.GetProperty("conflicts")[0].GetProperty("id").GetString();
            await Fixture.PostAsync($"/v1/conflicts/{id}/resolve", """{"value":"4"}""");

            var resolved = await values.GetAsync("k", Ending);
            Assert.Equal(("4", expiry), (Assert.Single(resolved.Values).Text, resolved.ExpiresAt));
        }

        [Fact]
        public async Task An_eventual_put_refuses_to_keep_an_expiry_and_stores_nothing()
        {
            var refused = await Assert.ThrowsAsync<GrainDbException>(() =>
                Carts.PutAsync("not kept", "1", context: null, Ttl.Keep, Ending)
            );

            Assert.Equal("unsupported_for_family", refused.Code);
            Assert.Empty((await Carts.GetAsync("not kept", Ending)).Values);
        }
    }
}
