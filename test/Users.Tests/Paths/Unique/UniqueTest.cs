using System.Net;
using System.Text;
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

    protected string RulePath => $"/v1/keyspaces/{Users.Keyspace}/unique-rules/{Unbound.Email}";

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

    /// <summary>Lets <see cref="Unbound"/> write beside a rule, as an operator does for an import.</summary>
    protected async Task SuspendAsync(string rule = "email")
    {
        var path = $"/v1/keyspaces/{Users.Keyspace}/unique-rules/{Unbound.NameOf(rule)}/suspend";
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(HttpMethod.Post, path)).Status);
    }

    protected async Task<(HttpStatusCode Status, string Body)> SendAsync(
        HttpMethod method,
        string path,
        string? json = null
    )
    {
        using var http = new HttpClient();
        using var request = new HttpRequestMessage(method, new Uri(fixture.Cluster.Nodes[0].Address, path));
        request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
        using var answer = await http.SendAsync(request, Ending);
        return (answer.StatusCode, await answer.Content.ReadAsStringAsync(Ending));
    }

    protected Task<long> CountReservationsAsync() =>
        Unbound.Own.CountAsync(KeyRange.Prefix($"unique/{Unbound.Email}/"), Ending);

    protected async Task UntilExpiredAsync(string id, string version) =>
        await Unbound
            .Own.WatchAsync(Unbound.Prefix + id, version, Ending)
            .FirstAsync(change => change.IsExpired, Ending);
}
