using System.Buffers.Binary;
using System.Security.Cryptography;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace GrainDb.Grains.Transactions;

/// <summary>What a node has for transactions.</summary>
internal static class TransactionParts
{
    public static void AddTransactions(this IServiceCollection services, NodeOptions node)
    {
        services.AddSingleton<TransactionRanges>();
        services.TryAddSingleton<ITransactionRanges>(provider => provider.GetRequiredService<TransactionRanges>());
        services.AddPart<NodeResolutions>();
        services.TryAddSingleton<IResolutions>(provider => provider.GetRequiredService<NodeResolutions>());
        services.AddSingleton<NodeClocks>();
        services.AddSingleton<TransactionRegions>();
        services.AddSingleton<IGrainHomes>(provider => provider.GetRequiredService<TransactionRegions>());
        services.AddSingleton(provider => new CoordinatorContext
        {
            Ranges = provider.GetRequiredService<ITransactionRanges>(),
            Resolutions = provider.GetRequiredService<IResolutions>(),
            Commits = provider.GetRequiredService<RunningCommits>(),
            Clock = provider.GetRequiredService<HybridLogicalClock>(),
            Time = provider.GetRequiredService<DatabaseTime>(),
            Node = node.Name,
            MaxValueBytes = node.MaxValueBytes,
            IsLedHere = range => provider.GetRequiredService<LocalRanges>().Find(range) is not null,
            AnchorRank = provider.GetRequiredService<TransactionRegions>().AnchorRank,
            UnreachableRegionOf = provider.GetRequiredService<TransactionRegions>().UnreachableRegionOf,
            WithOrigin = provider.GetRequiredService<TransactionRegions>().WithOrigin,
            WithOwner = (id, owner) =>
                provider.GetRequiredService<CatalogCache>().Current is { } snapshot
                    ? TransactionOwner.Sign(id, snapshot.Catalog.DatabaseId, node.Name, owner)
                    : id,
            AreClocksRemote = () => provider.GetRequiredService<LiveNodes>().HasRemoteNodes,
            ReadClocks = provider.GetRequiredService<NodeClocks>().ReadAsync,
            Random = static () =>
                BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong))),
        });
        services.AddSingleton<RunningCommits>();
        services.AddSingleton<OpenTransactions>();
        services.AddSingleton<CoordinatorRoutes>();
        services.AddSingleton<ICoordinators>(provider => provider.GetRequiredService<CoordinatorRoutes>());
        services.AddSingleton(provider => new OneRequestRuns(
            provider.GetRequiredService<CoordinatorContext>(),
            provider.GetRequiredService<CatalogCache>(),
            provider.GetRequiredService<RangeRouter>(),
            TransactionInstruments.Answered
        ));
        services.AddSingleton<SystemTransactions>();
        services.AddSingleton<TransactionSearch>();
        services.AddSingleton<TransactionOutcomes>();
        services.AddSingleton<LeaderMemories>();
        services.AddSingleton<ITransactionStore, TransactionStore>();
        services.AddPart<TransactionRecoveries>();
        services.AddSingleton<TransactionRecovery>();
        services.AddSingleton(provider => new RecoveryReports(
            range => provider.GetRequiredService<TransactionRegions>().UnreachableRegionOf(range),
            provider.GetRequiredService<TransactionRecovery>
        ));
        services.AddSingleton<ITransactionRecovery>(provider => provider.GetRequiredService<RecoveryReports>());
    }
}
