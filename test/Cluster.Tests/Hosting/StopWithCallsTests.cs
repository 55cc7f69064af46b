using System.Reflection;
using GrainDb.Cluster.Tests.Sagas;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Node;
using GrainDb.Grains.Sagas;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Hosting;

/// <summary>A node stops although a call of its background work never ends. A comeback waits for that stop.</summary>
public sealed class StopWithCallsTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_waking_of_a_saga_is_not_waited_for()
    {
        var (wakes, service) = (new EndlessWakes(), new RecordedService());
        service.Scripts["first"] = async (_, cancellation) =>
        {
            await Task.Delay(Timeout.InfiniteTimeSpan, cancellation);
            return null;
        };
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1],
            new StorageOptions(),
            new Network(),
            buriesFast: false,
            (_, services) => services.AddSingleton<ISagaService>(service).AddSingleton<IOutgoingGrainCallFilter>(wakes)
        );
        var client = new SagaClient(cluster);
        await client.DefineAsync("four", SagaClient.Definition);
        Assert.Null((await client.StartAsync(0, "under-way", "four")).Failure);
        await wakes.Entered.Task.WaitAsync(Hanging.Limit, Token);

        await AssertStopsAsync(cluster);
    }

    [LongFact]
    public async Task The_recovery_of_a_transaction_is_not_waited_for()
    {
        var ranges = DispatchProxy.Create<ITransactionRanges, EndlessRanges>();
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1],
            new StorageOptions(),
            new Network(),
            buriesFast: false,
            (_, services) =>
                services.Tap(taps => taps with { Coordination = context => context with { Ranges = ranges } })
        );
        var now = cluster.Service<HybridLogicalClock>(0).Now();
        cluster.Service<RecoveryReports>(0).Recover(new TransactionId(now, 1), [RangeId.Meta], now, now);
        await ((EndlessRanges)ranges).Entered.Task.WaitAsync(Hanging.Limit, Token);

        await AssertStopsAsync(cluster);
    }

    private static async Task AssertStopsAsync(GrainDbCluster cluster) =>
        Assert.Null(await Record.ExceptionAsync(() => cluster.StopAsync(0).WaitAsync(Hanging.Limit, Token)));

#pragma warning disable CA1852 // A dispatch proxy's base must be open: the proxy derives from it.
    internal class EndlessRanges : DispatchProxy
#pragma warning restore CA1852
    {
        public TaskCompletionSource Entered { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            Entered.TrySetResult();
            return new ValueTask<RangeDecision>(new TaskCompletionSource<RangeDecision>().Task);
        }
    }

    private sealed class EndlessWakes : IOutgoingGrainCallFilter
    {
        public TaskCompletionSource Entered { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Invoke(IOutgoingGrainCallContext context)
        {
            if (
                context.InterfaceMethod.DeclaringType != typeof(ISagaGrain)
                || context.MethodName != nameof(ISagaGrain.WakeAsync)
            )
                return context.Invoke();
            Entered.TrySetResult();
            return new TaskCompletionSource().Task;
        }
    }
}
