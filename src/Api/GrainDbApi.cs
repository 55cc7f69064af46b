using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Api.Access;
using GrainDb.Api.Admin;
using GrainDb.Api.Backups;
using GrainDb.Api.Bundles;
using GrainDb.Api.Changes;
using GrainDb.Api.Conflicts;
using GrainDb.Api.Crdts;
using GrainDb.Api.Errors;
using GrainDb.Api.Keys;
using GrainDb.Api.Keys.Eventual;
using GrainDb.Api.Keyspaces;
using GrainDb.Api.Leases;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Orders;
using GrainDb.Api.Queries;
using GrainDb.Api.Ranges;
using GrainDb.Api.Recovery;
using GrainDb.Api.Regions;
using GrainDb.Api.Requests;
using GrainDb.Api.Ring;
using GrainDb.Api.Sagas;
using GrainDb.Api.Telemetry;
using GrainDb.Api.Topology;
using GrainDb.Api.Transactions;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Ring;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace GrainDb.Api;

/// <summary>
/// The HTTP API of a cluster. It uses <see cref="IKeyValueStore"/>, <see cref="IEventualStore"/>,
/// <see cref="ITransactionStore"/>, <see cref="ISagaStore"/>, <see cref="IChangeFeed"/>, <see cref="IKeyspaceCatalog"/>
/// and <see cref="IClusterView"/>.
/// </summary>
public static class GrainDbApi
{
    /// <summary>
    /// Registers the API and its limits on Kestrel. The host registers <see cref="IKeyValueStore"/>,
    /// <see cref="IEventualStore"/>, <see cref="IEventualStates"/>, <see cref="ITransactionStore"/>,
    /// <see cref="ISagaStore"/>, <see cref="IChangeFeed"/>, <see cref="IKeyspaceCatalog"/>,
    /// <see cref="IKeyspaceDirectory"/> and <see cref="IClusterView"/> as singletons in the same container.
    /// </summary>
    public static IServiceCollection AddGrainDbApi(this IServiceCollection services, ApiOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        services.TryAddSingleton(TimeProvider.System);
        services.AddMetrics();
        services.AddSingleton(options);
        services.TryAddSingleton<OverloadRefusals>();
        services.AddSingleton<ApiInstruments>();
        services.AddSingleton<Operations>();
        services.AddSingleton<NodeStop>();
        if (options.RequiresKeys)
            services.AddSingleton<Callers>();
        services.AddSingleton<KeysApi>();
        services.AddSingleton(provider => new LeasedPuts(provider.GetService<ILeaseStore>()));
        services.AddSingleton<EventualKeysApi>();
        services.AddSingleton<CrdtApi>();
        services.AddSingleton<ConflictsApi>();
        services.AddSingleton<ScanApi>();
        services.AddSingleton<IntervalsApi>();
        services.AddSingleton<HistoryApi>();
        services.AddSingleton<BatchApi>();
        services.AddSingleton<BundleApi>();
        services.AddSingleton<WatchApi>();
        services.AddSingleton<TransactionsApi>();
        services.AddSingleton<TransactionKeysApi>();
        services.AddSingleton<TransactApi>();
        services.AddSingleton<SagasApi>();
        services.AddSingleton<SagaActionsApi>();
        services.AddSingleton<SagaDefinitionsApi>();
        services.AddSingleton<SagaEventsApi>();
        services.AddSingleton<OrdersApi>();
        services.AddSingleton<StockApi>();
        services.AddSingleton<KeyspacesApi>();
        services.AddSingleton<RingApi>();
        services.AddSingleton<RangesApi>();
        services.AddSingleton<AdminApi>();
        AddLimits(services, options);
        services.ConfigureHttpJsonOptions(json =>
        {
            // Do not accept numbers in strings. Otherwise every integer in the OpenAPI document would also be a string.
            json.SerializerOptions.NumberHandling = JsonNumberHandling.Strict;
            // The host uses these options too, so add converters only for our own types.
            json.SerializerOptions.Converters.Add(new JsonStringEnumConverter<NodeState>(JsonNamingPolicy.CamelCase));
            json.SerializerOptions.Converters.Add(
                new JsonStringEnumConverter<OperationKind>(JsonNamingPolicy.CamelCase)
            );
            json.SerializerOptions.Converters.Add(
                new JsonStringEnumConverter<OperationState>(JsonNamingPolicy.CamelCase)
            );
            json.SerializerOptions.Converters.Add(
                new JsonStringEnumConverter<BackupJobKind>(JsonNamingPolicy.CamelCase)
            );
            json.SerializerOptions.Converters.Add(
                new JsonStringEnumConverter<BackupJobState>(JsonNamingPolicy.CamelCase)
            );
            json.SerializerOptions.Converters.Add(new JsonStringEnumConverter<ReplicaRole>(JsonNamingPolicy.CamelCase));
            json.SerializerOptions.Converters.Add(
                new JsonStringEnumConverter<ReplicaState>(JsonNamingPolicy.CamelCase)
            );
        });
        return services;
    }

