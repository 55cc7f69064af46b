using GrainDb.Cluster.Tests.Hosting;

namespace GrainDb.Cluster.Tests.Meta;

/// <summary>Many requests find this node's view outdated while the catalog is slow, as after a restart.</summary>
public sealed class SharedRefreshTests
{
    private readonly FakeRanges _ranges = new("n1");

    [Fact]
    public async Task Callers_that_give_up_begin_no_further_reads_of_the_catalog()
    {
        _ranges.Meta.IsSilent = true;
        for (var caller = 0; caller < 1_000; caller++)
        {
            using var patience = new CancellationTokenSource();
            var refresh = _ranges.Cache.RefreshAsync(patience.Token);
            await patience.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => refresh);
        }

        _ranges.Meta.IsSilent = false;
        await _ranges.PassTimeAsync(_ranges.Requests.RefreshAsync(TestContext.Current.CancellationToken), stepMs: 500);

        // The silent read, the one that all shared, and perhaps the last caller's own.
        Assert.InRange(_ranges.Meta.Refreshes, 1, 3);
    }
}
