using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Client.Tests;

public sealed class ServicesTests(ClusterFixture fixture)
{
    [Fact]
    public async Task The_client_reads_the_connection_string()
    {
        await using var services = Provide("graindb");
        var client = services.GetRequiredService<GrainDbClient>();

        Assert.Same(client, services.GetRequiredService<GrainDbClient>());
        Assert.Null(await client.Keyspace("default").GetAsync("services", TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task The_configuration_can_ask_for_resolved_endpoints()
    {
        await using var services = Provide("graindb", ";ResolveEndpoints=true");
        var client = services.GetRequiredService<GrainDbClient>();

        Assert.NotNull(client.Transport.Resolver);
        Assert.Null(await client.Keyspace("default").GetAsync("services", TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task A_missing_connection_string_is_named()
    {
        await using var services = Provide("other");

        Assert.Contains(
            "ConnectionStrings:other",
            Assert.Throws<InvalidOperationException>(services.GetRequiredService<GrainDbClient>).Message,
            StringComparison.Ordinal
        );
    }

    private ServiceProvider Provide(string connectionName, string settings = "")
    {
        var endpoints = string.Join(", ", fixture.Cluster.Nodes.Select(node => node.Address));
        var configuration = new ConfigurationBuilder()
            .AddInMemoryCollection([new("ConnectionStrings:graindb", $"{endpoints};Timeout=60{settings}")])
            .Build();
        return new ServiceCollection()
            .AddSingleton<IConfiguration>(configuration)
            .AddGrainDbClient(connectionName)
            .BuildServiceProvider();
    }
}
