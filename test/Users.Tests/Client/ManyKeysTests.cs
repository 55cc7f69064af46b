using System.Net;
using System.Text;
using System.Text.Json;
using GrainDb.Client.Http;

namespace GrainDb.Client.Tests;

public abstract class ManyKeysTests(ClusterFixture fixture)
{
    private readonly Keyspace<long> _numbers = fixture.Client.Keyspace("default", ShopJson.Default.Int64);

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private ClusterFixture Fixture => fixture;

    [Fact]
    public async Task More_rows_than_a_batch_are_stored_counted_paged_and_deleted()
    {
        var range = KeyRange.Prefix("many/");
        await _numbers.PutAsync("many0", 1, cancellationToken: Ending);

        Assert.Equal(2101, await _numbers.PutManyAsync([.. Rows("many/", 2100), ("many/2099", -1)], null, Ending));

        Assert.Equal(2100, await _numbers.CountAsync(range, Ending));
        Assert.Equal(2, await _numbers.CountAsync(KeyRange.Between("many/0001", "many/0003"), Ending));
        Assert.Equal(
            [7, null, -1, 7],
            (await _numbers.GetManyAsync(["many/0007", "many/none", "many/2099", "many/0007"], Ending)).Select(entry =>
                entry?.Value
            )
        );
        Assert.Equal(new Key("many/2099"), await _numbers.ScanKeysAsync(range.Reversed(), Ending).FirstAsync(Ending));
        var first = await _numbers.ScanPageAsync(range, 2, cancellationToken: Ending);

        Assert.Equal(2100, await _numbers.DeleteRangeAsync(range, Ending));

        Assert.Equal(0, await _numbers.CountAsync(range, Ending));
        Assert.True(await _numbers.ExistsAsync("many0", Ending));
        Assert.False(await _numbers.ExistsAsync("many/0000", Ending));
        using var other = new GrainDbClient(ClusterFixture.OptionsFor(fixture.Cluster));
        var second = await other.Keyspace<long>("default").ScanPageAsync(range, 3, first.Cursor, Ending);
        Assert.Equal([0, 1, 2, 3, 4], first.Items.Concat(second.Items).Select(entry => entry.Value));
        Assert.Equal(first.ReadTimestamp, second.ReadTimestamp);
    }

    [Fact, OnlyInCi]
    public async Task A_feed_the_past_and_an_index_see_each_key_of_a_long_deletion_go()
    {
        const int Gone = 12_000;
        var name = $"long-deletion-{Guid.NewGuid():N}";
        await fixture.Client.CreateKeyspaceAsync(name, cancellationToken: Ending);
        var items = fixture.Client.Keyspace<Item>(name);
        await items.CreateIndexAsync("by-group", prefix: default, [item => item.Group], Ending);
        var rows = Enumerable.Range(0, Gone + 100).Select(i => ((Key)$"i/{i:00000}", new Item(i % 100)));
        await items.PutManyAsync(rows, null, Ending);
        Assert.Equal(121, await items.Query().Where(item => item.Group == 7).CountAsync(Ending));
        var before = (await items.ScanPageAsync(KeyRange.All, 1, cancellationToken: Ending)).ReadTimestamp;
        var watched = items.WatchAsync(from: before, cancellationToken: Ending).Take(Gone).ToListAsync(Ending);

        Assert.Equal(Gone, await items.DeleteRangeAsync(KeyRange.Between("i/", $"i/{Gone}"), Ending));
        await items.PutAsync("i/00008", new(7), cancellationToken: Ending);

        Assert.Equal(2, await items.Query().Where(item => item.Group == 7).CountAsync(Ending));
        Assert.Equal(1, await items.Query().Where(item => item.Group == 8).CountAsync(Ending));
        Assert.Equal(Gone + 100, await items.CountAsync(KeyRange.All, before, progress: null, Ending));
        var changes = await watched;
        Assert.Equal(rows.Take(Gone).Select(row => row.Item1), changes.Select(change => change.Key));
        Assert.All(changes, change => Assert.True(change.IsDeleted));
        await fixture.Client.DeleteKeyspaceAsync(name, Ending);
    }

