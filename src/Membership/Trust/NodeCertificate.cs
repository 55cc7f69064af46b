using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace GrainDb.Membership.Trust;

/// <summary>
/// A node's certificate with its private key. A replaced one is left to the garbage collector, because handshakes may
/// still use it.
/// </summary>
internal sealed class NodeCertificate
{
    /// <exception cref="CryptographicException">The text is no certificate with its key.</exception>
    public NodeCertificate(string pem)
    {
        Pem = pem;
        Context = ToContext(pem, pem);
    }

    /// <summary>The certificate and the key.</summary>
    public string Pem { get; }

    public SslStreamCertificateContext Context { get; }

    public X509Certificate2 Certificate => Context.TargetCertificate;

    public string Node => NodeOf(Certificate);

    public DateTimeOffset End => new(Certificate.NotAfter);

    public static NodeCertificate Of(string certificate, ECDsa key) =>
        new($"{certificate}\n{key.ExportPkcs8PrivateKeyPem()}\n");

    public static string NodeOf(X509Certificate2 certificate) =>
        certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false);

    /// <summary>Reads a certificate with its chain, and its key, from PEM.</summary>
    public static SslStreamCertificateContext ToContext(string certificates, string key)
    {
        var certificate = X509Certificate2.CreateFromPem(certificates, key);
        if (OperatingSystem.IsWindows()) // its TLS cannot use a key that is only in memory
            certificate = X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), password: null);
        var chain = new X509Certificate2Collection();
        chain.ImportFromPem(certificates);
        return SslStreamCertificateContext.Create(certificate, chain, offline: true);
    }

    /// <summary>
    /// Whether the node should get a new one: a month of this one is over, or it has other host names or another
    /// incarnation. So a node can be down for eleven months.
    /// </summary>
    public bool IsDue(IReadOnlyList<string> hosts, Guid? incarnation, DateTimeOffset now)
    {
        var wanted = Authority.AlternativeNames(hosts);
        return End - now < Authority.NodeLifetime - TimeSpan.FromDays(30)
            || (CertificateHolder.Of(Certificate).Incarnation is { } named && named != incarnation)
            || Certificate.Extensions[wanted.Oid!.Value!]?.RawData.AsSpan().SequenceEqual(wanted.RawData) != true;
    }
}
