using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using GrainDb.Membership.Starting;
using GrainDb.Silo.Access;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Silo.Tests.Access;

public sealed class HttpsCertificateTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly FakeTimeProvider _time = new(TimeProvider.System.GetUtcNow());
    private readonly FakeLogger _log = new();

    public void Dispose() => _directory.Dispose();

    private IEnumerable<int> LoggedIds => _log.Collector.GetSnapshot().Select(entry => entry.Id.Id);

    [Fact]
    public void The_old_certificate_serves_until_both_files_are_renewed()
    {
        var (old, renewed) = (TestCertificate.Create(), TestCertificate.Create());
        var certificate = new HttpsCertificate(Write("cert", old.Certificate), Write("key", old.Key), _time);

        File.Delete(Path.Combine(_directory.Path, "cert"));
        Assert.Equal(old.Thumbprint, Served(certificate));
        Write("cert", renewed.Certificate);
        Assert.Equal(old.Thumbprint, Served(certificate));
        Write("key", renewed.Key);
        Assert.Equal(renewed.Thumbprint, Served(certificate));
    }

    [Theory]
    [InlineData(-10)]
    [InlineData(10)]
    public void A_certificate_whose_dates_do_not_hold_replaces_no_valid_one(int inDays)
    {
        var valid = TestCertificate.Create();
        var certificate = new HttpsCertificate(Write(valid), keyPath: null, _time);

        Write(TestCertificate.Create(inDays));

        Assert.Equal([valid.Thumbprint, valid.Thumbprint], [Served(certificate), Served(certificate)]);
        Assert.Equal([2153], LoggedIds);
    }

    [Fact]
    public void A_certificate_that_came_early_is_taken_when_it_begins()
    {
        var certificate = new HttpsCertificate(Write(TestCertificate.Create()), keyPath: null, _time);
        var early = TestCertificate.Create(inDays: 10);
        Write(early);
        Assert.NotEqual(early.Thumbprint, Served(certificate));

        _time.Advance(TimeSpan.FromDays(10));

        Assert.Equal(early.Thumbprint, Served(certificate));
    }

    [Fact]
    public void A_certificate_that_expires_in_use_is_logged_once()
    {
        var certificate = new HttpsCertificate(Write(TestCertificate.Create()), keyPath: null, _time);
        Served(certificate);
        Assert.Empty(LoggedIds);

        _time.Advance(TimeSpan.FromDays(2));
        Served(certificate);
        Served(certificate);

        Assert.Equal([2154], LoggedIds);
    }

    [Fact]
    public void An_expired_issuer_in_the_file_is_logged_once()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var chain = Issue("leaf", by: "issuer", endsInDays: 1) + Issue("issuer", by: "root", endsInDays: -1);
        var certificate = new HttpsCertificate(
            Write("cert", chain),
            Write("key", key.ExportPkcs8PrivateKeyPem()),
            _time
        );

        Served(certificate);
        Served(certificate);

        Assert.Equal([2155], LoggedIds);

        string Issue(string name, string by, int endsInDays)
        {
            using var issued = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256).Create(
                new X500DistinguishedName($"CN={by}"),
                X509SignatureGenerator.CreateForECDsa(key),
                _time.GetUtcNow().AddDays(-2),
                _time.GetUtcNow().AddDays(endsInDays),
                [1]
            );
            return issued.ExportCertificatePem() + "\n";
        }
    }

    [Fact]
    public void A_certificate_without_its_key_prevents_the_start() =>
        Assert.Throws<StartRefusedException>(() =>
            new HttpsCertificate(Write("cert", TestCertificate.Create().Certificate), keyPath: null, _time)
        );

    private string Served(HttpsCertificate certificate)
    {
        _time.Advance(TimeSpan.FromSeconds(1));
        return certificate.GetCurrent(_log).TargetCertificate.Thumbprint;
    }

    private string Write(TestCertificate both) => Write("both", $"{both.Certificate}\n{both.Key}");

    private string Write(string name, string text)
    {
        var path = Path.Combine(_directory.Path, name);
        File.WriteAllText(path, text);
        return path;
    }
}