    /// <summary>
    /// Maps all routes, and adds the API's middleware before routing. It writes errors of all later middleware as
    /// problem documents, and reads keys from the raw request target. Call this before you add other middleware.
    /// </summary>
    public static WebApplication MapGrainDbApi(this WebApplication app)
    {
        ExplainRejections(app.Services);
        app.UseMiddleware<SocketThreadMiddleware>();
        app.UseMiddleware<ProblemMiddleware>();
        app.UseMiddleware<KeyPathMiddleware>();
        app.UseMiddleware<HeadMiddleware>();
        app.UseRouting();
        if (app.Services.GetRequiredService<ApiOptions>().RequiresKeys)
        {
            app.UseMiddleware<AccessMiddleware>();
            app.UseMiddleware<AuditMiddleware>();
        }

        app.UseMiddleware<UnknownHeaders>();
        app.Use(UnreadBody.Middleware);
        var services = app.Services;
        var routes = app.MapGroup("").WithCacheControl(Caching.NotStored);
        routes
            .Needing(Permission.ScopedReader, Permission.ScopedWriter)
            .MapKeys(
                services.GetRequiredService<Operations>(),
                services.GetRequiredService<KeysApi>(),
                services.GetRequiredService<ScanApi>(),
                services.GetRequiredService<HistoryApi>(),
                services.GetRequiredService<BatchApi>()
            );
        routes
            .Needing(Permission.ScopedReader, Permission.ScopedWriter)
            .MapIntervals(services.GetRequiredService<Operations>(), services.GetRequiredService<IntervalsApi>());
        routes
            .Needing(Permission.ScopedReader, Permission.ScopedWriter)
            .MapCrdts(services.GetRequiredService<Operations>(), services.GetRequiredService<CrdtApi>());
        routes
            .Needing(Permission.ScopedReader, Permission.ScopedWriter)
            .MapConflicts(services.GetRequiredService<Operations>(), services.GetRequiredService<ConflictsApi>());
        routes
            .Needing(Permission.ScopedReader, Permission.ScopedWriter)
            .MapWatch(services.GetRequiredService<WatchApi>());
        routes
            .Needing(Permission.ScopedReader, Permission.ScopedReader)
            .MapTransactions(
                services.GetRequiredService<Operations>(),
                services.GetRequiredService<TransactionsApi>(),
                services.GetRequiredService<TransactionKeysApi>(),
                services.GetRequiredService<TransactApi>()
            );
        routes
            .Needing(Permission.Reader, Permission.Operator)
            .MapSagas(
                services.GetRequiredService<Operations>(),
                services.GetRequiredService<SagasApi>(),
                services.GetRequiredService<SagaActionsApi>(),
                services.GetRequiredService<SagaDefinitionsApi>(),
                services.GetRequiredService<SagaEventsApi>()
            );
        routes
            .Needing(Permission.Reader, Permission.Writer)
            .MapOrders(
                services.GetRequiredService<Operations>(),
                services.GetRequiredService<OrdersApi>(),
                services.GetRequiredService<StockApi>()
            );
        routes
            .Needing(Permission.ScopedReader, Permission.Operator)
            .MapKeyspaces(services.GetRequiredService<KeyspacesApi>());
        routes.Needing(Permission.Reader, Permission.Operator).MapRing(services.GetRequiredService<RingApi>());
        routes.Needing(Permission.Reader, Permission.Operator).MapRanges(services.GetRequiredService<RangesApi>());
        var forClients = routes.Needing(Permission.ScopedReader, Permission.ScopedReader);
        services.GetRequiredService<BundleApi>().Map(forClients);
        new LayoutApi(services.GetRequiredService<IKeyspaceDirectory>()).Map(forClients);
        routes.MapAdmin(services.GetRequiredService<AdminApi>());
        // Hosts that were written for earlier versions register none.
        if (services.GetService<IClusterTopology>() is { } topology)
        {
            routes
                .Needing(Permission.Reader, Permission.Operator)
                .MapTopology(new TopologyApi(topology, services.GetRequiredService<ApiOptions>()));
            routes
                .Needing(Permission.Reader, Permission.Operator)
                .MapKeyspacePlans(new KeyspacePlanApi(topology, services.GetRequiredService<ApiOptions>()));
        }

        if (services.GetService<ILeaseStore>() is { } leases)
            routes
                .Needing(Permission.ScopedReader, Permission.ScopedWriter)
                .MapLeases(
                    services.GetRequiredService<Operations>(),
                    new LeasesApi(leases, services.GetRequiredService<ApiOptions>())
                );
        if (services.GetService<ILeaseDirectory>() is { } directory)
            new LeaseDirectoryApi(directory).Map(routes.Needing(Permission.Reader, Permission.Operator));
        if (services.GetService<IQueries>() is { } queries)
            new QueryApi(queries, services.GetRequiredService<TimeProvider>()).Map(
                forClients,
                services.GetRequiredService<Operations>()
            );
        if (services.GetService<IIndexes>() is { } indexes)
            new IndexesApi(indexes).Map(routes.Needing(Permission.ScopedReader, Permission.Operator));
        if (services.GetService<IRegions>() is { } regions)
            new RegionsApi(regions).Map(routes.Needing(Permission.Reader, Permission.Operator));
        if (services.GetService<IApiKeyStore>() is { } keys)
            routes.MapAccess(
                new ApiKeysApi(keys, services.GetRequiredService<TimeProvider>()),
                new AuditApi(services.GetRequiredService<IAuditLog>())
            );
        routes.MapJoinTokens(
            new JoinTokensApi(services.GetService<IJoinTokens>(), services.GetRequiredService<TimeProvider>())
        );
        if (services.GetService<IBackups>() is { } backups)
            routes.MapBackups(new BackupsApi(backups, services.GetRequiredService<ApiOptions>()));
        if (services.GetService<IFailover>() is { } failover)
            routes.MapFailover(new FailoverApi(failover, services.GetRequiredService<ApiOptions>()));
        if (services.GetService<IRecovery>() is { } recovery)
            routes.MapRecovery(
                new RecoveryApi(recovery, services.GetService<IBackups>(), services.GetRequiredService<ApiOptions>())
            );
        if (services.GetService<IRangeDamage>() is { } damage)
            routes.MapGiveUp(new GiveUpApi(damage, services.GetRequiredService<ApiOptions>()));
        app.MapProblems();
        app.MapDocument();
        return app;
    }

    /// <summary>
    /// Sets the API's limits on Kestrel, before all other configuration, because an endpoint takes the defaults at the
    /// time of its declaration.
    /// </summary>
    internal static void AddLimits(IServiceCollection services, ApiOptions options) =>
        services.Insert(
            0,
            ServiceDescriptor.Singleton<IConfigureOptions<KestrelServerOptions>>(
                new ConfigureOptions<KestrelServerOptions>(kestrel =>
                {
                    RequestLimits.Apply(kestrel, options);
                    RejectionDocuments.Apply(kestrel);
                })
            )
        );

    /// <summary>Answers requests that the Kestrel of these services refuses with problem documents.</summary>
    internal static void ExplainRejections(IServiceProvider services) =>
        RejectionDocuments.Subscribe(
            services.GetRequiredService<DiagnosticListener>(),
            services.GetRequiredService<ILogger<RejectionDocuments>>()
        );
}
