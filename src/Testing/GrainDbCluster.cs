using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Placement.Links;
using GrainDb.Interfaces.Nodes;
using GrainDb.Server.Backend;
using GrainDb.Server.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.TestingHost;

namespace GrainDb.Testing;

/// <summary>
/// A GrainDb cluster in the process of a test: real nodes, each with its files and its HTTP API. A test can kill nodes,
/// cut them apart and set their clocks.
/// <para>
/// A call that waits for nodes fails after <see cref="GrainDbClusterOptions.Patience"/> with a
/// <see cref="TimeoutException"/>, which has the last lines of the nodes' logs. Tests with a cluster each can run in
/// parallel. Calls of one cluster must come one after the other, but several nodes can be killed or restarted together.
/// If most nodes were killed, restart them together: one alone cannot serve.
/// </para>
/// </summary>
public sealed class GrainDbCluster : IAsyncDisposable
{
    private const int LinesOfEach = 40;

    /// <summary>
    /// Orleans' default is a million. Each change of the membership and each full garbage collection walks through all
    /// buckets, and Orleans forces several collections for each new silo.
    /// </summary>
    private const int DirectoryCacheSize = 20_000;

    /// <summary>
    /// Between two looks at something that has no event to wait for: the nodes need the processors meanwhile.
    /// </summary>
    private static readonly TimeSpan PollPause = TimeSpan.FromMilliseconds(10);

    /// <summary>A cluster that was given a short timeout still needs time to end.</summary>
    private static readonly TimeSpan LeastTimeToEnd = TimeSpan.FromMinutes(2);

    private readonly ClusterPlan _plan;

    /// <summary>The Orleans cluster of each region.</summary>
    private readonly Dictionary<string, InProcessTestCluster> _silos = new(StringComparer.Ordinal);

    private readonly ReservedPorts _ports = new();
    private readonly LoopbackRegions? _regions;
    private readonly ClusterNode[] _nodes;

    /// <summary>Killed silos, and what they still do in this process, without effect.</summary>
    private readonly ConcurrentQueue<(string Region, SiloAddress Silo, Task Ending)> _killed = new();

    private readonly SemaphoreSlim _membershipLock = new(1);

    /// <summary>The table of each region.</summary>
    private readonly ConcurrentDictionary<string, IMembershipTable> _tables = new(StringComparer.Ordinal);

    private GrainDbCluster(ClusterPlan plan)
    {
        _plan = plan;
        _regions = plan.Regions.Count == 0 ? null : new LoopbackRegions(plan.Regions, TimeSpan.Zero);
        var nodes = new List<ClusterNode>();
        foreach (
            var region in plan.Nodes.GroupBy(
                node => plan.Regions.GetValueOrDefault(node.Name, "local"),
                StringComparer.Ordinal
            )
        )
        {
            var builder = new InProcessTestClusterBuilder((short)region.Count());
            builder.Options.ConfigureFileLogging = false;
#pragma warning disable ORLEANSEXP003 // The directory that the product uses: see SiloClustering in src/Silo.
            builder.Options.UseDistributedGrainDirectory = true;
#pragma warning restore ORLEANSEXP003
            nodes.AddRange(region.Select(node => new ClusterNode(node.Name, region.Key, _ports.Take())));
            builder.ConfigureSiloHost(
                (_, host) => host.ConfigureContainer(new DefaultServiceProviderFactory(), services =>
                    {
                        ShareMembership(services, region.Key);
                        ReportLoss(services);
                    })
            );
            builder.ConfigureSilo(
                (options, silo) => Configure(silo, nodes.FindIndex(node => node.Name == options.SiloName))
            );
            _silos[region.Key] = new InProcessTestCluster(builder.Options, _ports);
        }

        _nodes = [.. nodes];
    }

    /// <summary>The nodes: <c>node1</c>, <c>node2</c> and so on.</summary>
    public IReadOnlyList<ClusterNode> Nodes => _nodes;

    internal Network Network => _plan.Network;

    /// <summary>
    /// Starts a cluster, of three nodes with an empty database unless the options say otherwise, and waits until all
    /// nodes serve.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// An option is out of its bounds, or the data directory has a cluster of another size.
    /// </exception>
    /// <exception cref="TimeoutException">The nodes did not serve in time.</exception>
    public static Task<GrainDbCluster> StartAsync(GrainDbClusterOptions? options = null) =>
        StartAsync(ClusterPlan.For(options ?? new GrainDbClusterOptions()));

