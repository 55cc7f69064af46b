using System.Net;
using GrainDb.Api.Health;
using GrainDb.Interfaces.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace GrainDb.Server.Hosting;

/// <summary>
/// Serves the HTTP API in a web application of its own. In the user's application, the API's middleware, limits and
/// JSON settings would apply to the user's routes.
/// </summary>
internal sealed class LoopbackHttp : IHostedLifecycleService, IAsyncDisposable, IDisposable
{
    private readonly WebApplication _application;
    private readonly IClusterView? _restoredNode;
    private readonly Lazy<Task> _start;

    public LoopbackHttp(IServiceProvider node, int port, bool awaitsRestore)
    {
        _restoredNode = awaitsRestore ? node.GetRequiredService<IClusterView>() : null;
        var builder = WebApplication.CreateEmptyBuilder(
            new WebApplicationOptions { EnvironmentName = Environments.Production }
        );
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port));
        builder.Services.AddSingleton<IHostLifetime, OuterLifetime>();
        builder.Services.AddRouting();

        // Otherwise a web page could reach the API through a name of its own that resolves to 127.0.0.1.
        builder.Services.AddHostFiltering(filter => filter.AllowedHosts = ["localhost", "127.0.0.1"]);
        NodeApi.Add(builder.Services, node);
        builder.Services.AddSingleton<ILoggerFactory>(_ => new LogWithoutUrls(
            node.GetRequiredService<ILoggerFactory>()
        ));
        _application = builder.Build();
        NodeApi.Map(_application); // first, because it takes the URL out of the span of every request
        _application.UseHostFiltering();
        _start = new(() => _application.StartAsync(CancellationToken.None));
    }

    /// <summary>A startup task may hold the silo's start until the restore, whose request comes in here.</summary>
    public Task StartingAsync(CancellationToken cancellationToken)
    {
        if (_restoredNode is { } node)
            StartWhenReadyAsync(node).Ignore();
        return Task.CompletedTask;

        async Task StartWhenReadyAsync(IClusterView cluster)
        {
            await cluster.WaitUntilReadyAsync(cancellationToken);
            await _start.Value;
        }
    }

    public Task StartAsync(CancellationToken cancellationToken) => _start.Value.WaitAsync(cancellationToken);

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        _application.Services.GetRequiredService<NodeReadiness>().MarkDraining();
        return Task.CompletedTask;
    }

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => _application.StopAsync(cancellationToken);

    public ValueTask DisposeAsync() => _application.DisposeAsync();

    public void Dispose() => ((IDisposable)_application).Dispose();

    /// <summary>Leaves signals to the user's host.</summary>
    private sealed class OuterLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
