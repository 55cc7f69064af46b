using GrainDb.Client.Core.Bulk;

namespace GrainDb.Client.Tests;

public sealed class ReadAheadTests
{
    private int _reads;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task It_reads_ahead_from_the_second_page_on_and_never_behind_the_last()
    {
        var seen = await Pages(failing: 0, Ending).Select(page => (page.Length, _reads)).ToListAsync(Ending);

        Assert.Equal([(1, 1), (2, 3), (3, 4), (4, 4)], seen);
    }

    [Fact]
    public async Task A_page_fails_only_a_caller_who_comes_to_it()
    {
        Assert.Equal(2, await Pages(failing: 3, Ending).Take(2).CountAsync(Ending));
        await Assert.ThrowsAsync<IOException>(() => Pages(failing: 3, Ending).CountAsync(Ending).AsTask());
    }

    [Fact]
    public async Task A_cancelled_caller_does_not_get_the_page_that_is_there_already()
    {
        using var cancellation = new CancellationTokenSource();
        await using var pages = Pages(failing: 0, cancellation.Token).GetAsyncEnumerator(cancellation.Token);
        Assert.True(await pages.MoveNextAsync() && await pages.MoveNextAsync());

        await cancellation.CancelAsync();

        await Assert.ThrowsAsync<OperationCanceledException>(() => pages.MoveNextAsync().AsTask());
    }

    /// <summary>Four pages, each of which has its number as its length.</summary>
    private IAsyncEnumerable<string> Pages(int failing, CancellationToken cancellationToken) =>
        ReadAhead.PagesAsync<string>(
            before =>
            {
                _reads++;
                var page = before + "x";
                return page.Length == failing ? Task.FromException<string>(new IOException()) : Task.FromResult(page);
            },
            page => page.Length == 4,
            cancellationToken
        );
}
