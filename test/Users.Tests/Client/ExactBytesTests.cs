using System.Text;
using System.Text.Json;

namespace GrainDb.Client.Tests;

public abstract class ExactBytesTests(ClusterFixture fixture)
{
    private const string Text = " {\n  \"a\": 1\r\n}\n";

    private static readonly Blob Stored = new(Encoding.UTF8.GetBytes(Text), "application/json");

    private readonly Keyspace<Blob> _blobs = fixture.Client.Keyspace("default");

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private ClusterFixture Fixture => fixture;

    [Fact]
    public async Task Every_read_of_a_blob_gives_the_stored_bytes()
    {
        var before = await _blobs.PutAsync("exact", "before", cancellationToken: Ending);
        await _blobs.PutAsync("exact/1", Stored, cancellationToken: Ending);
        var range = KeyRange.Prefix("exact/");

        Blob[] read =
        [
            (await _blobs.GetAsync("exact/1", Ending))!.Value,
            (await _blobs.ScanAsync(range).SingleAsync(Ending)).Value,
            (await _blobs.ScanPageAsync(range, 1, cancellationToken: Ending)).Items[0].Value,
            (await _blobs.GetManyAsync(["exact/1"], Ending))[0]!.Value,
            (await _blobs.HistoryAsync("exact/1", Ending).SingleAsync(Ending)).Value,
            (await _blobs.WatchAsync("exact/", before, Ending).FirstAsync(Ending)).Value,
            await fixture.Client.TransactAsync(
                async txn => (await txn.ScanAsync(_blobs, range).SingleAsync(Ending)).Value,
                cancellationToken: Ending
            ),
        ];

        Assert.Equal(Enumerable.Repeat(Stored, 7), read);
    }

    [Collection(nameof(SiloFixture))]
    public sealed class InSilo(SiloFixture silos) : ExactBytesTests(silos);

    public sealed class OverHttp(ClusterFixture cluster) : ExactBytesTests(cluster)
    {
        [Fact]
        public async Task Siblings_have_the_stored_bytes()
        {
            var carts = Fixture.Client.EventualKeyspace("carts");
            await carts.PutAsync("exact", Stored, context: null, cancellationToken: Ending);
            await carts.PutAsync("exact", Stored, context: null, cancellationToken: Ending);

            Assert.Equal([Stored, Stored], (await carts.GetAsync("exact", Ending)).Values);
        }

        [Theory]
        [InlineData("history", "/v1/history/default/KEY?", null)]
        [InlineData("watch", "/v1/watch/default?prefix=KEY&wait=50s&from=FROM&", null)]
        [InlineData("transact", "/v1/transact?", """{"reads":[{"keyspace":"default","key":"KEY"}]}""")]
        [InlineData("batch", "/v1/batch?", """{"ops":[{"get":{"keyspace":"default","key":"KEY"}}]}""")]
        public async Task A_route_embeds_json_unless_it_is_asked_for_exact_values(
            string name,
            string path,
            string? body
        )
        {
            var key = $"exactly/{name}";
            var from = await _blobs.PutAsync("exactly", "before", cancellationToken: Ending);
            await _blobs.PutAsync(key, Stored, cancellationToken: Ending);

            Assert.Contains("\"json\":", await AskAsync(""), StringComparison.Ordinal);
            Assert.Contains(
                """
                "value":" {\n  \"a\": 1\r\n}\n"
                """,
                await AskAsync("exact=true"),
                StringComparison.Ordinal
            );

            async Task<string> AskAsync(string query)
            {
                using var request = new HttpRequestMessage(
                    body is null ? HttpMethod.Get : HttpMethod.Post,
                    Fill(path) + query
                );
                request.Content = body is null
                    ? null
                    : new StringContent(Fill(body), Encoding.UTF8, "application/json");
                using var response = await Fixture.Cluster.Nodes[0].Http.SendAsync(request, Ending);
                return JsonElement.Parse(await response.Content.ReadAsStringAsync(Ending)).GetRawText();
            }

            string Fill(string text) =>
                text.Replace("KEY", key, StringComparison.Ordinal).Replace("FROM", from, StringComparison.Ordinal);
        }
    }
}
