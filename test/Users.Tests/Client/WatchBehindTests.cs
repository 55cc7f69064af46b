using GrainDb.Client.Http;

namespace GrainDb.Client.Tests;

public sealed class WatchBehindTests
{
    private const int Changes = 100_000;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_watch_that_is_behind_lets_other_work_have_its_thread()
    {
        var options = new GrainDbClientOptions { Endpoints = ["http://one"], PreferNearest = false };
        using var client = new GrainDbClient(new Transport(options, new Backlog(), TimeProvider.System));
        var oneThread = new TaskFactory(new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler);

        var readBeforeOtherWork = await oneThread.StartNew(WatchAsync, Ending).Unwrap();

        Assert.InRange(readBeforeOtherWork, 1, Changes - 1);

        async Task<int> WatchAsync()
        {
            var read = 0;
            Task? other = null;
            await foreach (var _ in client.Keyspace("default").WatchAsync("", cancellationToken: Ending))
            {
                other ??= oneThread.StartNew(() => { }, Ending);
                if (++read == Changes || other.IsCompleted)
                    break;
            }

            return read;
        }
    }

    /// <summary>A feed whose changes have all arrived.</summary>
    private sealed class Backlog : HttpMessageHandler
    {
        private const string Event = "id: 1\nevent: delete\ndata: {\"key\":\"a\",\"version\":\"1\"}\n\n";

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        ) =>
            Task.FromResult(
                new HttpResponseMessage
                {
                    Content = new StringContent(string.Concat(Enumerable.Repeat(Event, Changes))),
                }
            );
    }
}
