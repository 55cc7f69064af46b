using System.Text;
using GrainDb.Client.Tests;
using GrainDb.Server;
using Microsoft.Extensions.DependencyInjection;

[assembly: AssemblyFixture(typeof(ClusterFixture))]

namespace GrainDb.Client.Tests;

/// <summary>One cluster for all tests that kill no node. Each of them uses keys of its own.</summary>
public class ClusterFixture : IAsyncLifetime
{
    /// <summary>The longest limit, because a busy machine can stand still for more than ten seconds.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    public GrainDbCluster Cluster { get; private set; } = null!;

    public GrainDbClient Client { get; private set; } = null!;

    /// <summary>The client that the grains of the first node get.</summary>
    public GrainDbClient InNode => Cluster.Nodes[0].Services.GetRequiredService<GrainDbClient>();

    /// <summary>Options for a client of all nodes.</summary>
    public static GrainDbClientOptions OptionsFor(GrainDbCluster cluster) =>
        new()
        {
            Endpoints = [.. cluster.Nodes.Select(node => node.Address.ToString())],
            Timeout = Timeout,
            PreferNearest = false, // so a test knows which node is in use
        };

    public async ValueTask InitializeAsync()
    {
        Cluster = await GrainDbCluster.StartAsync(
            new() { Patience = Hanging.Limit, ConfigureNode = silo => silo.AddGrainDb(node => node.Timeout = Timeout) }
        );
        Cluster.Nodes[0].Http.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
        Client = Connect();
        await Client.CreateKeyspaceAsync("carts", KeyspaceKind.Siblings);
        await Client.CreateKeyspaceAsync("hits", KeyspaceKind.Counters);
        await Client.CreateKeyspaceAsync("tags", KeyspaceKind.Sets);
        await Client.CreateKeyspaceAsync("profiles", KeyspaceKind.Maps);
        await CreateAsync("/v1/inventory/apple", """{"available":1000,"price":"0.50"}""");
        await Client.Sagas.DefineAsync(
            "sale",
            1,
            """
            {"steps":[{"name":"reserve","service":"inventory","action":"reserve","compensation":"release",
                       "waitFor":"paid"}]}
            """
        );
    }

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        Client?.Dispose(); // null if the cluster did not start
        if (Cluster is not null)
            await Cluster.DisposeAsync();
    }

    /// <summary>Another strong keyspace. A transaction with it and the default one has two ranges.</summary>
    public async Task<Keyspace<Blob>> SecondKeyspaceAsync()
    {
        await Client.CreateKeyspaceAsync("second");
        return Client.Keyspace("second");
    }

    /// <summary>Posts JSON to a route that the client has no method for, and returns the answer.</summary>
    public async Task<string> PostAsync(string path, string json, string? idempotencyKey = null)
    {
        using var body = new StringContent(json, Encoding.UTF8, "application/json");
        if (idempotencyKey is not null)
            body.Headers.Add("Idempotency-Key", idempotencyKey);
        using var response = await Cluster.Nodes[0].Http.PostAsync(new Uri(path, UriKind.Relative), body);
        var answer = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, answer);
        return answer;
    }

    /// <summary>Creates what the client has no methods for.</summary>
    public async Task CreateAsync(string path, string json)
    {
        using var body = new StringContent(json, Encoding.UTF8, "application/json");
        using var response = await Cluster.Nodes[0].Http.PutAsync(new Uri(path, UriKind.Relative), body);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
    }

    protected virtual GrainDbClient Connect() => new(OptionsFor(Cluster));
}

/// <summary>
/// A second cluster, whose <see cref="ClusterFixture.Client"/> is that of a node. A class of tests runs on both hosts
/// through two subclasses: <c>InSilo</c> with this fixture, and <c>OverHttp</c>, which also has what only HTTP offers.
/// </summary>
[CollectionDefinition(nameof(SiloFixture))]
public sealed class SiloFixture : ClusterFixture, ICollectionFixture<SiloFixture>
{
    protected override GrainDbClient Connect() => InNode;
}
