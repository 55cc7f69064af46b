using GrainDb.Client;

namespace GrainDb.Paths.Tests;

/// <summary>A user's silo serves eventual keyspaces only on its HTTP port.</summary>
[Collection(nameof(Databases))]
public sealed class ListingInSiloTests(Databases databases)
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_port_of_a_silo_loads_and_lists()
    {
        using var db = new GrainDbClient($"http://127.0.0.1:{databases.Silo.HttpPort};Timeout=60");
        var cache = db.EventualKeyspace<int>("cache");

        await cache.PutManyAsync([("listed/1", 1), ("listed/2", 2), ("unlisted", 3)], cancellationToken: Token);

        var listed = await cache.ListAsync("listed/", Token).ToListAsync(Token);
        Assert.Equal([1, 2], listed.SelectMany(entry => entry.Value.Values).Order());
    }
}
