using GrainDb.Engine.Replication;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Replication;

/// <summary>
/// For tests in which a handover must fail no write. A leader that stops waiting for its records under way calls their
/// outcome unknown, so it must outwait a stall.
/// </summary>
internal static class PatientLeaders
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    public static void AddPatientLeaders(this IServiceCollection services) =>
        services.AddSingleton(
            ReplicationOptions.Default with
            {
                DrainTimeout = Patience,
                GiveUpAfter = Patience,
                MaxDiskStall = Patience,
            }
        );
}
