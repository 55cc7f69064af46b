using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Options;

namespace GrainDb.Server.Tests;

public sealed class StopTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Grains_of_the_only_silo_can_write_while_its_stop_deactivates_them()
    {
        await using var silo = new UserSilo();
        await silo.InitializeAsync();
        await silo.WaitUntilReadyAsync();
        var (grains, saved) = (silo.Get<IGrainFactory>(), silo.Get<SavedGrains>());
        await grains.GetGrain<ISavingGrain>("alone").TouchAsync(next: null);
        await grains.GetGrain<ISavingGrain>("caller").TouchAsync(next: "called");
        await grains.GetGrain<ISavingWorker>("worker").TouchAsync();

        await silo.StopAsync();

        Assert.Equal(["alone", "called", "caller", "worker"], saved.Keys.Keys.Order(StringComparer.Ordinal));
        Assert.All(saved.Keys.Values, reason => Assert.Equal(DeactivationReasonCode.ShuttingDown, reason));
    }

    [Fact]
    public async Task A_grain_whose_call_does_not_end_leaves_time_to_hand_the_ranges_over()
    {
        await using var silo = new UserSilo();
        await silo.InitializeAsync();
        await silo.WaitUntilReadyAsync();
        var call = silo.Get<LongCall>();
        silo.Get<IGrainFactory>().GetGrain<IBusyGrain>("busy").WorkAsync().Ignore();
        await call.Begun.Task.WaitAsync(Hanging.Limit, Token);

        // The host reads its limit before it announces the stop, and the node afterwards. So only the node's can end.
        var host = silo.Get<IOptions<HostOptions>>().Value;
        host.ShutdownTimeout = Timeout.InfiniteTimeSpan;
        await using var shortening = silo.Get<IHostApplicationLifetime>()
            .ApplicationStopping.Register(() => host.ShutdownTimeout = TimeSpan.FromMilliseconds(100));
        await silo.StopAsync();

        Assert.True(call.Drained.Task.IsCompleted);
        var warning = Assert.Single(silo.Get<FakeLogCollector>().GetSnapshot(), entry => entry.Id == 9130).Message;
        Assert.Contains("busy/busy", warning, StringComparison.Ordinal);
    }
}
