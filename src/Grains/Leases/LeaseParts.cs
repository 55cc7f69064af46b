using GrainDb.Engine.Jobs.Sweeps;
using GrainDb.Engine.Leases;
using GrainDb.Grains.Node;
using GrainDb.Grains.Transactions;
using GrainDb.Interfaces.Leases;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Grains.Leases;

/// <summary>Registers the parts of a node that keep leases.</summary>
internal static class LeaseParts
{
    public static void AddLeases(this IServiceCollection services)
    {
        services.AddSingleton<ILeaseRanges, LeaseRanges>();
        services.AddSingleton<LeaseHomes>();
        services.AddSingleton<LeaseStore>();
        services.AddSingleton<ILeaseStore>(provider => provider.GetRequiredService<LeaseStore>());
        services.AddSingleton<ILeasedTransactions>(provider => provider.GetRequiredService<LeaseStore>());
        services.AddSingleton<ILeaseDirectory, LeaseDirectory>();
        services.AddSingleton<ILeasedKeys, LeasedKeys>();
        services.AddPart<LeaseSupervisor>();
    }
}
