using System.Collections.Concurrent;
using GrainDb.Server.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Testing;

/// <summary>
/// Serves the HTTP API of one node. It can end in the middle of an answer, as with a process that is killed.
/// </summary>
internal sealed class NodeHttp : IAsyncDisposable
{
    private readonly ConcurrentDictionary<ConnectionContext, bool> _connections = new();
    private readonly WebApplication _application;
    private volatile bool _isDead;

    private NodeHttp(ClusterNode node)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder
            .WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel =>
                kestrel.Listen(node.EndPoint, listen => listen.Use(next => connection => ServeAsync(next, connection)))
            );
        builder.Services.AddRouting();
        NodeApi.Add(builder.Services, node.Silo.ServiceProvider);
        _application = builder.Build();
        NodeApi.Map(_application);
    }

    /// <exception cref="IOException">The node's port is taken.</exception>
    public static async Task<NodeHttp> StartAsync(ClusterNode node, CancellationToken cancellationToken)
    {
        var http = new NodeHttp(node);
        try
        {
            await http._application.StartAsync(cancellationToken);
            return http;
        }
        catch
        {
            await http._application.DisposeAsync();
            throw;
        }
    }

    /// <summary>From now on nobody gets an answer.</summary>
    public void Kill()
    {
        _isDead = true;
        foreach (var connection in _connections.Keys)
            connection.Abort(new ConnectionAbortedException("the node was killed"));
    }

    /// <summary>Ends after the requests that are under way, unless it was killed.</summary>
    public async ValueTask DisposeAsync()
    {
        await _application.StopAsync(new CancellationToken(canceled: _isDead));
        await _application.DisposeAsync();
    }

    private async Task ServeAsync(ConnectionDelegate next, ConnectionContext connection)
    {
        _connections[connection] = true;
        try
        {
            if (_isDead) // asked after the connection is known, so that none escapes
                connection.Abort();
            else
                await next(connection);
        }
        finally
        {
            _connections.TryRemove(connection, out _);
        }
    }
}
