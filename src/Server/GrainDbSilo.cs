using GrainDb.Client;
using GrainDb.Grains;
using GrainDb.Grains.Node;
using GrainDb.Providers.Rows;
using GrainDb.Server.Backend;
using GrainDb.Server.Hosting;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace GrainDb.Server;

/// <summary>Makes a silo a node of a database.</summary>
public static class GrainDbSilo
{
    /// <summary>
    /// The program's own minimum of the thread pool. It is read once, because nodes raise the minimum while they run.
    /// </summary>
    private static readonly Lazy<int> PoolMinimum = new(() =>
    {
        ThreadPool.GetMinThreads(out var workers, out _);
        return workers;
    });

    /// <summary>
    /// Adds a node to the silo, and to its services a <see cref="GrainDbClient"/> that calls this node, and
    /// <see cref="LocalDatabase"/>. Every silo of the cluster must call this.
    /// The silo gets the node's name, and keeps its clustering, endpoints and other settings. A node of
    /// <c>GrainDb.Testing</c> keeps its name, data directory, bootstrap nodes and port, and takes the other settings.
    /// </summary>
    /// <remarks>
    /// The node raises the minimum of the thread pool while threads wait for the disk. If you set a minimum of your
    /// own, do that before this call. Register an <c>IFatalErrorHandler</c> of your own before it too, which then runs
    /// after <c>OnLost</c>.
    /// </remarks>
    /// <param name="silo">The silo.</param>
    /// <param name="configure">
    /// Sets at least the node's name, its directory and the bootstrap nodes. It runs at once.
    /// </param>
    /// <exception cref="ArgumentException">A setting is wrong.</exception>
    /// <exception cref="InvalidOperationException">The silo already has a node.</exception>
    public static ISiloBuilder AddGrainDb(this ISiloBuilder silo, Action<GrainDbOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(silo);
        ArgumentNullException.ThrowIfNull(configure);
        var services = silo.Services;
        if (PreparedNode.Find(services) is { IsConfigured: false } prepared)
        {
            prepared.Configure(services, configure);
            return silo;
        }

        if (services.Any(service => service.ServiceType == typeof(NodeOptions)))
            throw new InvalidOperationException("this silo already has a GrainDb node; a silo can have only one");
        var options = new GrainDbOptions();
        configure(options);
        if (options.FindProblem() is { } problem)
            throw new ArgumentException(problem, nameof(configure));

        var (node, storage) = (options.ToNodeOptions(), new StorageOptions());
        options.ConfigureNode?.Invoke(node, storage);
        if (options.Bootstrap.Count > 0)
            node.SharedHostSettings[nameof(options.Bootstrap)] = string.Join(',', node.BootstrapNodes);
        var threads = PoolMinimum.Value; // before the first use of DiskThreads replaces it
        DiskThreads.OfProcess.KeepAtLeast(threads);
        services.AddSingleton<IConfigurationValidator>(provider =>
            ActivatorUtilities.CreateInstance<BootstrapCheck>(provider, options)
        );
        services.AddPart<NameCheck>();
        services.AddPart<PermissionCheck>();
        AddNode(silo, node, storage, options);
        if (options.HttpPort is { } port)
            services.AddHostedService(provider => new LoopbackHttp(provider, port, options.AwaitRestore));
        if (options.OnLost is { } onLost)
            LossReport.Register(services, onLost);
        return silo;
    }

    /// <summary>
    /// Adds what a user's silo and a node of the test cluster both have. Read <paramref name="options"/> only in
    /// factories: in the test cluster the application sets them after this call.
    /// </summary>
    internal static void AddNode(ISiloBuilder silo, NodeOptions node, StorageOptions storage, GrainDbOptions options)
    {
        var services = silo.Services;
        silo.AddGrainDbNode(node, storage);
        // Nodes find each other by this name, so no later setting may replace it.
        services.PostConfigure<SiloOptions>(named => named.SiloName = node.Name);
        services.AddPart<UserGrains>();
        services.AddSingleton<IConfigureGrainContextProvider>(provider => provider.GetRequiredService<UserGrains>());
        services.AddSingleton(provider =>
            ActivatorUtilities.CreateInstance<SiloReadiness>(provider, options.AwaitRestore)
        );
        services.AddSingleton(provider => new LocalDatabase(provider.GetRequiredService<SiloReadiness>()));
        services.AddSingleton(provider => new NodeAccess(provider, options.Timeout));
        services.AddSingleton(provider => new OwnNode(
            new GrainDbClient(new NodeBackend(provider.GetRequiredService<NodeAccess>())),
            node.HttpEndpoint is { } url ? new Uri(url).Port : null
        ));
        services.AddSingleton(provider => provider.GetRequiredService<OwnNode>().Client);
        services.AddSingleton<IConfigurationValidator>(new ClientCheck(services));
        StartDataProtectionLater(services);
    }

    /// <summary>
    /// ASP.NET reads the keys of Data Protection in a hosted service, which holds the host's start meanwhile. An
    /// earlier call such as <c>AddSession</c> has put that service before the silo, where it would wait for the node in
    /// vain if the keys are in GrainDb.
    /// </summary>
    private static void StartDataProtectionLater(IServiceCollection services)
    {
        var reader = services.FirstOrDefault(service =>
            service.ServiceType == typeof(IHostedService)
            && service.ImplementationType?.Assembly == typeof(KeyManagementOptions).Assembly
        );
        if (reader is not null && services.Remove(reader))
            services.Add(reader);
    }
}
