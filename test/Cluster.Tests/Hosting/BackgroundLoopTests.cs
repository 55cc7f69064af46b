using System.Diagnostics.Metrics;
using GrainDb.Engine.Jobs;
using GrainDb.Grains.Node;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace GrainDb.Cluster.Tests.Hosting;

public sealed class BackgroundLoopTests
{
    private readonly FakeLogger _log = new();

    [Theory]
    [InlineData(typeof(InvalidOperationException))]
    [InlineData(typeof(TaskCanceledException))] // of a call that was given up, and not of the loop
    public async Task ALoopContinuesAfterFailedRoundsAndCountsEachButLogsOne(Type kind)
    {
        var error = (Exception)Activator.CreateInstance(kind)!;
        var counted = 0L;
        using var meters = new MeterListener();
        meters.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Name == "graindb.loop.failures")
                listener.EnableMeasurementEvents(instrument);
        };
        meters.SetMeasurementEventCallback<long>(
            (_, count, tags, _) =>
            {
                if (tags[0].Value is nameof(Loop))
                    counted += count;
            }
        );
        meters.Start();

        await RunAsync(error, error);

        var entry = Assert.Single(_log.Collector.GetSnapshot());
        Assert.Equal((1090, error, 2), (entry.Id.Id, entry.Exception, counted));
        Assert.Contains(nameof(Loop), entry.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ALackOfMemoryIsLoggedAlsoRightAfterAnotherFailure()
    {
        await RunAsync(new InvalidOperationException(), new InsufficientMemoryException());

        Assert.Equal([1090, 1091], _log.Collector.GetSnapshot().Select(entry => entry.Id.Id));
    }

    [Fact]
    public async Task ALoopThatIsStoppedSaysNothing()
    {
        await RunAsync();

        Assert.Empty(_log.Collector.GetSnapshot());
    }

    /// <summary>Runs a loop whose first rounds fail, and stops it in the round after them.</summary>
    private async Task RunAsync(params Exception[] failures)
    {
        using var loop = new Loop(_log, new Queue<Exception>(failures));
        var lifecycle = new Lifecycle(loop);
        await lifecycle.StartAsync();
        await loop.Running.Task.WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken);
        await lifecycle.StopAsync();
    }

    private sealed class Loop(ILogger logger, Queue<Exception> failures) : BackgroundLoop(TimeProvider.System, logger)
    {
        public TaskCompletionSource Running { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override TimeSpan Period => TimeSpan.FromMilliseconds(20);

        protected override Task RoundAsync(CancellationToken stopping)
        {
            if (failures.TryDequeue(out var failure))
                throw failure;
            Running.SetResult();
            return Task.Delay(Timeout.Infinite, stopping);
        }
    }

    /// <summary>Of one participant.</summary>
    private sealed class Lifecycle : ISiloLifecycle
    {
        private ILifecycleObserver? _observer;

        public Lifecycle(BackgroundLoop loop) => loop.Participate(this);

        public int HighestCompletedStage => ServiceLifecycleStage.Last;

        public int LowestStoppedStage => ServiceLifecycleStage.First;

        public IDisposable Subscribe(string observerName, int stage, ILifecycleObserver observer)
        {
            _observer = observer;
            return new MemoryStream();
        }

        public Task StartAsync() => _observer!.OnStart(CancellationToken.None);

        public Task StopAsync() => _observer!.OnStop(CancellationToken.None);
    }
}
