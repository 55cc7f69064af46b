using System.Net;
using System.Net.Security;
using System.Text.Json;
using GrainDb.Membership.Files;
using GrainDb.Membership.Trust;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace GrainDb.Membership.Wire;

/// <summary>
/// A node's cluster port: a web server without Orleans, because it must answer before a silo is up and after it is
/// down. A caller without a certificate reaches only the calls that are open to anybody. One with a certificate that is
/// not valid in this cluster gets no connection, and a removed node gets 410.
/// </summary>
internal sealed class ClusterPort(
    ClusterTrust trust,
    Func<NodeCertificate> own,
    ShutOutNodes shutOut,
    ILoggerFactory logging
) : IHttpApplication<HttpContext>, IAsyncDisposable
{
    private const int MaxConnections = 4096;
    private const int MaxOpenRequestBytes = 128 << 10;
    private const int MaxRequestBytes = 8 << 20;

    private static readonly TimeSpan ConnectionTimeout = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, (bool IsOpen, RequestDelegate Handle)> _calls = new(StringComparer.Ordinal);
    private WebApplication? _services;

    /// <summary>Answers a call of other nodes. A null answer says that this node cannot give one now.</summary>
    public void Map<TRequest, TAnswer>(Call<TRequest, TAnswer> call, Func<TRequest, Task<TAnswer?>> answer)
        where TAnswer : class => _calls.Add(call.Path, (false, context => HandleAsync(context, call, answer)));

    /// <summary>The same for an answer that depends on the caller's certificate.</summary>
    public void MapWithCaller<TRequest, TAnswer>(
        Call<TRequest, TAnswer> call,
        Func<TRequest, CertificateHolder, Task<TAnswer?>> answer
    )
        where TAnswer : class
    {
        _calls.Add(call.Path, (false, Handle));

        Task Handle(HttpContext context) =>
            HandleAsync(context, call, request =>
                answer(request, CertificateHolder.Of(context.Connection.ClientCertificate!))
            );
    }

    /// <summary>Answers a call of anybody.</summary>
    public void MapOpen<TRequest, TAnswer>(Call<TRequest, TAnswer> call, Func<TRequest, Task<TAnswer?>> answer)
        where TAnswer : class => _calls.Add(call.Path, (true, context => HandleAsync(context, call, answer)));

    /// <summary>Takes links from other nodes.</summary>
    /// <param name="listener">Returns the function that serves a link until its end; null while there is none.</param>
    public void MapLinks(Func<Func<Stream, Task>?> listener) =>
        _calls.Add(Calls.LinkPath, (false, context => UpgradeAsync(context, listener())));

    /// <summary>
    /// Starts only the server of a web application. Its host would take the signals of the process, and count these
    /// requests among those of clients.
    /// </summary>
    public async Task StartAsync(IPEndPoint endpoint)
    {
        var builder = WebApplication.CreateEmptyBuilder(
            new WebApplicationOptions { ApplicationName = "graindb", EnvironmentName = Environments.Production }
        );
        builder.Services.AddSingleton(logging);
        builder
            .WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel =>
            {
                (kestrel.AddServerHeader, kestrel.Limits.RequestHeadersTimeout, kestrel.Limits.MaxRequestBodySize) = (
                    false,
                    ConnectionTimeout,
                    MaxOpenRequestBytes
                );
                (kestrel.Limits.MaxConcurrentConnections, kestrel.Limits.MaxConcurrentUpgradedConnections) = (
                    MaxConnections,
                    MaxConnections
                );
                kestrel.Listen(endpoint, listen =>
                {
                    listen.Protocols = HttpProtocols.Http1;
                    listen.UseHttps(
                        new TlsHandshakeCallbackOptions
                        {
                            HandshakeTimeout = ConnectionTimeout,
                            OnConnection = _ => new(NewTlsOptions()),
                        }
                    );
                });
            });
        _services = builder.Build();
        await _services.Services.GetRequiredService<IServer>().StartAsync(this, CancellationToken.None);
    }

    /// <summary>Ends all connections at once. Callers repeat their calls elsewhere.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_services is not null)
            await _services.DisposeAsync();
    }

    HttpContext IHttpApplication<HttpContext>.CreateContext(IFeatureCollection contextFeatures) =>
        new DefaultHttpContext(contextFeatures);

    void IHttpApplication<HttpContext>.DisposeContext(HttpContext context, Exception? exception) { }

    Task IHttpApplication<HttpContext>.ProcessRequestAsync(HttpContext context)
    {
        // A connection can outlast the certificate with which it began, and the membership of its node.
        if (context.Connection.ClientCertificate is { } shown && shutOut.Refuses(shown))
        {
            context.Response.StatusCode = StatusCodes.Status410Gone;
            context.Response.Headers.Connection = "close";
            return Task.CompletedTask;
        }

        var isNode =
            context.Connection.ClientCertificate is { } certificate
            && new DateTimeOffset(certificate.NotAfter) > TimeProvider.System.GetUtcNow();
        if (isNode)
            context.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = MaxRequestBytes;
        if (_calls.TryGetValue(context.Request.Path.Value ?? "", out var call) && (isNode || call.IsOpen))
            return call.Handle(context);
        context.Response.StatusCode = isNode ? StatusCodes.Status404NotFound : StatusCodes.Status403Forbidden;
        context.Response.Headers.Connection = "close";
        return Task.CompletedTask;
    }

    private SslServerAuthenticationOptions NewTlsOptions()
    {
        var tls = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = own().Context,
            ClientCertificateRequired = true, // asks for one; the callback decides
            RemoteCertificateValidationCallback = (_, certificate, _, errors) =>
                certificate is null || ClusterTrust.Accepts(errors),
        };
        trust.Apply(tls);
        return tls;
    }

    /// <summary>
    /// After an upgrade Kestrel limits neither the size nor the pace of what it reads. A link has its own rule for
    /// silence, so writes get no limit either.
    /// </summary>
    private static async Task UpgradeAsync(HttpContext context, Func<Stream, Task>? serve)
    {
        var upgrade = context.Features.GetRequiredFeature<IHttpUpgradeFeature>();
        if (serve is null || !upgrade.IsUpgradableRequest || context.Request.Headers.Upgrade != Calls.LinkProtocol)
        {
            context.Response.StatusCode = serve is null
                ? StatusCodes.Status503ServiceUnavailable
                : StatusCodes.Status400BadRequest;
            return;
        }

        context.Features.GetRequiredFeature<IHttpMinResponseDataRateFeature>().MinDataRate = null;
        context.Response.Headers.Upgrade = Calls.LinkProtocol;
        await using var link = new UpgradedStream(await upgrade.UpgradeAsync(), context.Abort);
        try
        {
            await serve(link);
        }
        catch (Exception exception)
            when (exception is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The other node connects again.
        }
    }

    private static async Task HandleAsync<TRequest, TAnswer>(
        HttpContext context,
        Call<TRequest, TAnswer> call,
        Func<TRequest, Task<TAnswer?>> answer
    )
        where TAnswer : class
    {
        TRequest request;
        try
        {
            request = await JsonSerializer.DeserializeAsync(context.Request.Body, call.Request, context.RequestAborted)
                ?? throw new JsonException();
        }
        catch (Exception exception) when (exception is JsonException or IOException or OperationCanceledException)
        {
            context.Response.StatusCode = StatusCodes.Status400BadRequest;
            return;
        }

        if (await answer(request) is not { } found)
        {
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            return;
        }

        var bytes = JsonSerializer.SerializeToUtf8Bytes(found, call.Answer);
        context.Response.ContentLength = bytes.Length;
        await context.Response.Body.WriteAsync(bytes, CancellationToken.None);
    }
}