    internal static async Task<GrainDbCluster> StartAsync(ClusterPlan plan)
    {
        var cluster = new GrainDbCluster(plan);
        try
        {
            await Task.WhenAll(cluster._nodes.Select(cluster.StartNodeAsync));
            await Task.WhenAll(cluster._nodes.Select(cluster.WaitUntilReadyAsync));
            await cluster.WaitForRegionsAsync();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Kills a node: from one moment to the next it responds to nobody and writes nothing, and its connections break.
    /// When the call returns, the other nodes know that it is dead. They learn that as fast of a process on the same
    /// host.
    /// <para>
    /// What differs from <c>kill -9</c>: the code of the node runs on for a while, without effect on files and other
    /// nodes. So your own code in it may still call what is outside the database.
    /// </para>
    /// </summary>
    /// <exception cref="InvalidOperationException">The node does not run.</exception>
    public async Task KillAsync(ClusterNode node)
    {
        Require(node);
        if (!node.IsRunning)
            throw new InvalidOperationException($"{node} does not run");
        Kill(node);
        await EndHttpAsync(node);
        await DeclareKilledDeadAsync();
        await WaitForLinksAsync();
    }

    /// <summary>
    /// Starts a node again that was killed, or that the others declared dead, with the data that it left. Waits until
    /// it serves.
    /// </summary>
    /// <exception cref="InvalidOperationException">The node runs.</exception>
    /// <exception cref="TimeoutException">It did not serve in time.</exception>
    public async Task RestartAsync(ClusterNode node)
    {
        Require(node);
        if (node.IsRunning)
            throw new InvalidOperationException($"{node} runs already");
        await StopAsync(node);
        await StartNodeAsync(node);
        await WaitUntilReadyAsync(node);
        await WaitForLinksAsync();
    }

    /// <summary>
    /// From now on messages between two nodes get lost, and neither node is told. Both still reach the other nodes, and
    /// serve HTTP. A node that most others do not hear is declared dead, and ends after about a minute.
    /// </summary>
    public Task CutAsync(ClusterNode one, ClusterNode other)
    {
        Require(one);
        Require(other);
        Network.Cut(one.Name, other.Name, CutKind.BlackHole);
        return Task.CompletedTask;
    }

    /// <summary>
    /// From now on messages from one node to another get lost: requests that way, and responses to requests of the
    /// other.
    /// </summary>
    public Task CutOneWayAsync(ClusterNode from, ClusterNode to)
    {
        Require(from);
        Require(to);
        Network.CutOneWay(from.Name, to.Name);
        return Task.CompletedTask;
    }

    /// <summary>
    /// Cuts all nodes of a region off from those of the other regions, and waits until both sides have noticed. All go
    /// on serving HTTP.
    /// </summary>
    /// <exception cref="ArgumentException">The cluster has no such region.</exception>
    public Task CutRegionAsync(string region)
    {
        if (!_silos.ContainsKey(region))
            throw new ArgumentException($"the cluster has no region '{region}'", nameof(region));
        foreach (var node in _nodes.Where(node => node.Region == region))
            Network.Isolate(
                node.Name,
                _nodes.Where(other => other.Region != region).Select(other => other.Name),
                CutKind.BlackHole
            );
        return WaitForLinksAsync();
    }

    /// <summary>Ends all cuts, and waits until all nodes that run reach each other.</summary>
    /// <exception cref="TimeoutException">They did not in time.</exception>
    public async Task HealAsync()
    {
        Network.Heal();
        foreach (var node in _nodes)
        {
            foreach (var other in _nodes.Where(other => other != node))
                await UntilAsync(
                    async () => !node.IsRunning || !other.IsRunning || await ReachesAsync(node, other),
                    $"{node} reaches {other}"
                );
        }
    }

    /// <summary>
    /// Sets the wall clocks of all nodes, and waits until the database follows them. Keys whose time is over by then
    /// are gone.
    /// </summary>
    /// <param name="ahead">
    /// How far they are ahead of the real time; negative when they are behind, and zero when they are right. When
    /// clocks are set back, timestamps go on all the same.
    /// </param>
    /// <exception cref="TimeoutException">The database did not follow in time.</exception>
    public Task ClockAsync(TimeSpan ahead)
    {
        foreach (var node in _nodes)
            node.Clock.Ahead = ahead;
        return WaitForClocksAsync();
    }

    /// <summary>
    /// Sets the wall clock of one node, and waits until the nodes have noticed. A node whose clock differs from those
    /// of most nodes by more than 250 ms does not serve until it is right again. Where no majority has the same time,
    /// nobody can tell which clock is right, and all nodes serve.
    /// </summary>
    /// <param name="node">The node.</param>
    /// <param name="ahead">
    /// How far its clock is ahead of the real time; negative when it is behind, and zero when it is right.
    /// </param>
    /// <exception cref="TimeoutException">The nodes did not notice in time.</exception>
    public Task ClockAsync(ClusterNode node, TimeSpan ahead)
    {
        Require(node);
        node.Clock.Ahead = ahead;
        return WaitForClocksAsync();
    }

    /// <summary>Ends all nodes, and deletes their data unless you named its directory.</summary>
    /// <exception cref="TimeoutException">They did not end in time.</exception>
    public async ValueTask DisposeAsync()
    {
        Network.Heal();
        if (_plan.IsTemporary)
        {
            foreach (var node in _nodes.Where(node => node.IsRunning))
                Kill(node);
        }

        // Without this those that stop would try to hand something over to the dead.
        await WaitForEndAsync(DeclareKilledDeadAsync(), "declaring killed nodes dead");
        await WaitForEndAsync(Task.WhenAll(_nodes.Select(StopAsync)), "the stop of the nodes");
        await WaitForEndAsync(Task.WhenAll(_killed.Select(killed => killed.Ending)), "the code of killed nodes");
        foreach (var region in _silos.Values)
            await WaitForEndAsync(region.DisposeAsync().AsTask(), "the disposal of the silos");
        _ports.Dispose();
        _membershipLock.Dispose();
        foreach (var node in _nodes)
            node.Http.Dispose();
        if (_plan.IsTemporary)
            FilesInUse.TryRepeat(() => Directory.Delete(_plan.DataDirectory, recursive: true));
    }

    /// <summary>Starts a node without waiting until it serves.</summary>
    internal async Task StartNodeAsync(ClusterNode node)
    {
        using var limit = new CancellationTokenSource(_plan.Patience);
        if (!_killed.IsEmpty)
            await DeclareKilledDeadAsync(); // a silo joins only when it reaches all that are said to run
        try
        {
            node.Silo = await _silos[node.Region]
                .CreateSiloAsync(
                    new InProcessTestSiloSpecificOptions { SiloName = node.Name, SiloPort = _ports.Take() },
                    limit.Token
                );
            if (_plan.ServesHttp)
                node.Server = await NodeHttp.StartAsync(node, limit.Token);
        }
        catch (Exception exception)
            when (limit.IsCancellationRequested
                && exception is OperationCanceledException or OrleansLifecycleCanceledException
            )
        {
            throw new TimeoutException($"{node} has not started after {_plan.Patience}{WhatNodesSaid()}", exception);
        }
    }

    internal async Task WaitUntilReadyAsync(ClusterNode node)
    {
        using var limit = new CancellationTokenSource(_plan.Patience);
        try
        {
            await node
                .Silo.ServiceProvider.GetRequiredService<IClusterView>()
                .WaitUntilReadyAsync(limit.Token)
                .WaitAsync(limit.Token);
        }
        catch (OperationCanceledException exception) when (limit.IsCancellationRequested)
        {
            throw new TimeoutException(
                $"{node} is not ready after {_plan.Patience}: {await WhyNotReadyAsync(node)}{WhatNodesSaid()}",
                exception
            );
        }
    }

    /// <summary>Stops a node as an operator would, and frees what a node left that ended by itself.</summary>
    internal async Task StopAsync(ClusterNode node)
    {
        await EndHttpAsync(node);
        if (node is { HasStarted: true, IsKilled: false })
            await _silos[node.Region].StopSiloAsync(node.Silo);
    }

    /// <summary>Kills a node without telling the others: they have to notice.</summary>
    internal void Kill(ClusterNode node)
    {
        node.IsKilled = true;
        node.Server?.Kill();
        node.Silo.ServiceProvider.GetRequiredService<NodeAccess>().Close($"{node} was killed");
        FilesOf(node).Crash();
        Network.Kill(node.Silo.ServiceProvider.GetRequiredService<NetworkMember>());
        _killed.Enqueue((node.Region, node.Silo.SiloAddress, EndKilledAsync(_silos[node.Region], node.Silo)));
    }

    /// <summary>
    /// Orleans stops a silo that reads of its own death. A kill that comes second does not wait for that stop, and
    /// would dispose the host in the middle of it.
    /// </summary>
    private static async Task EndKilledAsync(InProcessTestCluster region, InProcessSiloHandle handle)
    {
        var silo = handle.ServiceProvider.GetRequiredService<Orleans.Runtime.Silo>();
        await silo.StopAsync(new CancellationToken(canceled: true))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await silo.SiloTerminated;
        await region.KillSiloAsync(handle);
    }

    internal static CrashableFileSystem FilesOf(ClusterNode node) =>
        (CrashableFileSystem)node.Silo.ServiceProvider.GetRequiredService<IWalFileSystem>();

    /// <summary>Asks again and again until something that the cluster does by itself has happened; bounded.</summary>
    internal async Task UntilAsync(
        Func<Task<bool>> happened,
        [CallerArgumentExpression(nameof(happened))] string what = ""
    )
    {
        using var limit = new CancellationTokenSource(_plan.Patience);
        while (!await happened())
        {
            if (limit.IsCancellationRequested)
                throw new TimeoutException($"it did not happen within {_plan.Patience}: {what}{WhatNodesSaid()}");
            await Task.Delay(PollPause, CancellationToken.None);
        }
    }

    private static async Task EndHttpAsync(ClusterNode node)
    {
        if (node.Server is { } server)
            await server.DisposeAsync();
        node.Server = null;
    }

    private static Task<string?> WhyNotReadyAsync(ClusterNode node) =>
        node
            .Silo.ServiceProvider.GetRequiredService<IClusterView>()
            .GetReadinessAsync(readsSuffice: false, CancellationToken.None);

    private static async Task<bool> ReachesAsync(ClusterNode node, ClusterNode other)
    {
        try
        {
            await node
                .Silo.ServiceProvider.GetRequiredService<IGrainFactory>()
                .GetGrain<INodeGrain>(other.Name)
                .GetMetaKnowledgeAsync();
            return true;
        }
        catch (Exception exception) when (GrainCalls.IsCallFailure(exception))
        {
            return false; // its request left on a connection that the healing broke
        }
    }

    /// <summary>Waits until every node knows all others, so that a keyspace can name any region.</summary>
    private async Task WaitForRegionsAsync()
    {
        await WaitForLinksAsync();
        foreach (var node in _nodes.Where(_ => _regions is not null))
            await UntilAsync(
                () =>
                    node
                        .Services.GetRequiredService<CatalogCache>()
                        .TryRefreshAsync(_plan.Patience, CancellationToken.None),
                $"{node} reads the catalog"
            );
    }

    /// <summary>Waits until each node sees those nodes of other regions that run and are not cut off from it.</summary>
    private async Task WaitForLinksAsync()
    {
        foreach (
            var (node, other) in _nodes.SelectMany(
                node => _nodes.Where(other => other.Region != node.Region),
                (node, other) => (node, other)
            )
        )
            await UntilAsync(
                () =>
                    Task.FromResult(
                        !node.IsRunning
                            || Sees(node, other) == (other.IsRunning && !Network.IsCut(node.Name, other.Name))
                    ),
                $"{node} knows whether {other} responds"
            );

        static bool Sees(ClusterNode node, ClusterNode other) =>
            node.Silo.ServiceProvider.GetRequiredService<LiveNodes>().Find(other.Name) is not null;
    }

    private async Task WaitForClocksAsync()
    {
        var running = _nodes.Where(node => node.IsRunning).ToList();
        var right = running
            .Where(node => running.Count(other => IsNear(other.Clock.Ahead - node.Clock.Ahead)) * 2 > running.Count)
            .ToList();
        if (right.Count == 0)
            return;
        foreach (var node in right)
            await UntilAsync(
                async () => FollowsItsClock(node) && await WhyNotReadyAsync(node) is null,
                $"{node} follows its clock"
            );
        foreach (var node in running.Except(right))
            await UntilAsync(
                async () => await WhyNotReadyAsync(node) is { } why && why.Contains("clock", StringComparison.Ordinal),
                $"{node} finds its clock wrong"
            );
    }

    private static bool FollowsItsClock(ClusterNode node) =>
        IsNear(node.Clock.GetUtcNow() - node.Silo.ServiceProvider.GetRequiredService<DatabaseTime>().Agreed);

    /// <summary>Whether the clocks of two nodes may differ by this much.</summary>
    private static bool IsNear(TimeSpan difference) => difference.Duration() <= HybridLogicalClock.DefaultMaxOffset;

    /// <summary>
    /// Declares dead whom we killed. Where nodes share a host, the operating system tells who is dead. Here this does.
    /// </summary>
    private async Task DeclareKilledDeadAsync()
    {
        foreach (var (region, silo, _) in _killed)
        {
            var isDeclaredDead = false;
            while (!isDeclaredDead) // a write fails when somebody else has just changed the table
            {
                var known = await _tables[region].ReadAllAsync(CancellationToken.None);
                if (known.TryGet(silo) is not var (row, version) || row.Status == SiloStatus.Dead)
                    break;
                row.Status = SiloStatus.Dead;
                isDeclaredDead = await _tables[region]
                    .UpdateRowAsync(row, version, known.Version.Next(), CancellationToken.None);
            }
        }

        foreach (var node in _nodes.Where(node => node.IsRunning))
            await node
                .Silo.ServiceProvider.GetRequiredService<IClusterMembershipService>()
                .Refresh(default, CancellationToken.None);
    }

    private async Task WaitForEndAsync(Task ending, string what)
    {
        var limit = _plan.Patience > LeastTimeToEnd ? _plan.Patience : LeastTimeToEnd;
        try
        {
            await ending.WaitAsync(limit, CancellationToken.None);
        }
        catch (TimeoutException exception) when (!ending.IsCompleted)
        {
            throw new TimeoutException($"{what} has not ended after {limit}{WhatNodesSaid(_nodes)}", exception);
        }
    }

    private void Require(ClusterNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        if (!_nodes.Contains(node))
            throw new ArgumentException($"{node} belongs to another cluster", nameof(node));
    }

    private string WhatNodesSaid() => WhatNodesSaid(_nodes.Where(node => !node.IsKilled));

    private static string WhatNodesSaid(IEnumerable<ClusterNode> nodes) =>
        string.Concat(
            nodes.Select(node =>
                $"{Environment.NewLine}---- {node}{Environment.NewLine}{node.Events.Last(LinesOfEach)}"
            )
        );

    private void Configure(ISiloBuilder silo, int index)
    {
        var (node, (name, weight)) = (_nodes[index], _plan.Nodes[index]);
        node.Events = new EventLog();
        Network.Attach(silo, name, node.Region, _regions?.Of(name));
        var first = _nodes.Count(other => other.Region == _nodes[0].Region);
        silo.Configure<GrainDirectoryOptions>(options =>
            (options.RangeLeaseDuration, options.CacheSize) = (TimeSpan.Zero, DirectoryCacheSize)
        ); // as the product
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(new MembershipLock(_membershipLock));
        silo.Services.AddSingleton<ILoggerProvider>(node.Events);
        silo.Services.AddSingleton<TimeProvider>(node.Clock);
        silo.Services.AddSingleton<IWalFileSystem>(
            new CrashableFileSystem(new NativeFileSystem(), syncs: _plan is { Syncs: true, IsTemporary: false })
        );
        var options = new NodeOptions
        {
            Name = name,
            Region = node.Region,
            Weight = weight,
            DataDirectory = Path.Combine(_plan.DataDirectory, name),
            BootstrapNodes =
            [
                .. _plan
                    .Nodes.Take(Math.Min(first - 1 + (first % 2), NodeOptions.MaxBootstrapNodes))
                    .Select(other => other.Name),
            ],
            HttpEndpoint = _plan.ServesHttp ? node.Address.GetLeftPart(UriPartial.Authority) : null,
            LongestSagaPause = _plan.LongestSagaPause,
        };
        PreparedNode.AddTo(silo, options, _plan.Storage);
        _plan.ConfigureNode(name, silo);
        foreach (var service in _plan.SagaServices)
            service.AddTo(silo.Services, options);
    }

    /// <summary>
    /// Calls the application's <see cref="Server.GrainDbOptions.OnLost"/>. This comes last, because Orleans' test host
    /// adds a handler of fatal errors after the application's code. A killed process reports nothing.
    /// </summary>
    private static void ReportLoss(IServiceCollection services)
    {
        if (PreparedNode.Find(services)?.Options.OnLost is not { } onLost)
            return;
        var member = (NetworkMember)
            services.Last(service => service.ServiceType == typeof(NetworkMember)).ImplementationInstance!;
        LossReport.Register(services, reason => member.IsDead ? Task.CompletedTask : onLost(reason));
    }

    /// <summary>Puts a switch before the table that the silos share. It replaces the application's provider.</summary>
    private void ShareMembership(IServiceCollection services, string region)
    {
        var shared = (IMembershipTable)
            services
                .Last(service => service is { IsKeyedService: false, ImplementationInstance: IMembershipTable })
                .ImplementationInstance!;
        _tables[region] = shared;
        services.AddSingleton<IMembershipTable>(provider => new SharedMembershipTable(
            shared,
            Network,
            provider.GetRequiredService<NetworkMember>()
        ));
    }
}
