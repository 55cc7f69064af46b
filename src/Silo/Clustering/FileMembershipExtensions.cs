using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace GrainDb.Silo.Clustering;

internal static class FileMembershipExtensions
{
    /// <summary>
    /// Uses a membership table in <paramref name="directory"/>, which the processes of this host share.
    /// </summary>
    /// <param name="directory">The table's directory.</param>
    /// <param name="hasOtherProcesses">
    /// False if all silos are in this process. Then none can end without the others, and nothing watches for that.
    /// </param>
    public static ISiloBuilder UseFileMembership(this ISiloBuilder silo, string directory, bool hasOtherProcesses)
    {
        silo.Services.AddSingleton(new SiloLiveness(directory));
        silo.Services.AddSingleton<IMembershipTable>(services => new FileMembershipTable(
            directory,
            services.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId,
            services.GetRequiredService<ILocalSiloDetails>().SiloAddress,
            TimeProvider.System,
            services.GetRequiredService<ILogger<FileMembershipTable>>()
        ));
        silo.Services.AddSingleton(services => new SiloDeathWatch(
            services.GetRequiredService<SiloLiveness>(),
            services.GetRequiredService<ILocalSiloDetails>(),
            services.GetRequiredService<IClusterMembershipService>(),
            TimeProvider.System,
            services.GetRequiredService<ILogger<SiloDeathWatch>>()
        ));
        silo.Services.AddSingleton(services => new MembershipLock(
            directory,
            services.GetRequiredService<DetachableTable>(),
            TimeProvider.System,
            services.GetRequiredService<ILogger<MembershipLock>>()
        ));
        if (hasOtherProcesses)
            silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(services =>
                services.GetRequiredService<SiloDeathWatch>()
            );
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(services =>
            services.GetRequiredService<MembershipLock>()
        );
        return silo;
    }
}
