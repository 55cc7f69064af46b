using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Bulk;

namespace GrainDb.Client.Tests;

public sealed class ScanPagesTests
{
    private const int Pages = 6;

    private readonly List<PageRequest> _asked = [];
    private readonly List<int> _released = [];

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1000, "1000 1000 2000 4000 4000 4000")]
    [InlineData(5000, "5000 5000 5000 5000 5000 5000")]
    public async Task Small_pages_grow_from_the_third_on(int first, string limits)
    {
        Assert.Equal(Pages, await Read(first).CountAsync(Ending));

        Assert.Equal(limits, string.Join(' ', _asked.Select(request => request.Limit)));
    }

    [Fact]
    public async Task A_page_is_released_only_when_its_caller_asks_for_the_next()
    {
        var releasedSoFar = await Read(1000).Take(3).Select(_ => _released.Count).ToListAsync(Ending);

        Assert.Equal([0, 1, 2], releasedSoFar);
        Assert.Equal([1, 2], _released);
    }

    private IAsyncEnumerable<StoredPage> Read(int limit) =>
        ScanPages.ReadAsync(new(KeyRange.All, limit), AnswerAsync, Ending);

    private Task<StoredPage> AnswerAsync(PageRequest request)
    {
        _asked.Add(request);
        var number = _asked.Count;
        var page = new StoredPage([], LastKey: null, number < Pages ? $"{number}" : null, ReadTimestamp: "");
        return Task.FromResult(page with { Release = () => _released.Add(number) });
    }
}
