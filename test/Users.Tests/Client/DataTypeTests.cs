using System.Net;
using GrainDb.Client.Http;

namespace GrainDb.Client.Tests;

public sealed class DataTypeTests(ClusterFixture fixture)
{
    private readonly GrainDbClient _db = fixture.Client;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_set_keeps_concurrent_additions_until_they_are_removed()
    {
        var sets = _db.Sets("tags");
        string[] elements = ["a", "b", "ü\"\n"];
        await sets.RemoveAsync("set", ["a"], Ending);
        await sets.AddAsync("set", [], Ending);

        await Task.WhenAll(elements.Select(element => sets.AddAsync("set", [element], Ending)));
        await sets.RemoveAsync("set", ["b", "missing"], Ending);

        Assert.Equal(["a", "ü\"\n"], (await sets.GetAsync("set", Ending)).Order());
        await sets.DeleteAsync("set", Ending);
        Assert.Empty(await sets.GetAsync("set", Ending));
    }

    [Fact]
    public async Task Writes_of_sets_and_maps_get_no_content_back()
    {
        var posts = new PostRecorder();
        using var db = new GrainDbClient(
            new Transport(ClusterFixture.OptionsFor(fixture.Cluster), posts, TimeProvider.System)
        );

        await db.Sets("tags").AddAsync("minimal", ["a", "b"], Ending);
        await db.Sets("tags").RemoveAsync("minimal", ["a"], Ending);
        await db.Maps<int>("profiles").SetAsync("minimal", "age", 36, Ending);

        Assert.Equal(Enumerable.Repeat(HttpStatusCode.NoContent, 3), posts.Successes);
        Assert.Equal(["b"], await db.Sets("tags").GetAsync("minimal", Ending));
    }

    [Fact]
    public async Task A_map_changes_field_by_field()
    {
        var maps = _db.Maps<Order>("profiles");
        var key = new Key(new byte[] { 0, 255 });

        await maps.SetManyAsync(
            key,
            [new("A", new("Ada", 1)), new("B", new("Bob", 2)), new("C", new("Cy", 3))],
            Ending
        );
        await maps.SetAsync(key, "A", new("Ada", 4), Ending);
        await maps.RemoveAsync(key, ["B"], Ending);

        Assert.Equal(
            new Dictionary<string, Order> { ["A"] = new("Ada", 4), ["C"] = new("Cy", 3) },
            await maps.GetAsync(key, Ending)
        );
        await Assert.ThrowsAsync<ValueFormatException>(() => _db.Maps<int>("profiles").GetAsync(key, Ending));
        await maps.DeleteAsync(key, Ending);
        Assert.Empty(await maps.GetAsync(key, Ending));
    }

    [Theory]
    [InlineData(KeyspaceKind.Strong, "readers names the home 'moon'")]
    [InlineData(KeyspaceKind.Counters, "'moon' is named twice")]
    public async Task The_regions_of_a_new_keyspace_reach_the_database(KeyspaceKind kind, string refusal) =>
        Assert.Contains(
            refusal,
            (
                await Assert.ThrowsAsync<GrainDbException>(() =>
                    _db.CreateKeyspaceInAsync("far", ["moon", "moon"], kind, Ending)
                )
            ).Detail,
            StringComparison.Ordinal
        );

    [Fact]
    public async Task A_register_has_its_newest_value()
    {
        await _db.CreateKeyspaceAsync("flags", KeyspaceKind.Registers, Ending);
        var flags = _db.Registers<bool?>("flags");

        await flags.SetAsync("dark", value: true, Ending);
        await flags.SetAsync("dark", value: false, Ending);

        Assert.False(await flags.GetAsync("dark", Ending));
        await flags.DeleteAsync("dark", Ending);
        Assert.Null(await flags.GetAsync("dark", Ending));
    }

    [Fact]
    public async Task A_deleted_counter_begins_at_zero()
    {
        var hits = _db.Counters("hits");
        await hits.IncrementAsync("deleted", 5, cancellationToken: Ending);

        await hits.DeleteAsync("deleted", Ending);
        await hits.IncrementAsync("deleted", cancellationToken: Ending);

        Assert.Equal(1, await hits.GetAsync("deleted", Ending));
    }

    [Fact]
    public async Task Creating_a_keyspace_again_accepts_the_settings_of_an_operator()
    {
        using var settings = new StringContent("""{"retention":"2h"}""", null, "application/json");
        using var created = await fixture
            .Cluster.Nodes[0]
            .Http.PutAsync(new Uri("/v1/keyspaces/tuned", UriKind.Relative), settings, Ending);
        created.EnsureSuccessStatusCode();

        await _db.CreateKeyspaceAsync("tuned", KeyspaceKind.Strong, Ending);
        Assert.Equal(
            "keyspace_exists",
            (
                await Assert.ThrowsAsync<GrainDbException>(() =>
                    _db.CreateKeyspaceAsync("tuned", KeyspaceKind.Siblings, Ending)
                )
            ).Code
        );
    }

    [Fact]
    public async Task A_keyspace_keeps_its_kind()
    {
        await _db.Counters("hits").IncrementAsync("kind", cancellationToken: Ending);

        await _db.CreateKeyspaceAsync("hits", KeyspaceKind.Counters, Ending);
        Assert.Equal(
            "keyspace_exists",
            (
                await Assert.ThrowsAsync<GrainDbException>(() =>
                    _db.CreateKeyspaceAsync("hits", KeyspaceKind.LastWriterWins, Ending)
                )
            ).Code
        );
        await Assert.ThrowsAsync<InvalidOperationException>(() => _db.Sets("hits").DeleteAsync("kind", Ending));
    }

    private sealed class PostRecorder() : DelegatingHandler(new SocketsHttpHandler())
    {
        public List<HttpStatusCode> Successes { get; } = [];

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            var response = await base.SendAsync(request, cancellationToken);
            if (request.Method == HttpMethod.Post && response.IsSuccessStatusCode)
                Successes.Add(response.StatusCode);
            return response;
        }
    }
}
