using System.Diagnostics;
using System.Net;
using GrainDb.Engine.Maintenance;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Errors;
using GrainDb.Membership;
using GrainDb.Membership.Starting;
using GrainDb.Membership.Trust;
using GrainDb.Silo.Clustering;
using GrainDb.Silo.Clustering.Servers;
using GrainDb.Silo.Configuration;
using GrainDb.Silo.Exit;
using GrainDb.Silo.Messages;
using GrainDb.Silo.Telemetry;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// Starts, runs and stops the nodes of this process. If one is lost, it gives their hosts up and builds new ones.
/// </summary>
internal sealed class Server : IAsyncDisposable
{
    /// <summary>Time limit from the signal to the end of the process. The documentation promises 15 s.</summary>
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(14);

    /// <summary>
    /// If the signal comes during a start: the part of that time in which the start can still finish.
    /// </summary>
    private static readonly TimeSpan LateStartTime = TimeSpan.FromSeconds(8);

    /// <summary>
    /// How long a stopping node still serves new connections. Meanwhile load balancers see that it is not ready, and
    /// every answer closes its connection.
    /// </summary>
    private static readonly TimeSpan LeaveTime = TimeSpan.FromMilliseconds(500);

    private readonly IConfiguration _configuration;
    private readonly TextWriter _errors;
    private readonly TimeProvider _time;
    private readonly ReadyLines _readyLines;
    private readonly StartPhase _start = new();
    private readonly Stopwatch _stopping = new();

    /// <summary>By the node's name.</summary>
    private readonly Dictionary<string, DirectoryOwnership> _ownerships = new(StringComparer.Ordinal);
    private ServerOptions _options;
    private IReadOnlyList<HttpBinding> _addresses;
    private FileLock? _dataLock;
    private EmbeddedSize? _size;
    private EmbeddedRegions? _regions;
    private HttpFronts? _front;
    private ILoggerFactory? _memberLogs;

    /// <summary>Null unless the cluster has its own membership.</summary>
    private GroupMember? _member;

    /// <summary>The current hosts; null between two groups.</summary>
    private NodeGroup? _group;

    /// <summary>Whether hosts are left that have not stopped.</summary>
    private bool _abandoned;

    /// <param name="configuration">Has the section <c>Logging</c>, and the variables of OpenTelemetry.</param>
    /// <param name="output">Receives the ready lines.</param>
    /// <param name="errors">Receives all other messages.</param>
    /// <param name="time">The wall clock of all nodes.</param>
    public Server(
        ServerOptions options,
        IConfiguration configuration,
        TextWriter output,
        TextWriter errors,
        TimeProvider time
    )
    {
        (_options, _addresses) = (options, [options.Http]);
        _configuration = configuration;
        _errors = errors;
        _time = time;
        _readyLines = new ReadyLines(options, output, errors, time);
    }

    /// <summary>The nodes with their current hosts.</summary>
    internal IReadOnlyList<RunningNode> Nodes => _group?.Nodes ?? [];

    /// <summary>Serves until <paramref name="shutdown"/> or a failure. Returns the exit code.</summary>
    /// <exception cref="StartRefusedException">The server cannot start with these settings.</exception>
    public async Task<int> RunAsync(ShutdownSignal shutdown)
    {
        Prepare();
        if (_options is SingleNodeOptions { Membership: var membership })
            await MembershipServer.PrepareAsync(membership, MembershipServer.CheckTimeout);
        await _errors.WriteLineAsync(
            _options is EmbeddedOptions ? _options.Values.DescribeGiven() : _options.Values.Describe()
        );
        if (
            _options is SingleNodeOptions { InsecureNetwork: { } network } open
            && !(open.RequiresKeys && open.Membership is MembershipChoice.Own)
        )
            await _errors.WriteLineAsync(
                Notice.Warning(
                    $"this node serves the network {network} without authentication: "
                        + "every machine there can read and change all data"
                        + (
                            _options.RequiresKeys
                                ? " through the silo and gateway ports, which API keys do not protect"
                                : ""
                        )
                )
            );
        if (_options is { RequiresKeys: true, Http: { IsLoopback: false, IsHttps: false } })
            await _errors.WriteLineAsync(
                Notice.Warning(
                    "API keys and data cross the network unencrypted; "
                        + $"use https:// with {Settings.TlsCertificate.Option}"
                )
            );
        foreach (var problem in CollectorSettings.Read(_configuration, _options.OtlpEndpoint).Problems)
            await _errors.WriteLineAsync(Notice.Warning(problem));
        if (_options.BackupDirectory is { } backups && await DataDirectories.CheckBackupsAsync(backups) is { } warning)
            await _errors.WriteLineAsync(Notice.Warning(warning));
        using var stopping = shutdown.Token.Register(_stopping.Start);
        try
        {
            var plans = await PlanAsync(shutdown.Token);
            if (_options is EmbeddedOptions) // only the plans name its nodes
            {
                foreach (var plan in plans)
                    DataDirectories.RequirePermissions(plan.Node.Name, plan.Node.DataDirectory);
            }

            _front = new HttpFronts(_options, _addresses, _configuration, _time, _start);
            using var certificates = new CertificateInstruments(() =>
                [
                    ("https", _front.Certificate),
                    ("node", _member?.Certificate.Certificate),
                    ("authority", _member?.Trust.AuthorityCertificate),
                ]
            );
            return await ServeAsync(plans, _front, shutdown);
        }
        catch (OperationCanceledException) when (shutdown.Token.IsCancellationRequested && !_readyLines.HasAny)
        {
            await _errors.WriteLineAsync("graindb: stopped before it had joined its cluster");
            return ExitCode.Success;
        }
        finally
        {
            await WaitForVolumeAsync(shutdown);
        }
    }