    [Fact]
    public async Task A_failed_batch_says_how_many_rows_are_stored()
    {
        var texts = fixture.Client.Keyspace("default");
        (Key, Blob)[] rows = [("partly/1", "a"), ("partly/2", "b"), ("partly/3", new byte[2 << 20]), ("partly/4", "d")];

        var failure = await Assert.ThrowsAsync<GrainDbException>(() => texts.PutManyAsync(rows, null, Ending));

        Assert.Equal(("value_too_large", Outcome.Unknown, 2), (failure.Code, failure.Outcome, failure.Stored));
        Assert.Equal(2, await texts.CountAsync(KeyRange.Prefix("partly/"), Ending));
    }

    [Fact]
    public async Task Only_All_deletes_all_keys_and_a_deleted_keyspace_is_no_longer_listed()
    {
        await fixture.Client.CreateKeyspaceAsync("doomed", cancellationToken: Ending);
        var doomed = fixture.Client.Keyspace<long>("doomed");
        await doomed.PutManyAsync([.. Rows("", 3), (new Key(new byte[1]), 0)], null, Ending);

        foreach (var mistake in new[] { KeyRange.Prefix(""), KeyRange.Between("", null), KeyRange.Between("0", "") })
        {
            var refused = await Assert.ThrowsAsync<GrainDbException>(() => doomed.DeleteRangeAsync(mistake, Ending));
            Assert.Equal(("invalid_request", Outcome.NotApplied), (refused.Code, refused.Outcome));
        }

        Assert.Equal(1, await doomed.DeleteRangeAsync(KeyRange.Between("0001", "0002"), Ending));
        Assert.Equal(3, await doomed.DeleteRangeAsync(KeyRange.All, Ending));
        var listed = await fixture.Client.ListKeyspacesAsync(Ending);
        Assert.Contains(new KeyspaceInfo("doomed", KeyspaceKind.Strong, IsSystem: false), listed);
        Assert.Contains(new KeyspaceInfo("hits", KeyspaceKind.Counters, IsSystem: false), listed);

        await fixture.Client.DeleteKeyspaceAsync("doomed", Ending);

        Assert.DoesNotContain(await fixture.Client.ListKeyspacesAsync(Ending), each => each.Name == "doomed");
        var missing = await Assert.ThrowsAsync<GrainDbException>(() => doomed.ExistsAsync("key", Ending));
        Assert.Equal("keyspace_not_found", missing.Code);
    }

    [Fact]
    public async Task A_source_that_fails_says_how_many_rows_are_stored()
    {
        var rows = Rows("source/", 15_000).Select(row => row.Item2 < 12_000 ? row : throw new IOException("broken"));

        var failure = await Assert.ThrowsAsync<IOException>(() => _numbers.PutManyAsync(rows, null, Ending));

        Assert.Equal(10_000L, failure.Data["Stored"]);
    }

    [LongFact]
    public async Task One_request_counts_more_keys_than_a_page_of_a_query_passes()
    {
        await _numbers.PutManyAsync(Rows("counted/", 100_001), null, Ending);

        var page = JsonElement.Parse(
            await fixture
                .Cluster.Nodes[0]
                .Http.GetStringAsync(new Uri("/v1/count/default?prefix=counted/", UriKind.Relative), Ending)
        );

        Assert.Equal((100_001, false), (page.GetProperty("count").GetInt32(), page.TryGetProperty("cursor", out _)));
        Assert.Equal(100_001, await _numbers.CountAsync(KeyRange.Prefix("counted/"), Ending));
    }

    [Fact, OnlyInCi]
    public async Task A_long_scan_has_its_rows_in_order_and_fails_at_the_value_of_another_type()
    {
        const int Rows = 8_500,
            Odd = 4_321;
        var rows = Enumerable.Range(0, Rows).Select(i => (Key: new Key($"long/{i:0000}"), Value: (long)i)).ToList();
        await _numbers.PutManyAsync(rows, null, Ending);
        var scan = _numbers.ScanAsync(KeyRange.Prefix("long/"));
        Assert.Equal(rows, await scan.Select(entry => (entry.Key, entry.Value)).ToListAsync(Ending));

        await fixture.Client.Keyspace<string>("default").PutAsync(rows[Odd].Key, "text", cancellationToken: Ending);

        Assert.Equal(Odd, await scan.Take(Odd).CountAsync(Ending));
        var read = 0;
        var failure = await Assert.ThrowsAsync<ValueFormatException>(async () =>
        {
            await foreach (var entry in scan.WithCancellation(Ending))
                Assert.Equal(read++, entry.Value);
        });
        Assert.Equal((Odd, rows[Odd].Key), (read, failure.Key));
    }

