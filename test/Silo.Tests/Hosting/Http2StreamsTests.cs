using System.Net;
using GrainDb.Silo.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Silo.Tests.Hosting;

public sealed class Http2StreamsTests
{
    private const int BodyBytes = 8 << 20;
    private const int WindowBytes = 64 << 10;

    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData(0L, Http2Streams.MaxStreams)]
    [InlineData(4096L, BodyBytes / 4096)]
    [InlineData(1L << 20, BodyBytes / WindowBytes)]
    [InlineData(null, 512)]
    public async Task Requests_beyond_the_bounds_are_refused_until_others_end(long? length, int fitting)
    {
        var streams = new Http2Streams(BodyBytes, WindowBytes, _time);
        var release = new TaskCompletionSource();
        var running = Enumerable.Range(0, fitting).Select(_ => SendAsync(release.Task)).ToList();
        Assert.DoesNotContain(running, request => request.IsCompleted);

        Assert.Equal(429, await SendAsync(Task.CompletedTask));

        release.SetException(new IOException());
        await Assert.ThrowsAsync<IOException>(() => Task.WhenAll(running));
        Assert.Equal(200, await SendAsync(Task.CompletedTask));

        async Task<int> SendAsync(Task answered)
        {
            var context = new DefaultHttpContext { Request = { ContentLength = length } };
            await streams.ServeAsync(context, _ => answered);
            return context.Response.StatusCode;
        }
    }

    [Fact]
    public async Task Requests_that_wait_with_unread_bodies_keep_no_other_body_from_arriving()
    {
        const int Waiting = (BodyBytes / WindowBytes) - 1;
        var token = TestContext.Current.CancellationToken;
        var streams = new Http2Streams(BodyBytes, WindowBytes, _time);
        var allWait = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var waiting = 0;
        await using var server = await StartAsync(streams, context => streams.ServeAsync(context, ReadAsync));
        using var client = NewClient();
        var puts = Enumerable.Range(0, Waiting).Select(_ => PutAsync("waits", 2 * WindowBytes)).ToList();
        await allWait.Task.WaitAsync(Hanging.Limit, token);

        await PutAsync("runs", 3 * BodyBytes).WaitAsync(Hanging.Limit, token);

        release.SetResult();
        await Task.WhenAll(puts);

        async Task ReadAsync(HttpContext context)
        {
            if (context.Request.Path == "/waits")
            {
                if (Interlocked.Increment(ref waiting) == Waiting)
                    allWait.SetResult();
                await release.Task.WaitAsync(context.RequestAborted);
            }

            await context.Request.Body.CopyToAsync(Stream.Null, token);
        }

        async Task PutAsync(string path, int bytes)
        {
            using var body = new ByteArrayContent(new byte[bytes]);
            using var response = await client.PutAsync(new Uri($"{server.Urls.Single()}/{path}"), body, token);
            response.EnsureSuccessStatusCode();
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_refused_request_waits_a_moment_for_the_end_of_its_body(bool isSent)
    {
        var token = TestContext.Current.CancellationToken;
        var streams = new Http2Streams(BodyBytes, WindowBytes, _time);
        var due = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var hasEnded = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var server = await StartAsync(streams, async context =>
        {
            await streams.ServeAsync(context, RefuseAsync);
            hasEnded.SetResult(context.Request.BodyReader.TryRead(out var rest) && rest.IsCompleted);
        });
        using var client = NewClient();
        using var body = new LateBody(due.Task);

        using var response = await client.PutAsync(new Uri(server.Urls.Single()), body, token);

        Assert.Equal(HttpStatusCode.TooManyRequests, response.StatusCode);
        Assert.False(hasEnded.Task.IsCompleted);
        if (isSent)
            due.SetResult();
        else
            _time.Advance(TimeSpan.FromSeconds(3));
        Assert.Equal(isSent, await hasEnded.Task.WaitAsync(Hanging.Limit, token));
        due.TrySetResult();

        async Task RefuseAsync(HttpContext context)
        {
            context.Response.StatusCode = StatusCodes.Status429TooManyRequests;
            await context.Response.WriteAsync("no", token);
        }
    }

    private static async Task<WebApplication> StartAsync(Http2Streams streams, RequestDelegate serve)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder
            .WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel =>
            {
                streams.Configure(kestrel.Limits.Http2);
                kestrel.Listen(IPAddress.Loopback, 0, listen => listen.Protocols = HttpProtocols.Http2);
            });
        var server = builder.Build();
        server.Run(serve);
        await server.StartAsync(TestContext.Current.CancellationToken);
        return server;
    }

    private static HttpClient NewClient() =>
        new()
        {
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };

    private sealed class LateBody(Task due) : HttpContent
    {
        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            await stream.FlushAsync(); // sends the headers
            await due.WaitAsync(Hanging.Limit);
            await stream.WriteAsync(new byte[1]);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = 1;
            return true;
        }
    }
}
