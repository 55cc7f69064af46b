using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Damage;
using GrainDb.Engine.Jobs.Keyspaces;
using GrainDb.Engine.Jobs.Moves;
using GrainDb.Engine.Jobs.Splits;
using GrainDb.Engine.Jobs.Successions;
using GrainDb.Engine.Jobs.Sweeps;
using GrainDb.Engine.Routing;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Grains.Replicas;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Grains.Jobs;

/// <summary>All jobs of a node, and what they share.</summary>
internal static class JobParts
{
    public static void AddJobs(this IServiceCollection services, NodeOptions node)
    {
        services.AddJob<Balancer>();
        services.AddJob<StrayReplicas>();
        services.AddJob<RangeDemands>();
        services.AddJob<KeyspaceJob>();
        services.AddJob<SuccessorFilling>();
        services.AddJob<ReplacedReplicas>();
        services.AddJob<BackupCleanUp>();
        services.AddJob<LeaseSweeps>();
        services.AddJob<DamagedReplicas>();

        // Those of leaders.
        services.AddSingleton<RangeSplits>();
        services.AddSingleton<VoterChanges>();
        services.AddSingleton<ReaderChanges>();
        services.AddSingleton<Supervision>();
        services.AddPart<SupervisorDriver>();

        services.AddSingleton<SplitFilling>();
        services.AddPart<SplitFillingDriver>();
        services.AddSingleton(new BalancerOptions(node.BalanceAfter));
        services.AddSingleton<NewReplicas>();
        services.AddSingleton<IReplicaStore, ReplicaStore>();
        services.AddSingleton<IRangeCloser>(provider => provider.GetRequiredService<RangeRouter>());
    }

    private static void AddJob<TJob>(this IServiceCollection services)
        where TJob : class, IJob
    {
        services.AddSingleton<TJob>();
        services.AddPart<JobDriver<TJob>>();
    }
}
