using System.Net;
using GrainDb.Cluster.Tests.Eventual;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Regions;

/// <summary>
/// Node us1 has the only replica of a new eventual keyspace, and cannot read the catalog for a while, as when the
/// catalog changes its leader.
/// </summary>
[OnlyInCi]
public sealed class LateCatalogTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Requests_wait_until_the_replica_s_node_knows_its_keyspace()
    {
        await using var cluster = await GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions
            {
                Regions = ["eu", "us"],
                Nodes = 1,
                Patience = Hanging.Limit,
                ConfigureNode = AddCalls,
            }
        );
        var (eu, us) = (cluster.Service<Calls>(0), cluster.Service<Calls>(1));
        us.RefusesCatalog = true;
        cluster.Nodes[0].Http.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
        using var created = await cluster
            .Nodes[0]
            .Http.PutAsJsonAsync(
                "/v1/keyspaces/carts",
                new
                {
                    family = "eventual",
                    partitions = 1,
                    regions = (string[])["us"],
                },
                Token
            );
        Assert.Equal(HttpStatusCode.Created, created.StatusCode);
        Assert.Null(cluster.Service<CatalogCache>(1).Current!.FindActive("carts"));
        var client = new EventualClient(cluster, "carts") { Timeout = Hanging.Limit };

        var (writingInUs, writing, reading) = (
            client.PutAsync(1, "a", "1"),
            client.PutAsync(0, "b", "1"),
            client.GetAsync(0, "c")
        );
        await cluster.UntilAsync(() =>
            Task.FromResult((eu.Writes > 1 && eu.Reads > 1) || writing.IsCompleted || reading.IsCompleted)
        );
        us.RefusesCatalog = false;

        Assert.Null((await writing).Failure);
        Assert.Null((await reading).Failure);
        Assert.Null((await writingInUs).Failure);
    }

    private static void AddCalls(ISiloBuilder silo)
    {
        var calls = new Calls();
        silo.Services.AddSingleton(calls);
        // Before the filter that sends calls to other regions.
        silo.Services.Insert(0, ServiceDescriptor.Singleton<IOutgoingGrainCallFilter>(calls));
    }

    /// <summary>Counts what a node asks of coordinators, and refuses its reads of the catalog.</summary>
    private sealed class Calls : IOutgoingGrainCallFilter
    {
        private int _writes,
            _reads;
        private volatile bool _refusesCatalog;

        public bool RefusesCatalog
        {
            get => _refusesCatalog;
            set => _refusesCatalog = value;
        }

        public int Writes => Volatile.Read(ref _writes);

        public int Reads => Volatile.Read(ref _reads);

        public Task Invoke(IOutgoingGrainCallContext context)
        {
            switch (context.Request.GetArgumentCount() > 0 ? context.Request.GetArgument(0) : null)
            {
                case RangeRead or RangeScan when RefusesCatalog && context.TargetId.Key.ToString().Split('@')[0] == "0":
                    throw new GrainDbException(
                        Failure.NotApplied(ErrorCode.Unavailable, "range 0 is electing its leader")
                    );
                case CoordinateWrite:
                    Interlocked.Increment(ref _writes);
                    break;
                case CoordinateRead:
                    Interlocked.Increment(ref _reads);
                    break;
            }

            return context.Invoke();
        }
    }
}
