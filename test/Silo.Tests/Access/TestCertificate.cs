using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace GrainDb.Silo.Tests.Access;

/// <summary>A self-signed certificate and its private key, as PEM.</summary>
internal sealed record TestCertificate(string Certificate, string Key, string Thumbprint)
{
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
}
