using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace GrainDb.Client.Tests;

/// <summary>Authorities that the machine does not know, and their certificates for servers.</summary>
internal static class TestCertificates
{
    private static readonly DateTimeOffset Now = TimeProvider.System.GetUtcNow();

    public static X509Certificate2 CreateAuthority(string subject)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(subject, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        return request.CreateSelfSigned(Now.AddDays(-10), Now.AddDays(10));
    }

    /// <summary>Issues the certificate of an intermediate authority.</summary>
    public static X509Certificate2 IssueAuthority(
        X509Certificate2 authority,
        string subject,
        int firstDay = -5,
        int lastDay = 5
    )
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(subject, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        using var issued = request.Create(
            authority,
            Now.AddDays(firstDay),
            Now.AddDays(lastDay),
            RandomNumberGenerator.GetBytes(8)
        );
        return issued.CopyWithPrivateKey(key);
    }

    /// <summary>Issues a certificate for a name, or for 127.0.0.1.</summary>
    public static X509Certificate2 Issue(
        X509Certificate2 authority,
        string? name = null,
        int days = 1,
        params X509Extension[] extensions
    )
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var (request, names) = (
            new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256),
            new SubjectAlternativeNameBuilder()
        );
        if (name is null)
            names.AddIpAddress(IPAddress.Loopback);
        else
            names.AddDnsName(name);
        foreach (var extension in extensions.Append(names.Build()))
            request.CertificateExtensions.Add(extension);
        // This overload does not demand dates within those of the authority.
        using var signing = authority.GetECDsaPrivateKey()!;
        using var issued = request.Create(
            authority.SubjectName,
            X509SignatureGenerator.CreateForECDsa(signing),
            Now.AddDays(-2),
            Now.AddDays(days),
            RandomNumberGenerator.GetBytes(8)
        );
        var certificate = issued.CopyWithPrivateKey(key);
        return OperatingSystem.IsWindows() // its TLS cannot use a key that is only in memory
            ? X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), password: null)
            : certificate;
    }
}
