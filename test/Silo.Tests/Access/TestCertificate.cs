using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace GrainDb.Silo.Tests.Access;

/// <summary>A self-signed certificate and its private key, as PEM.</summary>
internal sealed record TestCertificate(string Certificate, string Key, string Thumbprint)
{
    /// <summary>For a client that trusts only this certificate.</summary>
    public SslClientAuthenticationOptions Trust =>
        new() { RemoteCertificateValidationCallback = (_, shown, _, _) => shown?.GetCertHashString() == Thumbprint };

    /// <summary>It begins a day before the time that is so many days from now, and lasts beyond that time.</summary>
    public static TestCertificate Create(int inDays = 0, int lastsDays = 1)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var now = TimeProvider.System.GetUtcNow().AddDays(inDays);
        using var certificate = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            now.AddDays(-1),
            now.AddDays(lastsDays)
        );
        return new(certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem(), certificate.Thumbprint);
    }

    /// <summary>A client that fails unless the server with this certificate speaks HTTP/2.</summary>
    public HttpClient NewHttp2Client(Uri server, Action? onConnection = null)
    {
        var sockets = new SocketsHttpHandler
        {
            SslOptions = Trust,
            PlaintextStreamFilter = (connection, _) =>
            {
                onConnection?.Invoke();
                return new(connection.PlaintextStream);
            },
        };
        return new(new OnlyHttp2 { InnerHandler = sockets }) { BaseAddress = server, Timeout = Hanging.Limit };
    }

    /// <summary>A client's default version would not hold for the requests that a test builds itself.</summary>
    private sealed class OnlyHttp2 : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            request.Version = HttpVersion.Version20;
            request.VersionPolicy = HttpVersionPolicy.RequestVersionExact;
            return base.SendAsync(request, cancellationToken);
        }
    }
}
