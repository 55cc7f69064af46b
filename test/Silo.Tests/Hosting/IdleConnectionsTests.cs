using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using GrainDb.Silo.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Silo.Tests.Hosting;

/// <summary>A server that takes 16 connections, and so closes idle ones beyond 14.</summary>
public sealed class IdleConnectionsTests : IAsyncDisposable
{
    private const int Limit = 16;
    private const int Kept = 14;

    private readonly FakeTimeProvider _time = new();
    private readonly IdleConnections _idle;
    private readonly WebApplication _server;
    private readonly List<Socket> _sockets = [];
    private readonly TaskCompletionSource _release = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Gets an item when a slow request has begun, or another one is complete.</summary>
    private readonly Channel<bool> _progress = Channel.CreateUnbounded<bool>();

    public IdleConnectionsTests()
    {
        _idle = new IdleConnections(Limit, _time, NullLogger<IdleConnections>.Instance);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder
            .WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel =>
            {
                kestrel.Listen(IPAddress.Loopback, 0, _idle.Watch);
                kestrel.Listen(IPAddress.Loopback, 0, listen =>
                {
                    listen.Protocols = HttpProtocols.Http2;
                    _idle.Watch(listen);
                });
            });
        _server = builder.Build();
        _server.Run(AnswerAsync);
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        _release.TrySetResult();
        _sockets.ForEach(socket => socket.Dispose());
        await _server.DisposeAsync();
        _idle.Dispose();
    }

    [Fact]
    public async Task A_new_connection_closes_the_one_that_has_been_idle_longest_and_no_busy_one()
    {
        await _server.StartAsync(Token);
        var busy = await ConnectAsync("GET /slow HTTP/1.1\r\nHost: a\r\n\r\n"u8.ToArray());
        while (_sockets.Count < Kept)
        {
            await OpenAsync();
            _time.Advance(IdleConnections.LeastIdleTime);
        }

        Assert.True(await IsServedAsync(_sockets[1]));

        await OpenAsync();

        await IsClosedAsync(_sockets[2]);
        _release.SetResult();
        Assert.True(await HasAnswerAsync(busy));
        foreach (var socket in _sockets.Except([_sockets[2]]))
            Assert.True(await IsServedAsync(socket));
    }

    [Fact]
    public async Task Connections_that_have_reached_the_limit_at_once_are_closed_only_when_they_have_been_idle()
    {
        await _server.StartAsync(Token);
        while (_sockets.Count < Limit)
            await OpenAsync();
        _time.Advance(IdleConnections.LeastIdleTime / 2);
        foreach (var socket in _sockets)
            Assert.True(await IsServedAsync(socket));
        _time.Advance(IdleConnections.LeastIdleTime / 2);
        foreach (var socket in _sockets.Take(Kept))
            Assert.True(await IsServedAsync(socket));

        _time.Advance(IdleConnections.LeastIdleTime);

        foreach (var socket in _sockets.Skip(Kept))
            await IsClosedAsync(socket);
        foreach (var socket in _sockets.Take(Kept))
            Assert.True(await IsServedAsync(socket));
    }

    [Fact]
    public async Task A_connection_of_HTTP_2_is_busy_until_its_last_request_ends()
    {
        await _server.StartAsync(Token);
        using var client = new HttpClient
        {
            BaseAddress = new(_server.Urls.Last()),
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        var slow = client.GetStringAsync(new Uri("/slow", UriKind.Relative), Token);
        await _progress.Reader.ReadAsync(Token).AsTask().WaitAsync(Hanging.Limit, Token);
        await client.GetStringAsync(new Uri("/", UriKind.Relative), Token);
        await _progress.Reader.ReadAsync(Token).AsTask().WaitAsync(Hanging.Limit, Token);

        while (_sockets.Count < Kept)
        {
            _time.Advance(IdleConnections.LeastIdleTime);
            await OpenAsync();
        }

        await IsClosedAsync(_sockets[0]);
        _release.SetResult();
        await slow;
    }

    private static byte[] Request => "GET / HTTP/1.1\r\nHost: a\r\n\r\n"u8.ToArray();

    private static async Task<bool> HasAnswerAsync(Socket socket) =>
        await socket.ReceiveAsync(new byte[1024], Token).AsTask().WaitAsync(Hanging.Limit, Token) > 0;

    private static async Task IsClosedAsync(Socket socket) => Assert.False(await HasAnswerAsync(socket));

    private async Task AnswerAsync(HttpContext context)
    {
        if (context.Request.Path == "/slow")
        {
            OpenConnection.Of(context).Begin(context);
            _progress.Writer.TryWrite(true);
            await _release.Task;
            return;
        }

        // Kestrel runs these callbacks in reverse, so the connection is idle by the time of this one.
        context.Response.OnCompleted(() => _progress.Writer.WriteAsync(true, CancellationToken.None).AsTask());
        OpenConnection.Of(context).Begin(context);
    }

    private async Task OpenAsync() => Assert.True(await HasAnswerAsync(await ConnectAsync(Request)));

    private async Task<Socket> ConnectAsync(byte[] request)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        _sockets.Add(socket);
        await socket.ConnectAsync(IPAddress.Loopback, new Uri(_server.Urls.First()).Port, Token);
        await socket.SendAsync(request, Token);
        await _progress.Reader.ReadAsync(Token).AsTask().WaitAsync(Hanging.Limit, Token);
        return socket;
    }

    private async Task<bool> IsServedAsync(Socket socket)
    {
        await socket.SendAsync(Request, Token);
        return await HasAnswerAsync(socket) && await _progress.Reader.ReadAsync(Token);
    }
}
