using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Orders;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace GrainDb.Api;

/// <summary>For hosts in which the API and the node have separate containers.</summary>
internal static class NodeServices
{
    /// <summary>What the API finds in the container of the node.</summary>
    private static readonly Type[] FromNode =
    [
        typeof(IKeyValueStore),
        typeof(IEventualStore),
        typeof(IEventualStates),
        typeof(IEventualListing),
        typeof(IEventualLoads),
        typeof(ITransactionStore),
        typeof(ISagaStore),
        typeof(IServiceActions),
        typeof(IRemoteSteps),
        typeof(ILeaseStore),
        typeof(ILeaseDirectory),
        typeof(IQueries),
        typeof(IIndexes),
        typeof(IUniqueRules),
        typeof(IOrderStore),
        typeof(IChangeFeed),
        typeof(IKeyspaceCatalog),
        typeof(IKeyspaceDirectory),
        typeof(IClusterView),
        typeof(IClusterTopology),
        typeof(OverloadRefusals),
        typeof(TimeProvider),
        typeof(ILoggerFactory),
        typeof(IApiKeyStore),
        typeof(IAuditLog),
        typeof(IBackups),
        typeof(IFailover),
        typeof(IRecovery),
        typeof(IRangeDamage),
        typeof(IRegions),
    ];

    public static void AddServicesOfNode(this IServiceCollection services, IServiceProvider node)
    {
        foreach (var service in FromNode)
            services.AddSingleton(service, node.GetRequiredService(service));
        if (node.GetService<IJoinTokens>() is { } tokens) // only a cluster with its own membership has them
            services.AddSingleton(tokens);
    }
}
