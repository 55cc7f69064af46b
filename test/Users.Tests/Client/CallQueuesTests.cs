using System.Net;
using System.Text;
using System.Threading.Channels;
using GrainDb.Client.Http;
using GrainDb.Client.Remote;
using GrainDb.Shared.Bundles;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Client.Tests;

/// <summary>Which calls wait in the client, with a server that answers when the test says so.</summary>
public sealed class CallQueuesTests : IDisposable
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(50);

    private readonly FakeTimeProvider _time = new();
    private readonly HeldServer _server = new();
    private readonly TaskCompletionSource _paused = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Transport _transport;

    public CallQueuesTests() =>
        _transport = new(new GrainDbClientOptions { Endpoints = ["http://one"], PreferNearest = false }, _server, _time)
        {
            Delay = (_, token) =>
            {
                _paused.TrySetResult();
                return Task.Delay(Timeout.Infinite, token);
            },
        };

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    public void Dispose() => _transport.Dispose();

    [Fact]
    public async Task A_call_waits_for_room_and_is_sent_with_the_rest_of_its_time()
    {
        var running = await FillAsync();
        var waiting = _transport.SendAsync(Write("/waiting"), Ending);
        Assert.Equal(0, _server.Unread);

        _time.Advance(TimeSpan.FromMilliseconds(30));
        running.Dequeue().Answer();

        var sent = await _server.NextAsync();
        Assert.Equal(("/waiting", "9970ms"), (sent.Path, sent.Timeout));
        sent.Answer();
        Assert.Null((await waiting).Failure);
    }

    [Fact]
    public async Task A_call_that_was_never_sent_is_overloaded_and_not_applied()
    {
        await FillAsync();
        var waiting = _transport.Within(TimeSpan.FromMilliseconds(40)).SendAsync(Write("/waiting"), Ending);

        _time.Advance(TimeSpan.FromMilliseconds(30));

        var failure = (await waiting).Failure!;
        Assert.Equal(("overloaded", Outcome.NotApplied, 0), (failure.Code, failure.Outcome, _server.Unread));
    }

    [Theory]
    [InlineData(10_000, 8000, 32, false)]
    [InlineData(10_000, 8000, 0, true)] // one slow call does not make the recent duration long
    [InlineData(2000, 500, 32, true)] // it has not waited long
    public async Task A_call_that_has_waited_long_is_not_sent_if_it_would_time_out(
        int timeout,
        int waited,
        int slowCalls,
        bool isSent
    )
    {
        var running = await FillAsync();
        _time.Advance(TimeSpan.FromSeconds(1));
        for (var call = 0; call < slowCalls; call++)
        {
            _ = _transport.SendAsync(Write("/running"), Ending);
            running.Dequeue().Answer(HttpStatusCode.BadRequest);
            running.Enqueue(await _server.NextAsync());
        }

        var old = _transport.Within(TimeSpan.FromMilliseconds(timeout)).SendAsync(Write("/old"), Ending);
        _time.Advance(TimeSpan.FromMilliseconds(waited)); // one step has one tick, so the calls do not count as stalled
        _ = _transport.SendAsync(Write("/new"), Ending);
        running.Dequeue().Answer(HttpStatusCode.BadRequest);

        var sent = await _server.NextAsync();
        Assert.Equal(isSent ? "/old" : "/new", sent.Path);
        sent.Answer();
        var failure = (await old).Failure;
        Assert.Equal(isSent ? null : "overloaded", failure?.Code);
        Assert.Equal(isSent ? null : Outcome.NotApplied, failure?.Outcome);
    }

    [Fact]
    public async Task A_waiting_call_ends_when_it_is_cancelled_or_its_client_is_disposed()
    {
        await FillAsync();
        using var cancellation = new CancellationTokenSource();
        var cancelled = _transport.SendAsync(Write("/cancelled"), cancellation.Token);
        var left = _transport.SendAsync(Write("/left"), Ending);

        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        _transport.Dispose();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => left);
    }

    [Fact]
    public async Task Other_operations_and_calls_for_which_others_wait_are_sent_at_once()
    {
        await FillAsync();
        Func<Call>[] calls =
        [
            () => Call.Commit("/v1/txn/a/commit", body: null, session: null),
            () => HttpLeases.Renew("a"),
            () => HttpLeases.End("a"),
            () => SagaCalls.Wait("a", TimeSpan.FromSeconds(10)),
        ];

        _ = _transport.SendAsync(Call.Harmless(HttpMethod.Get, "/other"), Ending);
        foreach (var call in calls.SelectMany(call => Enumerable.Repeat(call, 100)))
            _ = _transport.SendAsync(call(), Ending);

        Assert.Equal(401, _server.Unread);
    }

    [Fact]
    public async Task Under_overload_the_newest_call_goes_first()
    {
        var running = await FillAsync();
        var begun = 0;

        // Each tick, one call fails late, which makes room for one more, and a hundred begin.
        _time.Advance(TimeSpan.FromSeconds(1));
        var sent = "";
        for (var tick = 0; tick < 20; tick++)
        {
            for (var call = 0; call < 100; call++)
                _ = _transport.SendAsync(Write($"/{++begun}"), Ending);
            running.Dequeue().Answer(HttpStatusCode.BadRequest);
            sent = (await _server.NextAsync()).Path;
            if (tick < 10)
                Assert.Equal($"/{tick + 1}", sent);
            _time.Advance(Tick);
        }

        Assert.Equal($"/{begun}", sent);
    }

    [Theory]
    [InlineData(null, 1)]
    [InlineData("1000", 2)]
    public async Task An_answer_that_has_waited_for_its_index_is_not_late(string? waited, int admitted)
    {
        var running = await FillAsync();
        _time.Advance(TimeSpan.FromSeconds(1));
        _ = _transport.SendAsync(Write("/1"), Ending);

        running.Last().Answer(indexWait: waited);
        await _server.NextAsync();
        _ = _transport.SendAsync(Write("/2"), Ending);

        Assert.Equal(admitted, 1 + _server.Unread);
    }

    [Theory]
    [InlineData("unavailable", 1)]
    [InlineData("overloaded", 0)]
    public async Task Between_its_attempts_a_call_keeps_its_place_only_under_overload(string code, int admitted)
    {
        var running = await FillAsync();

        running.Dequeue().Refuse(code);
        await _paused.Task.WaitAsync(Hanging.Limit, Ending);
        _ = _transport.SendAsync(Write("/next"), Ending);

        Assert.Equal(admitted, _server.Unread);
    }

    [Fact]
    public async Task A_call_does_not_wait_for_bundles_that_have_long_been_under_way()
    {
        for (var call = 0; call < Bundler.FewCalls + 2; call++)
            await SendSharedAsync();
        _time.Advance(Tick);

        Assert.Equal(BundlePart.Path, (await SendSharedAsync()).Path);

        Task<HeldRequest> SendSharedAsync()
        {
            _ = _transport.SendAsync(Call.Harmless(HttpMethod.Get, "/key").Shareable(), Ending);
            return _server.NextAsync().AsTask().WaitAsync(Hanging.Limit, Ending);
        }
    }

    private static Call Write(string path) => Call.Write(HttpMethod.Put, path);

    private async Task<Queue<HeldRequest>> FillAsync()
    {
        var running = new Queue<HeldRequest>();
        for (var call = 0; call < CallQueues.LeastAlone; call++)
        {
            _ = _transport.SendAsync(Write("/running"), Ending);
            running.Enqueue(await _server.NextAsync());
        }

        return running;
    }

    private sealed record HeldRequest(string Path, string Timeout)
    {
        public TaskCompletionSource<HttpResponseMessage> Response { get; } = new();

        public void Answer(HttpStatusCode status = HttpStatusCode.OK, string? indexWait = null)
        {
            var response = new HttpResponseMessage(status) { Content = new StringContent("", Encoding.UTF8) };
            if (indexWait is not null)
                response.Headers.Add("GrainDb-Index-Wait-Ms", indexWait);
            Response.SetResult(response);
        }

        public void Refuse(string code)
        {
            var problem = $$"""{"code":"{{code}}","outcome":"notApplied","retryable":true}""";
            var content = new StringContent(problem, Encoding.UTF8, "application/problem+json");
            Response.SetResult(new(HttpStatusCode.ServiceUnavailable) { Content = content });
        }
    }

    private sealed class HeldServer : HttpMessageHandler
    {
        private readonly Channel<HeldRequest> _requests = Channel.CreateUnbounded<HeldRequest>();

        public int Unread => _requests.Reader.Count;

        public ValueTask<HeldRequest> NextAsync() => _requests.Reader.ReadAsync(Ending);

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            var held = new HeldRequest(
                request.RequestUri!.AbsolutePath,
                request.Headers.TryGetValues("GrainDb-Timeout", out var timeouts) ? timeouts.Single() : ""
            );
            _requests.Writer.TryWrite(held);
            return held.Response.Task.WaitAsync(cancellationToken);
        }
    }
}
