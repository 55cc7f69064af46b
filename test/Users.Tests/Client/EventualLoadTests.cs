using System.Net;
using GrainDb.Client.Http;

namespace GrainDb.Client.Tests;

/// <summary><c>PutManyAsync</c> in eventual keyspaces.</summary>
public sealed class EventualLoadTests(ClusterFixture fixture)
{
    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task One_request_stores_thousands_of_rows_and_each_replaces_the_siblings_of_its_key()
    {
        using var handler = new WatchedHandler();
        using var db = Connect(handler);
        var keys = db.EventualKeyspace<int>(await CreateAsync("loaded"));
        await keys.PutAsync("7", -1, context: null, cancellationToken: Ending);
        await keys.PutAsync("7", -2, context: null, cancellationToken: Ending);
        var rows = Enumerable.Range(0, 2500).Select(number => ((Key)$"{number}", number)).Prepend(("9", -3));
        handler.Seen.Clear();

        Assert.Equal(2501, await keys.PutManyAsync(rows, TimeSpan.FromHours(1), Ending));

        Assert.Equal("/v1/load", Assert.Single(handler.Seen).AbsolutePath);
        var listed = await keys.ListAsync(cancellationToken: Ending).ToListAsync(Ending);
        Assert.Equal(2500, listed.Count);
        Assert.All(listed, entry => Assert.Equal(entry.Key.ToString(), $"{Assert.Single(entry.Value.Values)}"));
        Assert.All(listed, entry => Assert.NotNull(entry.Value.ExpiresAt));
    }

    [Fact]
    public async Task Small_rows_replace_values_that_do_not_fit_into_one_page_of_a_replica()
    {
        var keys = fixture.Client.EventualKeyspace(await CreateAsync("loaded-large"));
        var names = Enumerable.Range(0, 16).Select(number => (Key)$"{number}").ToList();
        await keys.PutManyAsync(names.Select(key => (key, (Blob)new string('x', 100_000))), cancellationToken: Ending);

        await keys.PutManyAsync(names.Select(key => (key, (Blob)"small")), cancellationToken: Ending);

        var listed = await keys.ListAsync(cancellationToken: Ending).ToListAsync(Ending);
        Assert.Equal(16, listed.Count);
        Assert.All(listed, entry => Assert.Equal("small", Assert.Single(entry.Value.Values).Text));
    }

    [Fact]
    public async Task Rows_go_one_by_one_to_a_node_that_takes_no_frames()
    {
        using var handler = new WatchedHandler
        {
            Around = (request, send) =>
                request.RequestUri!.AbsolutePath == "/v1/load"
                    ? Task.FromResult(new HttpResponseMessage(HttpStatusCode.NotFound))
                    : send(),
        };
        using var db = Connect(handler);
        var keys = db.EventualKeyspace("carts");
        await keys.PutAsync("one-by-one/a", "old", context: null, cancellationToken: Ending);

        await keys.PutManyAsync([("one-by-one/a", "1"), ("one-by-one/b", "2")], cancellationToken: Ending);

        Assert.Equal("1", Assert.Single((await keys.GetAsync("one-by-one/a", Ending)).Values).Text);
        Assert.Equal("2", Assert.Single((await keys.GetAsync("one-by-one/b", Ending)).Values).Text);
    }

    [Theory]
    [InlineData("hits", 1, "unsupported_for_family")]
    [InlineData("absent", 1, "keyspace_not_found")]
    [InlineData("carts", (1 << 20) + 1, "value_too_large")]
    public async Task A_refused_load_has_stored_nothing(string keyspace, int bytes, string code)
    {
        var keys = fixture.Client.EventualKeyspace(keyspace);

        var refusal = await Assert.ThrowsAsync<GrainDbException>(() =>
            keys.PutManyAsync([("refused", new byte[bytes])], cancellationToken: Ending)
        );

        Assert.Equal((code, Outcome.NotApplied), (refusal.Code, refusal.Outcome));
    }

    [Fact]
    public async Task A_strong_keyspace_gets_no_row()
    {
        var keys = fixture.Client.EventualKeyspace("default");

        var refusal = await Assert.ThrowsAsync<GrainDbException>(() =>
            keys.PutManyAsync([("not-eventual", "1")], cancellationToken: Ending)
        );

        Assert.Equal("unsupported_for_family", refusal.Code);
        Assert.Null(await fixture.Client.Keyspace("default").GetAsync("not-eventual", Ending));
    }

    private GrainDbClient Connect(WatchedHandler handler) =>
        new(new Transport(ClusterFixture.OptionsFor(fixture.Cluster), handler, TimeProvider.System));

    private async Task<string> CreateAsync(string name)
    {
        await fixture.CreateAsync($"/v1/keyspaces/{name}", """{"family":"eventual","partitions":2}""");
        return name;
    }
}
