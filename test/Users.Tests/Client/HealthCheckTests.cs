using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;

namespace GrainDb.Client.Tests;

public sealed class HealthCheckTests(ClusterFixture fixture)
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_node_of_a_test_answers_both_probes_of_the_client()
    {
        var node = fixture.Cluster.Nodes[1];
        await using var services = ServicesFor(node);

        var result = await CheckAsync(services, "graindb");

        Assert.True(result.Status == HealthStatus.Healthy, result.Description);
        Assert.Equal("""{"status":"live"}""", await node.Http.GetStringAsync("/health/live", Token));
    }

    [Fact, OnlyInCi]
    public async Task A_node_of_a_test_is_not_ready_without_the_others()
    {
        await using var cluster = await GrainDbCluster.StartAsync(new() { Patience = Hanging.Limit });
        await using var services = ServicesFor(cluster.Nodes[0]);

        await cluster.KillAsync(cluster.Nodes[1]);
        await cluster.KillAsync(cluster.Nodes[2]);

        using var limit = new CancellationTokenSource(Hanging.Limit);
        HealthCheckResult result;
        while ((result = await CheckAsync(services, "graindb")).Status == HealthStatus.Healthy)
            await Task.Delay(50, limit.Token); // its lease has to end
        Assert.Contains("returned 503", result.Description, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_keyed_client_is_healthy_if_one_of_its_endpoints_is_ready()
    {
        var asked = new ConcurrentQueue<string>();
        await using var ready = await StubServer.ServeAsync(context => context.Response.StatusCode = 200);
        await using var starting = await StubServer.ServeAsync(context => context.Response.StatusCode = 503);
        await using var stopping = await StubServer.ServeAsync(context =>
        {
            asked.Enqueue(context.Request.Path);
            context.Response.StatusCode = 503;
        });
        var configuration = new ConfigurationBuilder()
            .AddInMemoryCollection([
                new("ConnectionStrings:orders", $"{starting.Urls.Single()},{ready.Urls.Single()}"),
                new("ConnectionStrings:graindb", stopping.Urls.Single()),
            ])
            .Build();
        var collection = new ServiceCollection()
            .AddSingleton<IConfiguration>(configuration)
            .AddGrainDbClient("graindb")
            .AddKeyedGrainDbClient("orders");
        collection.AddHealthChecks().AddGrainDb().AddGrainDb("orders", clientKey: "orders");
        await using var services = collection.BuildServiceProvider();

        Assert.Equal(HealthStatus.Healthy, (await CheckAsync(services, "orders")).Status);
        var down = await CheckAsync(services, "graindb");

        Assert.Equal(HealthStatus.Unhealthy, down.Status);
        Assert.Contains($"{stopping.Urls.Single()} returned 503", down.Description, StringComparison.Ordinal);
        Assert.Equal(["/health/ready"], asked);
    }

    private static ServiceProvider ServicesFor(ClusterNode node)
    {
        var configuration = new ConfigurationBuilder()
            .AddInMemoryCollection([new("ConnectionStrings:graindb", node.Address.ToString())])
            .Build();
        var collection = new ServiceCollection()
            .AddSingleton<IConfiguration>(configuration)
            .AddGrainDbClient("graindb");
        collection.AddHealthChecks().AddGrainDb();
        return collection.BuildServiceProvider();
    }

    /// <summary>Runs a registered check with a limit that a busy machine keeps.</summary>
    private static Task<HealthCheckResult> CheckAsync(IServiceProvider services, string name)
    {
        var registration = services
            .GetRequiredService<IOptions<HealthCheckServiceOptions>>()
            .Value.Registrations.Single(each => each.Name == name);
        var check = Assert.IsType<ReadinessCheck>(registration.Factory(services));
        check.Limit = Hanging.Limit;
        return check.CheckHealthAsync(new() { Registration = registration }, TestContext.Current.CancellationToken);
    }
}
