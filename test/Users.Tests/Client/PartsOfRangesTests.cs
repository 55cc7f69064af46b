using System.Net;
using System.Text.Json.Nodes;
using System.Web;
using GrainDb.Client.Http;

namespace GrainDb.Client.Tests;

/// <summary>Counts and deletions over several ranges.</summary>
public sealed class PartsOfRangesTests(ClusterFixture fixture) : IAsyncLifetime
{
    private const int Keys = 6000;

    private static readonly KeyRange Inside = KeyRange.Prefix("k/");
    private static readonly string[] SplitKeys = ["a", "k/4", "k/5", "k0"];

    private readonly string _name = $"parts-{Guid.NewGuid():N}";
    private readonly WatchedHandler _network = new();
    private GrainDbClient _watched = null!;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private Keyspace<long> Direct => fixture.Client.Keyspace<long>(_name);

    private Keyspace<long> Watched => _watched.Keyspace<long>(_name);

    private int DeletionSteps => _network.Seen.Count(uri => uri.AbsolutePath == $"/v1/delete/{_name}");

    public ValueTask InitializeAsync()
    {
        _watched = new(new Transport(ClusterFixture.OptionsFor(fixture.Cluster), _network, TimeProvider.System));
        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        _watched.Dispose();
        _network.Dispose();
        await fixture.Client.DeleteKeyspaceAsync(_name, Ending);
    }

    [Fact]
    public async Task All_requests_of_a_count_read_the_snapshot_of_the_first()
    {
        await FillAsync(new { splitKeys = SplitKeys });
        EndFirstPageAfterOneKey(meanwhile: () => Direct.PutManyAsync([("k/1/late", 1), ("k/9/late", 1)], null, Ending));
        var shown = new List<long>();

        Assert.Equal(Keys, await Watched.CountAsync(Inside, asOf: null, shown.Add, Ending));

        Assert.Equal([1], shown);
    }

    [Theory, OnlyInCi]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_count_fails_if_its_keyspace_is_deleted_between_its_requests(bool isCreatedAgain)
    {
        await FillAsync(new { splitKeys = SplitKeys });
        EndFirstPageAfterOneKey(meanwhile: async () =>
        {
            await fixture.Client.DeleteKeyspaceAsync(_name, Ending);
            if (isCreatedAgain)
                await fixture.Client.CreateKeyspaceAsync(_name, cancellationToken: Ending);
        });

        var failed = await Assert.ThrowsAsync<GrainDbException>(() => Watched.CountAsync(Inside, Ending));

        Assert.Equal("snapshot_too_old", failed.Code);
        await fixture.Client.CreateKeyspaceAsync(_name, cancellationToken: Ending);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_deletion_takes_one_step_for_each_range_and_stays_within_its_bounds(bool isHashed)
    {
        await FillAsync(isHashed ? new { partitioning = "hash", partitions = 3 } : new { splitKeys = SplitKeys });

        Assert.Equal(Keys, await Watched.DeleteRangeAsync(Inside, Ending));

        Assert.Equal(4, DeletionSteps); // the first one scans, and ends in the first range
        var left = await Direct.ScanKeysAsync(KeyRange.All, Ending).Select(key => $"{key}").ToListAsync(Ending);
        Assert.Equal(["k", "k0"], left.Order(StringComparer.Ordinal));
        Assert.Equal(2, await Watched.DeleteRangeAsync(KeyRange.All, Ending));
        Assert.Equal(5, DeletionSteps); // a small deletion is one request, wherever its keys lie
    }

    /// <summary>Also stores the neighbours of <see cref="Inside"/>. Each range's first key exists.</summary>
    private async Task FillAsync(object settings)
    {
        using var created = await fixture
            .Cluster.Nodes[0]
            .Http.PutAsJsonAsync(new Uri($"/v1/keyspaces/{_name}", UriKind.Relative), settings, Ending);
        Assert.Equal(HttpStatusCode.Created, created.StatusCode);
        var keys = Enumerable.Range(0, Keys).Select(number => $"k/{number}").Concat(["k", "k0"]);
        await Direct.PutManyAsync(keys.Select(key => ((Key)key, 1L)), null, Ending);
    }

    /// <summary>A count has a cursor of its own only when it is late, but it accepts that of a scan.</summary>
    private void EndFirstPageAfterOneKey(Func<Task> meanwhile) =>
        _network.Around = async (request, send) =>
        {
            var response = await send();
            var query = HttpUtility.ParseQueryString(request.RequestUri!.Query);
            if (query["prefix64"] is null || query["cursor"] is not null)
                return response;
            var page = (await response.Content.ReadFromJsonAsync<JsonObject>(Ending))!;
            var scan = await fixture
                .Cluster.Nodes[0]
                .Http.GetFromJsonAsync<JsonObject>($"/v1/kv/{_name}?prefix=k/&keysOnly=true&limit=1", Ending);
            page["count"] = 1;
            page["cursor"] = scan!["cursor"]!.DeepClone();
            response.Content = JsonContent.Create(page);
            await meanwhile();
            return response;
        };
}
