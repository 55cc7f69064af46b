using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Sagas;
using GrainDb.Interfaces.Sagas;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Sagas;

/// <summary>With the last node of 0.3.0, sagas leave their places in the grain directory for their leaders.</summary>
public sealed class EndOfUpgradeTests
{
    private const int Last = 2;
    private const string Signalled =
        """{"steps":[{"name":"released","service":"recorded","action":"do","kind":"pivot","waitFor":"go"}]}""";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongTheory]
    [InlineData(nameof(ISagaGrain.StartAsync))]
    [InlineData(nameof(ISagaGrain.ActAsync))]
    [InlineData(nameof(ISagaGrain.WaitAsync))]
    public async Task A_call_that_is_under_way_follows_the_saga(string method)
    {
        using var directory = new TestDirectory();
        var (service, held) = (new RecordedService(), new HeldCall(method));
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: false,
            (_, services) => services.AddSingleton<ISagaService>(service).AddSingleton<IIncomingGrainCallFilter>(held)
        );
        var client = new SagaClient(cluster);
        await client.DefineAsync("signalled", Signalled);
        await cluster.StopAsync(Last);
        var id = await cluster.PlaceSagaAsync("crossing", node: 1);
        await SetLastFormatAsync(cluster, NodeRow.FormatOf030, MetaChange.Delete(ClusterFormat.Key));
        held.Meanwhile = () => SetLastFormatAsync(cluster, NodeRow.FormatOf040);
        var grain = cluster.Service<IGrainFactory>(0).GetGrain<ISagaGrain>(id);

        Assert.Null((await client.StartAsync(0, id, "signalled")).Failure);
        Assert.Null((await grain.WaitAsync(0, TimeSpan.Zero, Token)).Failure);
        Assert.Null((await client.ActAsync(0, id, SagaCommandKind.Signal, "go")).Failure);

        Assert.Equal(ErrorCode.RangeMoved, held.Answer?.Failure?.Code);
        Assert.Equal("completed", (await client.EndAsync(0, id)).Summary.Status);
    }

    private static async Task SetLastFormatAsync(GrainDbCluster cluster, int format, params MetaChange[] more)
    {
        var name = cluster.Nodes[Last].Name;
        await cluster
            .Service<CatalogCache>(0)
            .UpdateAsync(
                now =>
                    [
                        MetaChange.Put(MetaRows.NodeKey(name), now.FindNode(name)! with { RecordFormat = format }),
                        .. more,
                    ],
                Token
            );
        await cluster.Service<CatalogCache>(1).RefreshAsync(Token);
    }

    /// <summary>Holds the first call of a method that reaches a saga's activation.</summary>
    private sealed class HeldCall(string method) : IIncomingGrainCallFilter
    {
        private int _calls;

        public Func<Task> Meanwhile { get; set; } = null!;

        public SagaAnswer? Answer { get; private set; }

        public async Task Invoke(IIncomingGrainCallContext context)
        {
            var isFirst =
                context.Grain is SagaActivation
                && context.MethodName == method
                && Interlocked.Increment(ref _calls) == 1;
            if (isFirst)
                await Meanwhile();
            await context.Invoke();
            if (isFirst)
                Answer = (SagaAnswer?)context.Result;
        }
    }
}
