using GrainDb.Client;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Lets a program's health depend on its database.</summary>
public static class GrainDbHealthChecks
{
    /// <summary>
    /// Adds a check that asks each endpoint of a client once whether it is ready, within 2 s. It is healthy as soon as
    /// one is. Else its description says what each one returned. The client of a silo's own node asks that node. Use
    /// the check for readiness, not for liveness: a restart does not bring a quorum back.
    /// </summary>
    /// <param name="checks">The program's health checks.</param>
    /// <param name="name">Name of the check.</param>
    /// <param name="clientKey">The name of a keyed client; null for the program's only one.</param>
    public static IHealthChecksBuilder AddGrainDb(
        this IHealthChecksBuilder checks,
        string name = "graindb",
        string? clientKey = null
    )
    {
        ArgumentNullException.ThrowIfNull(checks);
        ArgumentException.ThrowIfNullOrEmpty(name);
        return checks.Add(
            new HealthCheckRegistration(
                name,
                provider => new ReadinessCheck(provider.GetRequiredKeyedService<GrainDbClient>(clientKey).Backend),
                failureStatus: null,
                tags: null
            )
        );
    }
}
