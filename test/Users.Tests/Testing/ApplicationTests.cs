using System.Collections.Concurrent;
using System.Net;
using System.Text;
using GrainDb.Client;
using GrainDb.Grains.Node;
using GrainDb.Grains.Sagas.Http;
using GrainDb.Server;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Testing.Tests;

/// <summary>What an application registers in its silo runs unchanged in the test cluster.</summary>
public sealed class ApplicationTests
{
    private const int MaxValueBytes = 2 << 20;

    private static readonly Uri Bank = new("http://127.0.0.1:1/never-called");

    private readonly ConcurrentQueue<string> _losses = new();
    private readonly TaskCompletionSource _lost = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact, OnlyInCi]
    public async Task Grains_have_the_database_without_any_setup_and_write_when_the_cluster_stops()
    {
        using var directory = new TemporaryDirectory();
        var options = new GrainDbClusterOptions { Nodes = 1, DataDirectory = directory.Path };
        await using (var cluster = await GrainDbCluster.StartAsync(options))
            Assert.Equal(3, await Tally(cluster.Nodes[0], "a").AddAsync(3));

        await using (var cluster = await GrainDbCluster.StartAsync(options))
            Assert.NotNull(await Numbers(cluster.Nodes[0]).GetAsync("a/closed", Token));
    }

    [Fact, OnlyInCi]
    public async Task The_cluster_keeps_its_names_and_places_and_applies_the_other_settings()
    {
        await using var cluster = await GrainDbCluster.StartAsync(new() { Nodes = 1, ConfigureNode = AddApplication });
        var node = cluster.Nodes[0];

        var settings = node.Services.GetRequiredService<NodeOptions>();
        Assert.Equal(("node1", "local", 2.5), (settings.Name, settings.Region, settings.Weight));
        Assert.Equal(["node1"], settings.BootstrapNodes);
        Assert.Equal(node.Address, new Uri(settings.HttpEndpoint!));
        Assert.StartsWith(Path.GetTempPath(), settings.DataDirectory, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.Created, await PutAsync(node, "kv/default/large", new string('1', MaxValueBytes)));
        Assert.Equal(
            HttpStatusCode.Created,
            await PutAsync(
                node,
                "saga-definitions/pay/1",
                """{"steps":[{"name":"pay","service":"bank","action":"charge","compensation":"refund"}]}"""
            )
        );
    }

    [LongFact]
    public async Task The_application_goes_on_after_a_kill_and_comes_back_with_its_node()
    {
        await using var cluster = await GrainDbCluster.StartAsync(new() { ConfigureNode = AddApplication });
        var (killed, other) = (cluster.Nodes[0], cluster.Nodes[1]);
        var (numbers, budget) = (Numbers(killed), BudgetOf(killed));
        await numbers.PutAsync("a", 1, cancellationToken: Token);

        await cluster.KillAsync(killed);

        var refused = await Assert.ThrowsAnyAsync<GrainDbException>(async () => await numbers.GetAsync("a", Token));
        Assert.Equal("node1 was killed", refused.Detail);
        Assert.Equal(3, await Tally(other, "a").AddAsync(2));

        await cluster.RestartAsync(killed);

        Assert.Equal(6, await Tally(killed, "a").AddAsync(3));
        Assert.Equal(budget, BudgetOf(killed));
        Assert.Empty(_losses);
    }

    [LongFact]
    public async Task A_node_that_is_declared_dead_tells_the_application()
    {
        await using var cluster = await GrainDbCluster.StartAsync(new() { Nodes = 1, ConfigureNode = AddApplication });
        var services = cluster.Nodes[0].Services;

        await services
            .GetRequiredService<IClusterMembershipService>()
            .TryKill(services.GetRequiredService<ILocalSiloDetails>().SiloAddress);

        await _lost.Task.WaitAsync(Hanging.Limit, Token);
        Assert.Contains("dead", Assert.Single(_losses), StringComparison.OrdinalIgnoreCase);
    }

    [LongFact]
    public async Task The_application_meets_cuts_and_clocks()
    {
        await using var cluster = await GrainDbCluster.StartAsync(new() { ConfigureNode = AddApplication });
        var (cutOff, second, third) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        await cluster.CutAsync(cutOff, second);
        await cluster.CutAsync(cutOff, third);

        await Numbers(second).PutAsync("a", 1, TimeSpan.FromHours(1), Token);
        var reading = Numbers(cutOff).GetAsync("a", Token);
        await cluster.HealAsync();

        Assert.Equal(1, (await reading)?.Value);
        await cluster.ClockAsync(TimeSpan.FromHours(2));
        Assert.Null(await Numbers(cutOff).GetAsync("a", Token));
    }

    [LongFact]
    public async Task The_application_runs_in_every_region()
    {
        await using var cluster = await GrainDbCluster.StartAsync(
            new()
            {
                Nodes = 1,
                Regions = ["eu", "us"],
                ConfigureNode = AddApplication,
            }
        );

        Assert.Equal(1, await Tally(cluster.Nodes[0], "a").AddAsync(1));
        Assert.Equal(2, await Tally(cluster.Nodes[1], "a").AddAsync(1));
    }

    [Fact]
    public async Task A_wrong_setting_and_a_second_node_are_refused_as_in_production()
    {
        var wrong = await Assert.ThrowsAsync<ArgumentException>(() =>
            GrainDbCluster.StartAsync(
                new() { Nodes = 1, ConfigureNode = silo => silo.AddGrainDb(options => options.Weight = 0) }
            )
        );
        Assert.StartsWith("Weight is 0", wrong.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            GrainDbCluster.StartAsync(
                new() { Nodes = 1, ConfigureNode = silo => silo.AddGrainDb(_ => { }).AddGrainDb(_ => { }) }
            )
        );
    }

    private static ITally Tally(ClusterNode node, string key) =>
        node.Services.GetRequiredService<IGrainFactory>().GetGrain<ITally>(key);

    private static Keyspace<int> Numbers(ClusterNode node) =>
        node.Services.GetRequiredService<GrainDbClient>().Keyspace<int>("default");

    private static long BudgetOf(ClusterNode node) =>
        node.Services.GetRequiredService<StorageOptions>().MemoryBudgetBytes;

    private static async Task<HttpStatusCode> PutAsync(ClusterNode node, string path, string json)
    {
        using var content = new StringContent(json, Encoding.UTF8, "application/json");
        using var request = new HttpRequestMessage(HttpMethod.Put, $"/v1/{path}") { Content = content };
        request.Headers.Add("GrainDb-Timeout", "60s");
        using var answer = await node.Http.SendAsync(request, Token);
        return answer.StatusCode;
    }

    private void AddApplication(ISiloBuilder silo) =>
        silo.UseLocalhostClustering(TestPorts.Take(), gatewayPort: 0)
            .AddGrainDb(options =>
            {
                (options.Node, options.DataDirectory, options.Bootstrap) = ("a", "data", ["a", "b", "c"]);
                (options.HttpPort, options.Weight, options.Timeout) = (TestPorts.Take(), 2.5, TimeSpan.FromSeconds(60));
                options.OnLost = reason =>
                {
                    _losses.Enqueue(reason);
                    return Task.FromResult(_lost.TrySetResult());
                };
                options.ConfigureNode = (node, storage) =>
                {
                    (node.Region, node.MaxValueBytes) = ("production", MaxValueBytes);
                    storage.MemoryBudgetBytes /= 2;
                    node.SagaHttp = new(
                        new HashSet<string> { SagaHttpOptions.TargetOf(Bank) },
                        [new("bank", Bank, new Dictionary<string, string?> { ["charge"] = "refund" })]
                    );
                };
            });
}
