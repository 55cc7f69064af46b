using GrainDb.Grains.Node;
using GrainDb.Interfaces.Backups;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Grains.Backups;

/// <summary>What a node has for backups and restores.</summary>
internal static class BackupParts
{
    public static void AddBackups(this IServiceCollection services)
    {
        services.AddSingleton<BackupJobs>();
        services.AddSingleton<KeyspaceTransfer>();
        services.AddSingleton<RestoreSteps>();
        services.AddSingleton<IBackups, NodeBackups>();
        services.AddPart<JobRunner>();
        services.AddPart<BackupInstruments>();
    }
}
