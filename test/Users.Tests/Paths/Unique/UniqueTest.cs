using GrainDb.Client;
using GrainDb.Client.Tests;
using GrainDb.Paths.Tests.Table;

namespace GrainDb.Paths.Tests.Unique;

/// <summary>Gives a test its own users in the shared cluster, over HTTP or through a node.</summary>
public abstract class UniqueTest(ClusterFixture fixture) : IAsyncLifetime
{
    protected static readonly User Ada = new("ada@example.org"),
        Bob = new("bob@example.org");

    public static TheoryData<Way> Ways => [Way.Client, Way.TestCluster];

    protected static CancellationToken Ending => TestContext.Current.CancellationToken;

    protected ClusterFixture Fixture => fixture;

    protected string Test { get; } = Guid.NewGuid().ToString("N");

    /// <summary>A writer that declares no rule.</summary>
    protected Users Unbound => new(fixture.Client, Test);

    public async ValueTask InitializeAsync() =>
        await fixture.CreateAsync($"/v1/keyspaces/{Users.Keyspace}", """{"partitions":2,"splitKeys":["users/"]}""");

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }

    protected Users Bare(Way way) => way == Way.Client ? Unbound : new(fixture.InNode, Test);

    protected Users Open(Way way) => Bare(way).WithEmail();

    protected Task<Entry<User>?> GetAsync(string id) => Unbound.Own.GetAsync(Unbound.Prefix + id, Ending);

    protected Task DeleteAsync(string id) => Unbound.Own.DeleteAsync(Unbound.Prefix + id, Ending);

    /// <summary>All users of one snapshot, as <c>id:address</c> with spaces between them.</summary>
    protected async Task<string> ListAsync() =>
        string.Join(
            ' ',
            await Unbound
                .Own.ScanAsync(KeyRange.Prefix(Unbound.Prefix))
                .Select(each => $"{$"{each.Key}"[Unbound.Prefix.Length..]}:{each.Value.Email?.Split('@')[0]}")
                .ToListAsync(Ending)
        );

    protected Task<long> CountReservationsAsync() =>
        Unbound.Own.CountAsync(KeyRange.Prefix($"unique/{Unbound.Email}/"), Ending);

    protected async Task UntilExpiredAsync(string id, string version) =>
        await Unbound
            .Own.WatchAsync(Unbound.Prefix + id, version, Ending)
            .FirstAsync(change => change.IsExpired, Ending);
}
