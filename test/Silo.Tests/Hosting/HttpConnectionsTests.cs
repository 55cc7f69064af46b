using System.Net;
using System.Net.Sockets;
using System.Text;
using GrainDb.Silo.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Silo.Tests.Hosting;

/// <summary>
/// Clients connect anew for every request, as they must while a node drains, and as fast as they can.
/// </summary>
public sealed class HttpConnectionsTests
{
    private const int Clients = 32;

    private static readonly byte[] Request = Encoding.ASCII.GetBytes("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n");

    [Fact]
    public async Task A_connection_that_was_made_is_answered_however_close_to_the_end()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "other systems may reset a connection made at the very end");
        var cancellationToken = TestContext.Current.CancellationToken;
        using var connections = new HttpConnections(new PatientTime());
        await using var server = await StartAsync(connections, async response =>
        {
            await Task.Yield();
            await response.WriteAsync("answered", CancellationToken.None);
        });
        var endPoint = EndPointOf(server);
        var answered = 0;
        var clients = Enumerable
            .Range(0, Clients)
            .Select(_ =>
                Task.Run(
                    async () =>
                    {
                        while (await AskAsync(endPoint, cancellationToken) is { } answer)
                        {
                            Assert.Contains("answered", answer, StringComparison.Ordinal);
                            Interlocked.Increment(ref answered);
                        }
                    },
                    cancellationToken
                )
            )
            .ToList();
        while (Volatile.Read(ref answered) < 10 * Clients && !clients.Exists(client => client.IsCompleted))
            await Task.Yield();

        await connections.DrainAsync().WaitAsync(Hanging.Limit, cancellationToken);
        await server.StopAsync(cancellationToken);

        await Task.WhenAll(clients);
    }

    [Fact]
    public async Task A_request_under_way_is_waited_for_and_an_idle_connection_is_not()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        using var connections = new HttpConnections(new PatientTime());
        var arrived = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var server = await StartAsync(connections, async response =>
        {
            arrived.SetResult();
            await release.Task;
            await response.WriteAsync("answered", CancellationToken.None);
        });
        var endPoint = EndPointOf(server);
        using var idle = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await idle.ConnectAsync(endPoint, cancellationToken);
        var asking = AskAsync(endPoint, cancellationToken);
        await arrived.Task.WaitAsync(Hanging.Limit, cancellationToken);

        await connections.DrainAsync().WaitAsync(Hanging.Limit, cancellationToken);
        var stopping = server.StopAsync(cancellationToken);
        Assert.False(asking.IsCompleted);
        release.SetResult();

        Assert.Contains("answered", await asking, StringComparison.Ordinal);
        await stopping;
        Assert.Equal(0, await idle.ReceiveAsync(new byte[1], cancellationToken));
    }

    [Fact]
    public async Task A_connection_that_was_accepted_is_waited_for_although_nothing_has_begun_to_serve_it()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        var time = new PatientTime();
        using var connections = new HttpConnections(time);
        var accepted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var server = await StartAsync(
            connections,
            response => response.WriteAsync("answered", CancellationToken.None),
            beforeServing: () =>
            {
                accepted.SetResult();
                return time.ManyTimers.WaitAsync(Hanging.Limit, cancellationToken);
            }
        );
        var asking = AskAsync(EndPointOf(server), cancellationToken);
        await accepted.Task.WaitAsync(Hanging.Limit, cancellationToken);

        await connections.DrainAsync().WaitAsync(Hanging.Limit, cancellationToken);

        Assert.True(time.ManyTimers.IsCompleted);
        Assert.Contains("answered", await asking, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_thread_of_its_socket_serves_a_request()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "other systems use the pool");
        var cancellationToken = TestContext.Current.CancellationToken;
        using var connections = new HttpConnections(new PatientTime());
        await using var server = await StartAsync(connections, response =>
        {
            response.Headers.Connection = "keep-alive";
            return response.WriteAsync(Thread.CurrentThread.IsThreadPoolThread ? "pool" : "socket", cancellationToken);
        });
        using var client = new HttpClient();

        // A thread of the pool begins the connection, and keeps it until a read has to wait.
        var thread = "pool";
        for (var requests = 0; thread == "pool" && requests < 10_000; requests++)
            thread = await client.GetStringAsync(new Uri(server.Urls.Single()), cancellationToken);

        Assert.Equal("socket", thread);
    }

    private static async Task<WebApplication> StartAsync(
        HttpConnections connections,
        Func<HttpResponse, Task> answer,
        Func<Task>? beforeServing = null
    )
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder
            .WebHost.UseKestrelCore()
            .UseSockets(connections.Configure)
            .ConfigureKestrel(kestrel =>
            {
                kestrel.ConfigureEndpointDefaults(listen =>
                {
                    if (beforeServing is not null)
                        listen.Use(next =>
                            async connection =>
                            {
                                await beforeServing();
                                await next(connection);
                            }
                        );
                    SocketThreads.Configure(listen);
                });
                kestrel.Listen(IPAddress.Loopback, 0);
            });
        connections.CountIn(builder.Services);
        var application = builder.Build();
        application.Run(context =>
        {
            context.Response.Headers.Connection = "close";
            return answer(context.Response);
        });
        await application.StartAsync();
        return application;
    }

    private static IPEndPoint EndPointOf(WebApplication server) =>
        new(IPAddress.Loopback, new Uri(server.Urls.Single()).Port);

    /// <summary>
    /// The whole answer; null when the connection was refused. A connection that breaks without an answer throws, or
    /// gives an empty one.
    /// </summary>
    private static async Task<string?> AskAsync(EndPoint endPoint, CancellationToken cancellationToken)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(endPoint, cancellationToken);
        }
        catch (SocketException exception) when (exception.SocketErrorCode == SocketError.ConnectionRefused)
        {
            return null;
        }

        await socket.SendAsync(Request, cancellationToken);
        using var stream = new NetworkStream(socket);
        using var reader = new StreamReader(stream, Encoding.ASCII);
        return await reader.ReadToEndAsync(cancellationToken);
    }

    /// <summary>
    /// Timers run, but no time limit ends. So a drain ends because the connections are done or idle, never because the
    /// machine stood still.
    /// </summary>
    private sealed class PatientTime : TimeProvider
    {
        private readonly TaskCompletionSource _manyTimers = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _timers;

        /// <summary>Ends after more rounds than an empty drain takes, and fewer than an idle one.</summary>
        public Task ManyTimers => _manyTimers.Task;

        public override long GetTimestamp() => 0;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            if (Interlocked.Increment(ref _timers) == 15)
                _manyTimers.SetResult();
            return base.CreateTimer(callback, state, dueTime, period);
        }
    }
}