    /// <summary>
    /// Does not dispose hosts that have not stopped, because disposing services in use would crash the process. They
    /// end with the process.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (!_abandoned && _group is not null)
            await _group.DisposeAsync();
        if (!_abandoned && _front is not null)
            await _front.DisposeAsync();
        if (_member is not null)
            // Last, because a silo that stops writes its row, and other nodes may need this one's vote for theirs.
            await _member.DisposeAsync();
        _memberLogs?.Dispose();
        _dataLock?.Dispose();
    }

    /// <summary>
    /// Keeps a process that has failed from ending while its volume is away. Its supervisor would start it again, on
    /// whatever lies below the mount point. The directory of one embedded node may be gone because it was removed.
    /// </summary>
    private async Task WaitForVolumeAsync(ShutdownSignal shutdown)
    {
        for (var hasSaidSo = false; !shutdown.ByOperator && _ownerships.Count > 0; hasSaidSo = true)
        {
            var losses = _ownerships.Values.Select(ownership => ownership.Check()).ToList();
            if (!losses.TrueForAll(loss => loss is { IsFinal: false }))
                return;
            if (!hasSaidSo)
                await _errors.WriteLineAsync(
                    Notice.Error($"the process has failed, and ends when its volume is back: {losses[0]!.Reason}")
                );
            await Task.Delay(VolumeWatch.Round);
        }
    }

    /// <summary>With the cluster's own membership this waits until the node has a certificate.</summary>
    private async Task<IReadOnlyList<NodePlan>> PlanAsync(CancellationToken shutdown)
    {
        if (_options is not SingleNodeOptions { Membership: MembershipChoice.Own } node)
            return _regions is null
                ? NodePlan.For(_options, _size)
                : NodePlan.For((EmbeddedOptions)_options, _regions, _addresses);
        _memberLogs = LoggerFactory.Create(logging => logging.AddProcessLogging(_options, _configuration, _start));
        var ownership = OwnershipOf(node.Name, node.NodeDirectory);
        _member = await GroupMember.StartAsync(node.Member, ownership, BootClock.OrSystem, _memberLogs, shutdown);
        _readyLines.Cluster = _member.Directory;
        return [.. NodePlan.For(_options, _size).Select(_member.Complete)];
    }

    /// <summary>Runs one group of hosts after the other, until the process is asked to stop.</summary>
    private async Task<int> ServeAsync(IReadOnlyList<NodePlan> plans, HttpFronts front, ShutdownSignal shutdown)
    {
        using var comebacks = new Comebacks(front.Logs.CreateLogger<Comebacks>());
        while (true)
        {
            var start = comebacks.IsAway ? new StartPhase() : _start;
            var group = _group = Build(plans, front, start, comebacks.IsAway, shutdown);
            var starting = StartAsync(group, start);
            var failure = await RunAsync(group, starting, comebacks, shutdown.Token);
            Task GiveUpAllAsync() => Task.WhenAll(group.GiveUpAsync(), front.StopAsync());

            // A node that wakes up to a signal learns of its death only while HTTP drains.
            if (failure is null && !group.Lost.IsCompleted && (starting.IsCompleted || !comebacks.IsAway))
                return await WaitForLateStartAsync(starting)
                    ? await StopAsync(
                        () => group.Lost.IsCompleted ? GiveUpAllAsync() : group.StopAsync(),
                        shutdown.ByOperator
                    )
                    : ExitCode.Success;
            if (shutdown.Token.IsCancellationRequested)
                return await StopAsync(GiveUpAllAsync, shutdown.ByOperator);

            var (node, reason) = failure is null ? await group.Lost : (group.Nodes[0].Name, failure);
            var pause = comebacks.NoteLost(node, reason);
            if (!await GiveUpAsync(group, node, reason))
                return ExitCode.Failed;
            await Task.Delay(pause, shutdown.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (var name in group.Nodes.Select(each => each.Name))
                await comebacks.WaitForDataAsync(name, _ownerships[name], shutdown.Token);
            if (shutdown.Token.IsCancellationRequested)
                return await StopAsync(front.StopAsync, shutdown.ByOperator);
            if (_options is EmbeddedOptions embedded)
            {
                // Nodes may have been removed meanwhile. Their directories go, and one of the same name begins anew.
                foreach (var name in EmbeddedSize.FindRemoved(embedded.DataDirectory))
                    _ownerships.Remove(name);
                _size = _regions is null ? EmbeddedSize.Prepare(embedded) : null;
                plans = await PlanAsync(shutdown.Token);
            }
        }
    }

    private NodeGroup Build(
        IReadOnlyList<NodePlan> plans,
        HttpFronts front,
        StartPhase start,
        bool isComeback,
        ShutdownSignal shutdown
    )
    {
        var nodes = front.BuildNodes(
            plans.Select(plan =>
                plan with
                {
                    IsComeback = isComeback,
                    Ownership = OwnershipOf(plan.Node.Name, plan.Node.DataDirectory),
                }
            ),
            start
        );
        var group = new NodeGroup(
            nodes,
            _size,
            _options is EmbeddedOptions embedded && _size?.Wanted is not null
                ? new SurplusNodes(embedded, _errors, _time)
                : null
        );
        front.Watch(group.Nodes);
        foreach (var node in group.Nodes)
        {
            node.Services.GetRequiredService<IHostApplicationLifetime>()
                .ApplicationStopping.Register(() =>
                {
                    if (!node.IsGivenUp)
                        shutdown.Request();
                });
        }

        return group;
    }

    private DirectoryOwnership OwnershipOf(string node, string directory) =>
        _ownerships.GetValueOrDefault(node)
        ?? (_ownerships[node] = new(new NativeFileSystem(), directory, Guid.NewGuid()));

    private async Task StartAsync(NodeGroup group, StartPhase start)
    {
        if (_member is not null && start == _start)
            await _member.JoinAsync(); // a silo could not be stopped while it waits for a majority
        await group.StartAsync();
        start.End();
    }

    /// <summary>Returns when a node is lost, the process is asked to stop, or an attempt to come back fails.</summary>
    /// <returns>Why the attempt failed; otherwise null.</returns>
    private async Task<string?> RunAsync(
        NodeGroup group,
        Task starting,
        Comebacks comebacks,
        CancellationToken shutdown
    )
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(shutdown);
        var working = WorkAsync(over.Token);
        if (await Task.WhenAny(working, group.Lost) != working)
            await over.CancelAsync();
        try
        {
            await working;
        }
        catch (OperationCanceledException) when (over.IsCancellationRequested)
        {
            // The caller finds out why.
        }
        catch (Exception exception)
            when (starting.IsFaulted
                && comebacks.IsAway
                && exception is not (StartRefusedException or NodeStartException)
            )
        {
            return StartFailure.Explain(exception) ?? exception.ToString().ReplaceLineEndings(" ");
        }
        catch (StartRefusedException) when (starting.IsCompletedSuccessfully)
        {
            await StopAsync(group.StopAsync, byOperator: false);
            throw;
        }
        catch
        {
            _abandoned = true;
            throw;
        }

        return null;

        async Task WorkAsync(CancellationToken cancellationToken)
        {
            await starting.WaitAsync(cancellationToken);
            _start.End();
            await _readyLines.AnnounceAsync(group.Nodes, cancellationToken);
            _front!.MarkStarted();
            comebacks.NoteReady();
            await group.ResizeAsync(_options.DataDirectory, _errors, cancellationToken);
            await Task.Delay(Timeout.Infinite, cancellationToken);
        }
    }

    /// <summary>
    /// Lets a first start finish although the process was asked to stop, so that the silos can stop in order. Returns
    /// false if it did not finish in time. The process can then simply end, because no node has been ready.
    /// </summary>
    private async Task<bool> WaitForLateStartAsync(Task starting)
    {
        _front!.MarkDraining();
        try
        {
            await starting.WaitAsync(LateStartTime, CancellationToken.None);
            return true;
        }
        catch (TimeoutException) when (!starting.IsCompleted)
        {
            await _front.DrainAsync(); // the first node may already serve HTTP
            await _errors.WriteLineAsync(
                "graindb: stopped before it had started: "
                    + $"the start did not finish within {LateStartTime.TotalSeconds} s after the signal"
            );
            _abandoned = true;
            return false;
        }
        catch
        {
            _abandoned = true;
            throw;
        }
    }

    /// <summary>
    /// Returns false if the hosts did not come to rest. New ones must not open their files then, so the process ends.
    /// </summary>
    private async Task<bool> GiveUpAsync(NodeGroup group, string node, string reason)
    {
        try
        {
            await group.GiveUpAsync();
        }
        catch (Exception exception)
        {
            _abandoned = true;
            var why = exception is TimeoutException ? exception.Message : $"its silo failed to stop: {exception}";
            await _errors.WriteLineAsync(Notice.Error($"node {node} ends because {reason}, and {why}; start it again"));
            return false;
        }

        _group = null;
        // It waits for running requests, and for the collector of metrics.
        Task.Run(() => group.DisposeAsync().AsTask()).Ignore();
        return true;
    }

    private void Prepare()
    {
        DataDirectories.RequireUsable(Settings.Data.Option!, _options.DataDirectory, path =>
        {
            SecretFile.CreateDirectory(path);
            _ = new NativeFileSystem().FreeBytes(path); // no log can grow without it
        });
        if (_options is SingleNodeOptions single)
            DataDirectories.RequirePermissions(single.Name, single.NodeDirectory);
        OwnMembership.RequireSameMembership(_options);
        if (_options.NewAdminKey is { } keyFile && !PathStatus.UnlessDenied(() => PathStatus.Exists(keyFile)))
            DataDirectories.RequireUsable(
                Settings.NewAdminKey.Option!,
                Path.GetDirectoryName(keyFile) ?? keyFile,
                SecretFile.CreateDirectory
            );
        if (_options is EmbeddedOptions { Regions.Count: > 0 } several)
            _addresses = EmbeddedRegions.Addresses(several);
        foreach (var http in _addresses)
            FreePorts.RequireFree(Settings.Http.Option!, http.Address ?? IPAddress.Loopback, http.Port);
        switch (_options)
        {
            case EmbeddedOptions embedded:
                _dataLock = DataDirectories.LockEmbedded(embedded);
                var directories = Directory.GetDirectories(embedded.DataDirectory);
                foreach (var path in directories)
                    ReplicaManifest.RefuseNewer(new NativeFileSystem(), path);
                foreach (var path in directories)
                    DataDirectories.TakeOver(embedded, path);
                _regions = EmbeddedRegions.Prepare(embedded);
                if (_regions is null)
                    _size = EmbeddedSize.Prepare(embedded);
                else
                    _options = embedded with
                    {
                        Values = embedded.Values.With(Settings.Nodes, _regions.Nodes, embedded.IsSized),
                    };
                var membership = NodePlan.EmbeddedMembershipDirectory(embedded);
                // No node uses it, because this process has the lock.
                if (PathStatus.IsDirectory(membership))
                    FilesInUse.Repeat(() => Directory.Delete(membership, recursive: true));
                break;
            case SingleNodeOptions node:
                if (node.SiloPort != 0)
                    FreePorts.RequireFree(Settings.SiloPort.Option!, node.Advertise, node.SiloPort);
                if (node.GatewayPort != 0)
                    FreePorts.RequireFree(Settings.GatewayPort.Option!, node.Advertise, node.GatewayPort);
                if (node is { Membership: MembershipChoice.Own, ClusterPort: not 0 })
                    FreePorts.RequireFree(Settings.ClusterPort.Option!, node.Advertise, node.ClusterPort);
                if (node.Membership is MembershipChoice.InDirectory(var directory))
                    // It holds no values. Outside the data directory, nodes of several users can share it.
                    DataDirectories.RequireUsable(Settings.Membership.Option!, directory, path =>
                        Directory.CreateDirectory(path)
                    );
                break;
        }
    }

    /// <summary>Stops HTTP connections first, then the web application and all silos together.</summary>
    private async Task<int> StopAsync(Func<Task> stopHosts, bool byOperator)
    {
        _front!.MarkDraining();
        try
        {
            await Task.Delay(LeaveTime);
            await _front.DrainAsync();
            var left = StopTime - _stopping.Elapsed; // can be negative if the process got no processor time
            await stopHosts().WaitAsync(left > TimeSpan.Zero ? left : TimeSpan.Zero);
            return byOperator ? ExitCode.Success : ExitCode.Failed;
        }
        catch (TimeoutException) when (byOperator && !_readyLines.HasAny)
        {
            _abandoned = true;
            await _errors.WriteLineAsync("graindb: stopped before it was ready");
            return ExitCode.Success;
        }
        catch (Exception exception)
        {
            _abandoned = true;
            var reason =
                exception is TimeoutException
                    ? $"this took more than {StopTime.TotalSeconds} s"
                    : exception.WithCauses();
            await _errors.WriteLineAsync(Notice.Error($"stopped without draining: {reason}"));
            return ExitCode.Failed;
        }
    }
}
