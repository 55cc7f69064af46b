using Xunit;

namespace GrainDb.Server.Tests;

public sealed class StopTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Grains_of_the_only_silo_can_write_while_its_stop_deactivates_them()
    {
        await using var silo = new UserSilo();
        await silo.InitializeAsync();
        await silo.Db.WaitUntilReadyAsync(Token).WaitAsync(Hanging.Limit, Token);
        var (grains, saved) = (silo.Get<IGrainFactory>(), silo.Get<SavedGrains>());
        await grains.GetGrain<ISavingGrain>("alone").TouchAsync(next: null);
        await grains.GetGrain<ISavingGrain>("caller").TouchAsync(next: "called");
        await grains.GetGrain<ISavingWorker>("worker").TouchAsync();

        await silo.StopAsync();

        Assert.Equal(["alone", "called", "caller", "worker"], saved.Keys.Keys.Order(StringComparer.Ordinal));
        Assert.All(saved.Keys.Values, reason => Assert.Equal(DeactivationReasonCode.ShuttingDown, reason));
    }
}
