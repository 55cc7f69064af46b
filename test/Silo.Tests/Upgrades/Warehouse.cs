using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>The service outside that sagas call. Calls wait until it is opened.</summary>
internal sealed class Warehouse : IAsyncDisposable
{
    private readonly TaskCompletionSource _open = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly WebApplication _application;

    public Warehouse()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _application = builder.Build();
        _application.Run(async context =>
        {
            var body = await context.Request.ReadFromJsonAsync<JsonElement>(context.RequestAborted);
            Calls[context.Request.Headers["Idempotency-Key"].ToString()] = body;
            await _open.Task.WaitAsync(context.RequestAborted);
            await context.Response.WriteAsJsonAsync(new { done = true }, context.RequestAborted);
        });
    }

    /// <summary>The body of each call, by its <c>Idempotency-Key</c>.</summary>
    public ConcurrentDictionary<string, JsonElement> Calls { get; } = new(StringComparer.Ordinal);

    public void Open() => _open.TrySetResult();

    /// <returns>The URL to call.</returns>
    public async Task<Uri> StartAsync()
    {
        await _application.StartAsync();
        return new Uri(new Uri(_application.Urls.Single()), "calls");
    }

    public async ValueTask DisposeAsync()
    {
        Open();
        await _application.DisposeAsync();
    }
}
