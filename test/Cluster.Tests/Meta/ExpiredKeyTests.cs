using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Interfaces.Access;

namespace GrainDb.Cluster.Tests.Meta;

public sealed class ExpiredKeyTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_new_key_removes_those_that_expired_a_week_ago_and_at_the_limit_the_next()
    {
        var plan = ClusterPlan.For(new GrainDbClusterOptions { Nodes = 1, Patience = Hanging.Limit });
        await using var cluster = await GrainDbCluster.StartStallFreeAsync(plan with { ServesHttp = false });
        var keys = cluster.Service<IApiKeyStore>(0);

        Assert.Equal("a", await AddAsync("a", expiresInDays: -8));
        Assert.Equal("b", await AddAsync("b", expiresInDays: -1));
        Assert.Equal("bc", await AddAsync("c", expiresInDays: -6));
        Assert.Equal("bcd", await AddAsync("d", expiresInDays: null));
        Assert.Equal("bde", await AddAsync("e", expiresInDays: 1));
        Assert.Equal("def", await AddAsync("f", expiresInDays: 1));
        Assert.Equal("def", await AddAsync("g", expiresInDays: 1));

        async Task<string> AddAsync(string id, int? expiresInDays)
        {
            var key = new ApiKey(id, id, Role.Reader, [1], [2], DateTimeOffset.UnixEpoch)
            {
                ExpiresAt = expiresInDays is { } days ? TimeProvider.System.GetUtcNow().AddDays(days) : null,
            };
            await keys.TryAddAsync(key, unless: stored => stored.Count >= 3, Token);
            return string.Concat(
                (await keys.RefreshAsync(Token)).Select(each => each.Id).Order(StringComparer.Ordinal)
            );
        }
    }
}
