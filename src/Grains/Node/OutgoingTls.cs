using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace GrainDb.Grains.Node;

/// <summary>
/// TLS options for connections to external servers. Servers must send their whole certificate chain except the root, as
/// RFC 8446 section 4.4.2 requires. Otherwise the runtime would download missing certificates, and block the thread of
/// the handshake meanwhile.
/// </summary>
internal static class OutgoingTls
{
    public static SslClientAuthenticationOptions Options =>
        new()
        {
            CertificateChainPolicy = new X509ChainPolicy
            {
                DisableCertificateDownloads = true,
                RevocationMode = X509RevocationMode.NoCheck,
            },
        };
}
