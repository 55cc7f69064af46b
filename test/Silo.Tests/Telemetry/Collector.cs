using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace GrainDb.Silo.Tests.Telemetry;

/// <summary>
/// A collector on a free loopback port that keeps what it is sent. It speaks gRPC or HTTP, like the two ports of a real
/// one.
/// </summary>
internal sealed class Collector : IAsyncDisposable
{
    /// <summary>An empty message, without compression.</summary>
    private static readonly byte[] EmptyGrpcMessage = new byte[5];

    private readonly WebApplication _application;

    private Collector(bool isGrpc)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder
            .WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel =>
                kestrel.Listen(IPAddress.Loopback, 0, listen =>
                    listen.Protocols = isGrpc ? HttpProtocols.Http2 : HttpProtocols.Http1
                )
            );
        _application = builder.Build();
        _application.Run(async context =>
        {
            using var body = new MemoryStream();
            await context.Request.Body.CopyToAsync(body, context.RequestAborted);
            Received.Enqueue(
                new Export(
                    context.Request.Path,
                    context.Request.Headers["x-tenant"].ToString(),
                    Encoding.Latin1.GetString(body.ToArray())
                )
            );
            if (!isGrpc)
                return;
            context.Response.ContentType = "application/grpc";
            context.Response.DeclareTrailer("grpc-status");
            await context.Response.Body.WriteAsync(EmptyGrpcMessage, context.RequestAborted);
            context.Response.AppendTrailer("grpc-status", "0");
        });
    }

    public ConcurrentQueue<Export> Received { get; } = new();

    public string Url => _application.Urls.Single();

    public static async Task<Collector> StartAsync(bool isGrpc)
    {
        var collector = new Collector(isGrpc);
        await collector._application.StartAsync();
        return collector;
    }

    /// <summary>Waits for an export to this path that has these texts in it.</summary>
    public async Task<Export> ReceivesAsync(string path, string[] texts, CancellationToken cancellationToken)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        patience.CancelAfter(Hanging.Limit);
        while (true)
        {
            if (
                Received.FirstOrDefault(export =>
                    export.Path == path && texts.All(text => export.Body.Contains(text, StringComparison.Ordinal))
                ) is
                { } found
            )
                return found;
            await Task.Delay(20, patience.Token); // another process exports when it likes
        }
    }

    public async ValueTask DisposeAsync() => await _application.DisposeAsync();
}

/// <summary>One request of an exporter. Texts stand in the body as they are, since it is not compressed.</summary>
internal sealed record Export(string Path, string Tenant, string Body);
