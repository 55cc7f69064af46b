using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace GrainDb.Client.Tests;

/// <summary>
/// TLS servers behind one name, like the pods of a headless service. Server n listens at 127.0.0.n, and all have the
/// same port. Their certificate has only the name.
/// </summary>
internal sealed class NamedServers : IAsyncDisposable
{
    public const string Name = "db.test";

    private readonly TemporaryDirectory _directory = new();
    private readonly X509Certificate2 _authority = TestCertificates.CreateAuthority("CN=ours");
    private readonly Dictionary<int, WebApplication> _servers = [];
    private readonly Channel<Request> _arrivals = Channel.CreateUnbounded<Request>();
    private readonly int _port = TestPorts.Take();

    public NamedServers() => File.WriteAllText(CaFile, _authority.ExportCertificatePem());

    public string Host => $"{Name}:{_port}";

    public string Url => $"https://{Host}";

    public string CaFile => _directory["ca.pem"];

    /// <summary>The name in the certificates of the servers that start from now on.</summary>
    public string CertifiedName { get; set; } = Name;

    public ConcurrentQueue<Request> Seen { get; } = new();

    /// <summary>The names that clients have asked for in their TLS handshakes.</summary>
    public ConcurrentQueue<string> ServerNames { get; } = new();

    /// <summary>Gets the number of a server and its request. By default a server answers with its number.</summary>
    public Func<int, HttpContext, Task> Answer { get; set; } = AnswerWithNumberAsync;

    public static IPAddress[] AddressesOf(params int[] servers) =>
        [.. servers.Select(server => IPAddress.Parse($"127.0.0.{server}"))];

    public static Task AnswerWithNumberAsync(int server, HttpContext context) =>
        context.Response.WriteAsync($"{server}", context.RequestAborted);

    public async Task StartAsync(params int[] servers)
    {
        Assert.SkipWhen(OperatingSystem.IsMacOS(), "macOS has only one loopback address");
        var tls = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = SslStreamCertificateContext.Create(
                TestCertificates.Issue(_authority, CertifiedName),
                additionalCertificates: null,
                offline: true
            ),
        };
        var https = new TlsHandshakeCallbackOptions { OnConnection = Shake, HandshakeTimeout = Hanging.Limit };
        foreach (var (number, address) in servers.Zip(AddressesOf(servers)))
        {
            var builder = WebApplication.CreateEmptyBuilder(new());
            builder
                .WebHost.UseKestrelCore()
                .ConfigureKestrel(kestrel => kestrel.Listen(address, _port, listen => listen.UseHttps(https)));
            var server = _servers[number] = builder.Build();
            server.Run(context =>
            {
                var request = new Request(
                    number,
                    context.Request.Path.Value!,
                    context.Request.Host.Value,
                    context.Request.Headers["GrainDb-Timeout"]
                );
                Seen.Enqueue(request);
                _arrivals.Writer.TryWrite(request);
                return Answer(number, context);
            });
            await server.StartAsync(TestContext.Current.CancellationToken);
        }

        ValueTask<SslServerAuthenticationOptions> Shake(TlsHandshakeCallbackContext context)
        {
            ServerNames.Enqueue(context.ClientHelloInfo.ServerName);
            return new(tls);
        }
    }

    /// <summary>Closes the ports and the connections of servers.</summary>
    public async Task StopAsync(params int[] servers)
    {
        foreach (var number in servers)
        {
            _servers.Remove(number, out var server);
            await server!.DisposeAsync();
        }
    }

    /// <summary>Waits until such a request has been seen. Only one caller may wait at a time.</summary>
    public async Task WaitForAsync(Func<Request, bool> isAwaited)
    {
        using var hanging = new CancellationTokenSource(Hanging.Limit);
        while (!Seen.Any(isAwaited))
            await _arrivals.Reader.ReadAsync(hanging.Token);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync([.. _servers.Keys]);
        _authority.Dispose();
        _directory.Dispose();
    }

    internal sealed record Request(int Server, string Path, string? Host, string? Timeout);
}
