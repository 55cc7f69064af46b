using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Api.Access;
using GrainDb.Api.Admin;
using GrainDb.Api.Backups;
using GrainDb.Api.Bulk;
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
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Ring;
using GrainDb.Interfaces.Sagas;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace GrainDb.Api;

/// <summary>The HTTP API of a cluster, for a host that serves it in its own web application.</summary>
public static class GrainDbApi
{
    /// <summary>
    /// Registers the API and its limits on Kestrel. The same container must have a node, as <c>AddGrainDb</c> adds one.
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
        services.AddSingleton<LeasedPuts>();
        services.AddSingleton<EventualKeysApi>();
        services.AddSingleton<CrdtApi>();
        services.AddSingleton<ConflictsApi>();
        services.AddSingleton<ScanApi>();
        services.AddSingleton<IntervalsApi>();
        services.AddSingleton<ListApi>();
        services.AddSingleton<LoadApi>();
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
        app.UseMiddleware<RequestSpans>();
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
        else
        {
            app.UseMiddleware<ForeignPages>(); // elsewhere such a page lacks a key
        }

        app.UseMiddleware<UnknownHeaders>();
        app.Use(UnreadBody.Middleware);
        var routes = app.MapGroup("").WithCacheControl(Caching.NotStored);
        routes
            .Needing(Permission.ScopedReader, Permission.ScopedWriter)
            .MapKeys(Get<Operations>(), Get<KeysApi>(), Get<ScanApi>(), Get<HistoryApi>(), Get<BatchApi>());
        routes
            .Needing(Permission.ScopedReader, Permission.ScopedWriter)
            .MapIntervals(Get<Operations>(), Get<IntervalsApi>());
        routes
            .Needing(Permission.ScopedReader, Permission.ScopedWriter)
            .MapBulk(Get<Operations>(), Get<ListApi>(), Get<LoadApi>());
        routes.Needing(Permission.ScopedReader, Permission.ScopedWriter).MapCrdts(Get<Operations>(), Get<CrdtApi>());
        routes
            .Needing(Permission.ScopedReader, Permission.ScopedWriter)
            .MapConflicts(Get<Operations>(), Get<ConflictsApi>());
        routes.Needing(Permission.ScopedReader, Permission.ScopedWriter).MapWatch(Get<WatchApi>());
        routes
            .Needing(Permission.ScopedReader, Permission.ScopedReader)
            .MapTransactions(Get<Operations>(), Get<TransactionsApi>(), Get<TransactionKeysApi>(), Get<TransactApi>());
        routes
            .Needing(Permission.Reader, Permission.Operator)
            .MapSagas(
                Get<Operations>(),
                Get<SagasApi>(),
                Get<SagaActionsApi>(),
                Get<SagaDefinitionsApi>(),
                Get<SagaEventsApi>()
            );
        new SagaServicesApi(Get<IServiceActions>()).Map(routes.Needing(Permission.Reader, Permission.Operator));
        new SagaStepsApi(Get<IRemoteSteps>(), Get<ApiOptions>()).Map(
            routes.Needing(Permission.Reader, Permission.Writer),
            Get<Operations>()
        );
        routes
            .Needing(Permission.Reader, Permission.Writer)
            .MapOrders(Get<Operations>(), Get<OrdersApi>(), Get<StockApi>());
        routes.Needing(Permission.ScopedReader, Permission.Operator).MapKeyspaces(Get<KeyspacesApi>());
        routes.Needing(Permission.Reader, Permission.Operator).MapRing(Get<RingApi>());
        routes.Needing(Permission.Reader, Permission.Operator).MapRanges(Get<RangesApi>());
        var forClients = routes.Needing(Permission.ScopedReader, Permission.ScopedReader);
        Get<BundleApi>().Map(forClients);
        new LayoutApi(Get<IKeyspaceDirectory>()).Map(forClients);
        routes.MapAdmin(Get<AdminApi>());
        routes
            .Needing(Permission.Reader, Permission.Operator)
            .MapTopology(new TopologyApi(Get<IClusterTopology>(), Get<ApiOptions>()));
        routes
            .Needing(Permission.Reader, Permission.Operator)
            .MapKeyspacePlans(new KeyspacePlanApi(Get<IClusterTopology>(), Get<ApiOptions>()));
        routes
            .Needing(Permission.ScopedReader, Permission.ScopedWriter)
            .MapLeases(Get<Operations>(), new LeasesApi(Get<ILeaseStore>(), Get<ApiOptions>()));
        new LeaseDirectoryApi(Get<ILeaseDirectory>()).Map(routes.Needing(Permission.Reader, Permission.Operator));
        new QueryApi(Get<IQueries>(), Get<TimeProvider>()).Map(forClients, Get<Operations>());
        new IndexesApi(Get<IIndexes>()).Map(routes.Needing(Permission.ScopedReader, Permission.Operator));
        new UniqueRulesApi(Get<IUniqueRules>()).Map(routes.Needing(Permission.ScopedReader, Permission.Operator));
        new RegionsApi(Get<IRegions>()).Map(routes.Needing(Permission.Reader, Permission.Operator));
        routes.MapAccess(new ApiKeysApi(Get<IApiKeyStore>(), Get<TimeProvider>()), new AuditApi(Get<IAuditLog>()));
        routes.MapJoinTokens(new JoinTokensApi(app.Services.GetService<IJoinTokens>(), Get<TimeProvider>()));
        routes.MapBackups(new BackupsApi(Get<IBackups>(), Get<ApiOptions>()));
        routes.MapFailover(new FailoverApi(Get<IFailover>(), Get<ApiOptions>()));
        routes.MapRecovery(new RecoveryApi(Get<IRecovery>(), Get<IBackups>(), Get<ApiOptions>()));
        routes.MapGiveUp(new GiveUpApi(Get<IRangeDamage>(), Get<ApiOptions>()));
        app.MapProblems();
        app.MapDocument();
        return app;

        T Get<T>()
            where T : notnull => app.Services.GetRequiredService<T>();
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
