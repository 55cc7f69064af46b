using GrainDb.Client.Http;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Client.Tests;

/// <summary>The client's clock stands still, so that only the disposal can end a call.</summary>
public sealed class DisposalTests
{
    private const string Event = "id: 1\nevent: delete\ndata: {\"key\":\"a\",\"version\":\"1\"}\n\n";

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("watch", "")]
    [InlineData("watch", ": open\n")]
    [InlineData("get", "")]
    [InlineData("get", "half of a value")]
    public async Task A_call_that_waits_for_its_answer_ends_and_closes_its_connection(string call, string begun)
    {
        var (asked, closed) = (new TaskCompletionSource(), new TaskCompletionSource());
        await using var server = await StubServer.StartAsync(context => HangAsync(context, begun, asked, closed));
        using var client = Connect(server.Urls.Single());
        var keyspace = client.Keyspace("default");
        Task waiting =
            call == "get"
                ? keyspace.GetAsync("key", Ending)
                : keyspace.WatchAsync(cancellationToken: Ending).FirstAsync(Ending).AsTask();
        await asked.Task.WaitAsync(Hanging.Limit, Ending);

        client.Dispose();

        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiting.WaitAsync(Hanging.Limit, Ending));
        await closed.Task.WaitAsync(Hanging.Limit, Ending);
    }

    [Fact, OnlyInCi]
    public async Task A_watch_whose_reader_is_busy_closes_its_connection_and_gives_no_further_change()
    {
        var closed = new TaskCompletionSource();
        await using var server = await StubServer.StartAsync(context =>
            HangAsync(context, Event + Event, new(), closed)
        );
        using var client = Connect(server.Urls.Single());
        await using var changes = client
            .Keyspace("default")
            .WatchAsync(cancellationToken: Ending)
            .GetAsyncEnumerator(Ending);
        Assert.True(await changes.MoveNextAsync());

        client.Dispose();

        await closed.Task.WaitAsync(Hanging.Limit, Ending);
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await changes.MoveNextAsync());
    }

    [Fact]
    public async Task A_call_that_pauses_between_attempts_ends()
    {
        await using var server = await StubServer.ServeAsync(context => context.Response.StatusCode = 503);
        var pausing = new TaskCompletionSource();
        using var client = Connect(server.Urls.Single(), pausing);
        var waiting = client.Keyspace("default").GetAsync("key", Ending);
        await pausing.Task.WaitAsync(Hanging.Limit, Ending);

        client.Dispose();

        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiting.WaitAsync(Hanging.Limit, Ending));
    }

    private static GrainDbClient Connect(string address, TaskCompletionSource? pausing = null) =>
        new(
            new Transport(new() { Endpoints = [address] }, new SocketsHttpHandler(), new FakeTimeProvider())
            {
                Delay = (_, cancellationToken) =>
                {
                    pausing?.SetResult();
                    return Task.Delay(Timeout.Infinite, cancellationToken);
                },
            }
        );

    private static async Task HangAsync(
        HttpContext context,
        string begun,
        TaskCompletionSource asked,
        TaskCompletionSource closed
    )
    {
        if (begun.Length > 0)
            await context.Response.WriteAsync(begun);
        asked.SetResult();
        await Task.Delay(Timeout.Infinite, context.RequestAborted)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        closed.SetResult();
    }
}
