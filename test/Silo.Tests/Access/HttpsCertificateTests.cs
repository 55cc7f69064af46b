using GrainDb.Silo.Access;
using GrainDb.Silo.Exit;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace GrainDb.Silo.Tests.Access;

public sealed class HttpsCertificateTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void The_old_certificate_serves_until_both_files_are_renewed()
    {
        var (old, renewed) = (TestCertificate.Create(), TestCertificate.Create());
        var certificate = new HttpsCertificate(Write("cert", old.Certificate), Write("key", old.Key), _time);

        File.Delete(Path.Combine(_directory.Path, "cert"));
        Assert.Equal(old.Thumbprint, Served());
        Write("cert", renewed.Certificate);
        Assert.Equal(old.Thumbprint, Served());
        Write("key", renewed.Key);
        Assert.Equal(renewed.Thumbprint, Served());

        string Served()
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            return certificate.GetCurrent(NullLogger.Instance).TargetCertificate.Thumbprint;
        }
    }

    [Fact]
    public void A_certificate_without_its_key_prevents_the_start() =>
        Assert.Throws<StartRefusedException>(() =>
            new HttpsCertificate(Write("cert", TestCertificate.Create().Certificate), keyPath: null, _time)
        );

    private string Write(string name, string text)
    {
        var path = Path.Combine(_directory.Path, name);
        File.WriteAllText(path, text);
        return path;
    }
}
