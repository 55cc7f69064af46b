using System.Text;
using GrainDb.Client;

namespace GrainDb.Cli.Tests;

/// <summary>
/// One cluster for all tests of verbs that change no node. Each of them uses keys of its own. They do not share the
/// client's cluster, because they compare whole listings.
/// </summary>
[CollectionDefinition(nameof(CliCluster))]
public sealed class CliCluster : ICollectionFixture<CliCluster>, IAsyncLifetime
{
    public GrainDbCluster Cluster { get; private set; } = null!;

    public GrainDbClient Client { get; private set; } = null!;

    public User User { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Cluster = await GrainDbCluster.StartAsync(new() { Patience = Hanging.Limit });
        Cluster.Nodes[0].Http.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
        User = new User(Cluster.Nodes[0].Address.ToString());
        Client = new GrainDbClient(
            new GrainDbClientOptions { Endpoints = [User.Endpoint], Timeout = TimeSpan.FromSeconds(60) }
        );
        using var body = new StringContent(
            """{"family":"eventual","conflict":"siblings","partitions":1}""",
            Encoding.UTF8,
            "application/json"
        );
        using var response = await Cluster
            .Nodes[0]
            .Http.PutAsync(new Uri("/v1/keyspaces/carts", UriKind.Relative), body);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
    }

    public async ValueTask DisposeAsync()
    {
        Client?.Dispose(); // null if the cluster did not start
        if (Cluster is not null)
            await Cluster.DisposeAsync();
    }
}