    [Fact]
    public async Task Split_keys_may_come_in_any_order()
    {
        await fixture.Client.CreateKeyspaceAsync("months", cancellationToken: Ending);

        await fixture.Client.SetSplitKeysAsync("months", ["m", "c", "m"], Ending);

        var months = JsonElement.Parse(
            await fixture.Cluster.Nodes[0].Http.GetStringAsync("/v1/keyspaces/months", Ending)
        );
        Assert.Equal("""["c","m"]""", months.GetProperty("splitKeys").GetRawText());
        await fixture.Client.DeleteKeyspaceAsync("months", Ending);
    }

    private static IEnumerable<(Key, long)> Rows(string prefix, int count) =>
        Enumerable.Range(0, count).Select(i => (new Key($"{prefix}{i:0000}"), (long)i));

    private sealed record Item(int Group);

    [Collection(nameof(SiloFixture))]
    public sealed class InSilo(SiloFixture silos) : ManyKeysTests(silos);

    public sealed class OverHttp(ClusterFixture cluster) : ManyKeysTests(cluster)
    {
        [Theory, OnlyInCi]
        [InlineData("by-range", """{"partitioning":"range","splitKeys":["k/0500","k/1050"]}""")]
        [InlineData("by-hash", """{"partitioning":"hash","partitions":4}""")]
        public async Task A_repeated_deletion_deletes_nothing_more_although_it_finds_keys_of_other_ranges(
            string name,
            string settings
        )
        {
            var http = Fixture.Cluster.Nodes[0].Http;
            using var body = new StringContent(settings, Encoding.UTF8, "application/json");
            using var created = await http.PutAsync(new Uri($"/v1/keyspaces/{name}", UriKind.Relative), body, Ending);
            Assert.Equal(HttpStatusCode.Created, created.StatusCode);
            var keyspace = Fixture.Client.Keyspace<long>(name);
            await keyspace.PutManyAsync([.. Rows("k/", 1100), ("other", 1)], null, Ending);

            var first = await DeleteAsync("first", cursor: null);
            var again = await DeleteAsync("first", cursor: null);

            Assert.InRange(first.Deleted, 1, 1000);
            Assert.Equal((first.Deleted, false, true), (again.Deleted, first.IsReplay, again.IsReplay));
            Assert.Equal(1100 - first.Deleted, await keyspace.CountAsync(KeyRange.Prefix("k/"), Ending));
            var deleted = first.Deleted;
            for (var (step, cursor) = (2, again.Cursor); cursor is not null; step++)
            {
                var next = await DeleteAsync($"step-{step}", cursor);
                Assert.Equal((next.Deleted, true), WithoutCursor(await DeleteAsync($"step-{step}", cursor)));
                deleted += next.Deleted;
                cursor = next.Cursor;
            }

            Assert.Equal(1100, deleted);
            Assert.Equal(1, await keyspace.CountAsync(KeyRange.All, Ending));

            static (int, bool) WithoutCursor((int Deleted, string? Cursor, bool IsReplay) answer) =>
                (answer.Deleted, answer.IsReplay);

            async Task<(int Deleted, string? Cursor, bool IsReplay)> DeleteAsync(string key, string? cursor)
            {
                using var request = new HttpRequestMessage(
                    HttpMethod.Post,
                    Call.WithCursor($"/v1/delete/{name}?prefix=k/", cursor)
                );
                request.Headers.Add("Idempotency-Key", key);
                using var response = await http.SendAsync(request, Ending);
                var answer = JsonElement.Parse(await response.Content.ReadAsStringAsync(Ending));
                Assert.True(response.IsSuccessStatusCode, answer.ToString());
                return (
                    answer.GetProperty("deleted").GetInt32(),
                    answer.TryGetProperty("cursor", out var next) ? next.GetString() : null,
                    response.Headers.Contains("GrainDb-Idempotent-Replay")
                );
            }
        }

        [Fact]
        public void A_range_tells_its_keys_to_a_fake()
        {
            Key[] keys = ["a", "a/1", "b", "c"];

            Assert.Equal(["a", "a/1"], keys.Where(KeyRange.Prefix("a").Reversed().Contains));
            Assert.Equal(["a/1", "b"], keys.Where(KeyRange.Between("a/1", "c").Contains));
            Assert.Equal(["b", "c"], keys.Where(KeyRange.Between("b", null).Contains));
        }
    }
}
