using System.Net;
using GrainDb.Api;
using GrainDb.Grains.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace GrainDb.Server.Hosting;

/// <summary>
/// Serves the HTTP API in a web application of its own. In the user's application, the API's middleware, limits and
/// JSON settings would apply to the user's routes.
/// </summary>
internal sealed class LoopbackHttp : IHostedService, IAsyncDisposable, IDisposable
{
    private readonly WebApplication _application;

    public LoopbackHttp(IServiceProvider node, int port)
    {
        var builder = WebApplication.CreateEmptyBuilder(
            new WebApplicationOptions { EnvironmentName = Environments.Production }
        );
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port));
        builder.Services.AddSingleton<IHostLifetime, OuterLifetime>();
        builder.Services.AddRouting();

        // Otherwise a web page could reach the API through a name of its own that resolves to 127.0.0.1.
        builder.Services.AddHostFiltering(filter => filter.AllowedHosts = ["localhost", "127.0.0.1"]);
        builder.Services.AddGrainDbApi(OptionsOf(node));
        builder.Services.AddServicesOfNode(node);
        _application = builder.Build();
        _application.UseHostFiltering();
        _application.MapGrainDbApi();
    }

    /// <summary>The API's limits that follow from the node's settings.</summary>
    public static ApiOptions OptionsOf(IServiceProvider node) =>
        new()
        {
            MaxValueBytes = node.GetRequiredService<NodeOptions>().MaxValueBytes,
            TransitBytes = node.GetRequiredService<StorageOptions>().TransitBytes,
        };

    public Task StartAsync(CancellationToken cancellationToken) => _application.StartAsync(cancellationToken);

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
