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
        services.AddSingleton<KeyspaceFilling>();
        services.AddSingleton<RestoreSteps>();
        services.AddSingleton<NodeStore>();
        services.AddSingleton<StoredBackups>();
        services.AddSingleton<NodeBackups>();
        services.AddSingleton<IBackups>(provider => provider.GetRequiredService<NodeBackups>());
        services.AddJob<ScheduledBackups>();
        services.AddPart<JobRunner>();
        services.AddPart<BackupInstruments>();
    }
}
