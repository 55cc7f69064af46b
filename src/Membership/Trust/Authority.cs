using System.Formats.Asn1;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace GrainDb.Membership.Trust;

/// <summary>
/// The certificate authority of a cluster (ECDSA P-256). Whoever has a certificate from it is a node of that cluster.
/// </summary>
/// <param name="Certificate">Its certificate, as PEM.</param>
/// <param name="Key">Its private key, as PEM.</param>
internal sealed record Authority(string Certificate, string Key)
{
    /// <summary>How long a node's certificate is valid.</summary>
    public static readonly TimeSpan NodeLifetime = TimeSpan.FromDays(365);

    private const int Years = 30;
    private const int SerialBytes = 16;

    /// <summary>
    /// A leader's certificates begin here. So one whose clock is ahead signs none that others refuse as not valid yet.
    /// </summary>
    public static readonly DateTimeOffset Beginning = DateTimeOffset.UnixEpoch.AddDays(1);

    private static readonly Oid ServerAuthentication = new("1.3.6.1.5.5.7.3.1");
    private static readonly Oid ClientAuthentication = new("1.3.6.1.5.5.7.3.2");

    public static Authority Create(DateTimeOffset now)
    {
        using var key = NewKey();
        var request = new CertificateRequest(
            $"CN=GrainDb cluster {RandomNumberGenerator.GetHexString(8, lowercase: true)}",
            key,
            HashAlgorithmName.SHA256
        );
        request.CertificateExtensions.Add(
            new X509BasicConstraintsExtension(
                certificateAuthority: true,
                hasPathLengthConstraint: true,
                0,
                critical: true
            )
        );
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        using var certificate = request.CreateSelfSigned(Beginning, now.AddYears(Years));
        return new Authority(certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem());
    }

    public static ECDsa NewKey() => ECDsa.Create(ECCurve.NamedCurves.nistP256);

    /// <summary>The SHA-256 of a certificate, in hex.</summary>
    /// <exception cref="CryptographicException">The text is no certificate.</exception>
    public static string FingerprintOf(string certificate)
    {
        using var parsed = X509Certificate2.CreateFromPem(certificate);
        return Convert.ToHexStringLower(parsed.GetCertHash(HashAlgorithmName.SHA256));
    }

    /// <summary>
    /// Returns a certificate for a node, as PEM. It serves connections between nodes, in both directions, and HTTPS.
    /// </summary>
    /// <param name="publicKey">
    /// The node's public key (SubjectPublicKeyInfo). The private key never leaves the node.
    /// </param>
    /// <param name="hosts">Names and addresses under which clients reach the node.</param>
    /// <param name="incarnation">The node's data directory; null if the node does not tell it.</param>
    /// <param name="admittedAt">If a voter signs for itself: its <see cref="CertificateHolder.IssuedAt"/>.</param>
    public string Issue(
        string node,
        byte[] publicKey,
        IEnumerable<string> hosts,
        DateTimeOffset now,
        Guid? incarnation = null,
        DateTimeOffset? admittedAt = null
    )
    {
        using var issuer = X509Certificate2.CreateFromPem(Certificate, Key);
        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName(node);
        if (incarnation is { } id)
            subject.Add(CertificateHolder.IncarnationOid, id.ToString(), UniversalTagNumber.PrintableString);
        var request = new CertificateRequest(
            subject.Build(),
            PublicKey.CreateFromSubjectPublicKeyInfo(publicKey, out _),
            HashAlgorithmName.SHA256
        );
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForEndEntity(critical: true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true)
        );
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension([ServerAuthentication, ClientAuthentication], critical: false)
        );
        request.CertificateExtensions.Add(
            X509AuthorityKeyIdentifierExtension.CreateFromCertificate(
                issuer,
                includeKeyIdentifier: true,
                includeIssuerAndSerial: false
            )
        );
        request.CertificateExtensions.Add(AlternativeNames(hosts));
        var end = new DateTimeOffset(issuer.NotAfter);
        using var certificate = request.Create(
            issuer,
            admittedAt ?? Beginning,
            now + NodeLifetime < end ? now + NodeLifetime : end,
            RandomNumberGenerator.GetBytes(SerialBytes)
        );
        return certificate.ExportCertificatePem();
    }

    public static X509Extension AlternativeNames(IEnumerable<string> hosts)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (var host in hosts)
        {
            if (IPAddress.TryParse(host, out var address))
                names.AddIpAddress(address);
            else
                names.AddDnsName(host);
        }

        return names.Build();
    }

    public override string ToString() => nameof(Authority); // not the key
}
