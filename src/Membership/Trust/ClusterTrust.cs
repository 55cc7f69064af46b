using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace GrainDb.Membership.Trust;

/// <summary>
/// How connections between nodes are checked: the other side needs a valid certificate of the cluster's authority, and
/// no other authority counts. Host names are not compared, because nodes change their addresses. Nothing is downloaded.
/// </summary>
/// <param name="authority">The authority's certificate, as PEM.</param>
internal sealed class ClusterTrust(string authority)
{
    public X509Certificate2 AuthorityCertificate { get; } = X509Certificate2.CreateFromPem(authority);

    public string Fingerprint { get; } = Authority.FingerprintOf(authority);

    public static bool Accepts(SslPolicyErrors errors) =>
        (errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) == SslPolicyErrors.None;

    public void Apply(SslClientAuthenticationOptions options) =>
        (options.CertificateChainPolicy, options.EnabledSslProtocols, options.AllowTlsResume) = (
            NewPolicy(),
            SslProtocols.None,
            false
        );

    /// <remarks>No session is resumed, so each connection shows a certificate that is valid now.</remarks>
    public void Apply(SslServerAuthenticationOptions options) =>
        (options.CertificateChainPolicy, options.EnabledSslProtocols, options.AllowTlsResume) = (
            NewPolicy(),
            SslProtocols.None,
            false
        );

    private X509ChainPolicy NewPolicy() =>
        new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { AuthorityCertificate },
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
}
