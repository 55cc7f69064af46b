namespace GrainDb.Client.Tests;

public sealed class EventualTests(ClusterFixture fixture)
{
    private readonly EventualKeyspace<string[]> _carts = fixture.Client.EventualKeyspace(
        "carts",
        ShopJson.Default.StringArray
    );
    private readonly EventualKeyspace<Blob> _texts = fixture.Client.EventualKeyspace("carts");
    private readonly CounterKeyspace _hits = fixture.Client.Counters("hits");

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Concurrent_values_stay_until_an_update_merges_them()
    {
        await _carts.PutAsync("siblings", ["milk"], context: null, cancellationToken: Ending);
        await _carts.PutAsync("siblings", ["eggs"], context: null, cancellationToken: Ending);
        Assert.Equal(2, (await _carts.GetAsync("siblings", Ending)).Values.Count);

        var merged = await _carts.UpdateAsync("siblings", found => [.. found.SelectMany(cart => cart).Order()], Ending);

        Assert.Equal(["eggs", "milk"], merged);
        Assert.Equal(merged, Assert.Single((await _carts.GetAsync("siblings", Ending)).Values));
    }

    [Fact]
    public async Task A_context_replaces_and_deletes_what_it_has_seen()
    {
        Assert.Null((await FindAsync("context")).Context);
        await _texts.PutAsync("context", "1", context: null, TimeSpan.FromHours(1), Ending);
        await _texts.PutAsync("context", "2", (await FindAsync("context")).Context, cancellationToken: Ending);
        var second = await FindAsync("context");
        Assert.Equal("2", Assert.Single(second.Values));

        await _texts.DeleteAsync("context", second.Context, Ending);

        var (values, context) = await FindAsync("context");
        Assert.Empty(values);
        Assert.NotNull(context);
    }

    [Fact]
    public async Task Each_increment_counts_once()
    {
        await Task.WhenAll(
            Enumerable.Range(1, 10).Select(by => _hits.IncrementAsync("counter", by, cancellationToken: Ending))
        );
        for (var attempt = 0; attempt < 2; attempt++)
            await _hits.IncrementAsync("counter", -5, "once", Ending);

        Assert.Equal(50, await _hits.GetAsync("counter", Ending));
        Assert.Equal(0, await _hits.GetAsync("missing", Ending));
    }

    [Fact]
    public async Task One_replica_is_enough_for_the_level_one()
    {
        var cache = fixture.Client.EventualKeyspace("cache");
        await cache.At(EventualLevel.One).PutAsync("level", "value", context: null, cancellationToken: Ending);

        Assert.Equal("value", Assert.Single((await cache.At(EventualLevel.All).GetAsync("level", Ending)).Values).Text);
    }

    private async Task<(string[] Values, string? Context)> FindAsync(Key key)
    {
        var found = await _texts.GetAsync(key, Ending);
        return ([.. found.Values.Select(value => value.Text)], found.Context);
    }
}
