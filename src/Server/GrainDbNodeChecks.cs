using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace GrainDb.Server;

/// <summary>Lets a silo's health depend on its node.</summary>
public static class GrainDbNodeChecks
{
    /// <summary>
    /// Adds a check that is healthy while the node can serve. Else its description is that of
    /// <see cref="LocalDatabase.WhyNotReadyAsync"/>. Use it for readiness, not for liveness: a restart does not bring a
    /// quorum back.
    /// </summary>
    /// <param name="checks">The program's health checks.</param>
    /// <param name="name">Name of the check.</param>
    public static IHealthChecksBuilder AddGrainDbNodeCheck(
        this IHealthChecksBuilder checks,
        string name = "graindb-node"
    )
    {
        ArgumentNullException.ThrowIfNull(checks);
        ArgumentException.ThrowIfNullOrEmpty(name);
        return checks.AddCheck<NodeCheck>(name);
    }

    private sealed class NodeCheck(LocalDatabase database) : IHealthCheck
    {
        public async Task<HealthCheckResult> CheckHealthAsync(
            HealthCheckContext context,
            CancellationToken cancellationToken = default
        ) =>
            await database.WhyNotReadyAsync(cancellationToken) is { } reason
                ? new(context.Registration.FailureStatus, reason)
                : HealthCheckResult.Healthy();
    }
}
