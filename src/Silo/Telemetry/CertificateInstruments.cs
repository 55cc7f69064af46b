using System.Diagnostics.Metrics;
using System.Security.Cryptography.X509Certificates;

namespace GrainDb.Silo.Telemetry;

/// <summary>The metric that tells when the certificates of this process expire.</summary>
internal sealed class CertificateInstruments : IDisposable
{
    private readonly Meter _meter = new(ProcessTelemetry.GrainDb);

    /// <param name="certificates">Returns the present certificate of each use; null where the process has none.</param>
    public CertificateInstruments(Func<IEnumerable<(string Use, X509Certificate2? Certificate)>> certificates) =>
        _meter.CreateObservableGauge(
            "graindb.certificate.expiry",
            () =>
                certificates()
                    .Where(each => each.Certificate is not null)
                    .Select(each => new Measurement<long>(
                        new DateTimeOffset(each.Certificate!.NotAfter).ToUnixTimeSeconds(),
                        new KeyValuePair<string, object?>("use", each.Use)
                    )),
            "s",
            "Unix time at which a certificate expires, by `use`: `https`, and `node` and `authority` if the "
                + "cluster issues its own."
        );

    public void Dispose() => _meter.Dispose();
}
