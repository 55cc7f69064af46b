using System.Net;
using System.Text.Json;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Placement.Links;
using GrainDb.Grains.Ranges;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Regions;

public sealed class LinkTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Any_region_takes_a_request_and_one_that_is_cut_off_restarts_refuses_and_comes_back()
    {
        await using var cluster = await GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions
            {
                Regions = ["eu", "us"],
                Nodes = 1,
                Patience = Hanging.Limit,
            }
        );
        var (eu, us) = (cluster.Nodes[0], cluster.Nodes[1]);
        foreach (var node in cluster.Nodes)
            node.Http.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");

        Assert.Equal(
            HttpStatusCode.Created,
            (await us.Http.PutAsync("/v1/kv/default/k", new StringContent("1"), Token)).StatusCode
        );
        using var read = await us.Http.GetAsync("/v1/kv/default/k", Token);
        Assert.Equal("1", await read.Content.ReadAsStringAsync(Token));
        Assert.StartsWith("region=eu,", read.Headers.GetValues("GrainDb-Served-By").Single(), StringComparison.Ordinal);

        // An exception crosses the link as it is.
        var leader = us.Services.GetRequiredService<IGrainFactory>().GetGrain<IRangeLeaderGrain>("99999@eu1");
        Assert.Equal(
            ErrorCode.RangeMoved,
            (await Assert.ThrowsAsync<GrainDbException>(() => leader.SplitAsync(null))).Failure.Code
        );

        await cluster.CutRegionAsync("us");
        await cluster.KillAsync(us);
        await cluster.RestartAsync(us);

        Assert.Equal(
            "region_unreachable",
            await CodeOfAsync(us.Http.PutAsync("/v1/kv/default/k", new StringContent("2"), Token))
        );
        Assert.Equal("region_unreachable", await CodeOfAsync(us.Http.GetAsync("/v1/kv/unknown/k", Token)));
        Assert.Contains("\"default\"", await us.Http.ReadTextAsync("/v1/keyspaces"), StringComparison.Ordinal);
        Assert.Contains("eu1", await us.Http.ReadTextAsync("/v1/ring"), StringComparison.Ordinal);
        var far = us.Services.GetRequiredService<IGrainFactory>().GetGrain<INodeGrain>("eu1");
        Assert.True((await Assert.ThrowsAsync<PlacementUnavailableException>(far.ReportAsync)).IsRegionUnreachable);
        Assert.Equal(
            HttpStatusCode.OK,
            (await eu.Http.PutAsync("/v1/kv/default/k", new StringContent("3"), Token)).StatusCode
        );

        await cluster.HealAsync();
        Assert.Equal("3", await us.Http.ReadTextAsync("/v1/kv/default/k"));
    }

    [LongFact]
    public async Task A_node_that_starts_in_a_cut_gets_the_catalog_that_it_missed_from_its_region()
    {
        await using var cluster = await GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions { Regions = ["eu", "us"], Patience = Hanging.Limit }
        );
        var (us1, us3) = (cluster.Nodes[3], cluster.Nodes[5]);
        foreach (var node in cluster.Nodes)
            node.Http.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
        await cluster.KillAsync(us3);
        (
            await us1.Http.PutAsJsonAsync("/v1/keyspaces/late", new { regions = new { home = "us" } }, Token)
        ).EnsureSuccessStatusCode();
        (await us1.Http.PutAsync("/v1/kv/late/k", new StringContent("1"), Token)).EnsureSuccessStatusCode();

        await cluster.CutRegionAsync("us");
        await cluster.RestartAsync(us3);

        Assert.Equal("1", await us3.Http.ReadTextAsync("/v1/kv/late/k"));
    }

    [LongFact]
    public async Task A_call_that_reaches_the_wrong_region_tells_its_caller_that_the_range_has_a_live_node()
    {
        await using var cluster = await GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions
            {
                Regions = ["eu", "us"],
                Nodes = 1,
                Patience = Hanging.Limit,
                ConfigureNode = silo =>
                {
                    silo.Services.Remove(
                        silo.Services.Single(service =>
                            !service.IsKeyedService && service.ImplementationType == typeof(RangeHomes)
                        )
                    );
                    silo.Services.AddSingleton<IGrainHomes>(services => new MistakenHomes(
                        ActivatorUtilities.CreateInstance<RangeHomes>(services)
                    ));
                },
            }
        );
        var range = (await cluster.Service<MetaRequests>(0).RefreshAsync(Token))
            .FindKeyspace(SystemKeyspaces.Default)!
            .Ranges[0]
            .Id;
        cluster.Nodes[0].Services.GetServices<IGrainHomes>().OfType<MistakenHomes>().Single().InUs = range;

        var refusal = await Assert.ThrowsAsync<PlacementUnavailableException>(
            cluster.Service<IGrainFactory>(0).GetGrain<IKeyRangeGrain>(range.Value).CheckpointAsync
        );

        Assert.True(refusal.IsElsewhere, refusal.Message);
    }

    [LongFact]
    public async Task Links_that_stop_while_their_silo_is_active_close_the_connections_of_other_regions()
    {
        await using var cluster = await GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions
            {
                Regions = ["eu", "us"],
                Nodes = 1,
                Patience = Hanging.Limit,
            }
        );
        var services = cluster.Nodes[0].Services;
        var network = new LoopbackRegions(
            new Dictionary<string, string>(StringComparer.Ordinal) { ["here"] = "eu", ["there"] = "us" },
            TimeSpan.Zero
        );
        using var links = ActivatorUtilities.CreateInstance<RegionLinks>(
            services,
            network.Of("here"),
            new RemoteNodes()
        );
        var lifecycle = ActivatorUtilities.CreateInstance<SiloLifecycleSubject>(services);
        links.Participate(lifecycle);
        await lifecycle.OnStart(Token);
        Task<Stream> connecting = null!;
        await cluster.UntilAsync(async () =>
            (await Task.WhenAny(connecting = network.Of("there").ConnectAsync("here", Token))).IsCompletedSuccessfully
        );
        await using var connection = await connecting;
        await connection.ReadExactlyAsync(new byte[1], Token); // of the hello

        await lifecycle.OnStop(Token);

        await connection.CopyToAsync(Stream.Null, Token).WaitAsync(Hanging.Limit, Token);
    }

    [LongFact]
    public async Task A_node_whose_regions_cannot_be_cut_waits_for_the_one_that_starts_last()
    {
        await using var cluster = await GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions
            {
                Regions = ["eu", "us"],
                Nodes = 1,
                Patience = Hanging.Limit,
            }
        );
        var services = cluster.Nodes[0].Services;
        var network = new LoopbackRegions(
            new Dictionary<string, string>(StringComparer.Ordinal) { ["early"] = "eu", ["late"] = "us" },
            TimeSpan.Zero
        );
        var (counted, far) = (new CountedAttempts(network.Of("early")), new RemoteNodes());
        using var early = ActivatorUtilities.CreateInstance<RegionLinks>(services, counted, far);
        using var late = ActivatorUtilities.CreateInstance<RegionLinks>(
            services,
            network.Of("late"),
            new RemoteNodes()
        );

        var earlyLife = await StartAsync(early);
        await cluster.UntilAsync(() => Task.FromResult(counted.Attempts >= 3));
        var wasSettledAlone = far.IsSettled;
        var lateLife = await StartAsync(late);
        await cluster.UntilAsync(() => Task.FromResult(far.IsSettled));
        var found = far.All["late"].Silo;
        await Task.WhenAll(earlyLife.OnStop(Token), lateLife.OnStop(Token));

        Assert.False(wasSettledAlone);
        Assert.NotNull(found);

        async Task<SiloLifecycleSubject> StartAsync(RegionLinks links)
        {
            var lifecycle = ActivatorUtilities.CreateInstance<SiloLifecycleSubject>(services);
            links.Participate(lifecycle);
            await lifecycle.OnStart(Token);
            return lifecycle;
        }
    }

    private static async Task<string?> CodeOfAsync(Task<HttpResponseMessage> request)
    {
        using var answer = await request;
        return (await answer.Content.ReadFromJsonAsync<JsonElement>(Token)).GetProperty("code").GetString();
    }

    private sealed class CountedAttempts(IRegionNetwork network) : IRegionNetwork
    {
        private int _attempts;

        public int Attempts => Volatile.Read(ref _attempts);

        public IReadOnlyDictionary<string, string> Nodes => network.Nodes;

        public TimeSpan Silence => network.Silence;

        public bool CanBeCut => network.CanBeCut;

        public Task<Stream> ConnectAsync(string node, CancellationToken cancellationToken)
        {
            Interlocked.Increment(ref _attempts);
            return network.ConnectAsync(node, cancellationToken);
        }

        public IDisposable Listen(Func<Stream, Task> serve) => network.Listen(serve);
    }

    /// <summary>Takes one range for being on us1.</summary>
    private sealed class MistakenHomes(RangeHomes homes) : IGrainHomes
    {
        public GrainType Type => homes.Type;

        public RangeId? InUs { get; set; }

        public string? NodeFor(GrainId grain) => grain.GetIntegerKey() == InUs?.Value ? "us1" : homes.NodeFor(grain);
    }
}
