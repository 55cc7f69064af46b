using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Interfaces.Access;

namespace GrainDb.Cluster.Tests.Meta;

public sealed class FirstKeyTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>
    /// The first node repeats the step at each start, until it has deleted its <c>first-key.json</c>.
    /// </summary>
    [Fact]
    public async Task The_key_of_init_does_not_come_back_after_its_revocation()
    {
        var plan = ClusterPlan.For(new GrainDbClusterOptions { Nodes = 1, Patience = Hanging.Limit });
        await using var cluster = await GrainDbCluster.StartStallFreeAsync(plan with { ServesHttp = false });
        var keys = cluster.Service<IApiKeyStore>(0);
        var key = new ApiKey("0123456789abcdef", "init", Role.Admin, [1], [2], DateTimeOffset.UnixEpoch);
        Assert.True(await keys.TryAddFirstAsync(key, Token));
        Assert.True(await keys.TryAddFirstAsync(key, Token));
        Assert.NotNull(await keys.RemoveAsync(key.Id, Token));

        Assert.False(await keys.TryAddFirstAsync(key, Token));

        Assert.Empty(await keys.RefreshAsync(Token));
    }
}
