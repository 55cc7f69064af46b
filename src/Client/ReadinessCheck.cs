using GrainDb.Client.Core.Backend;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace GrainDb.Client;

internal sealed class ReadinessCheck(IBackend backend) : IHealthCheck
{
    public TimeSpan Limit { get; set; } = TimeSpan.FromSeconds(2);

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    )
    {
        var (isReady, description) = await backend.CheckReadinessAsync(Limit, cancellationToken);
        return new(isReady ? HealthStatus.Healthy : context.Registration.FailureStatus, description);
    }
}
