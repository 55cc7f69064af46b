using System.Diagnostics;
using System.Net;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Silo.Access;
using GrainDb.Silo.Clustering;
using GrainDb.Silo.Clustering.Servers;
using GrainDb.Silo.Configuration;
using GrainDb.Silo.Exit;
using GrainDb.Silo.Health;
using GrainDb.Silo.Telemetry;

namespace GrainDb.Silo.Hosting;

/// <summary>Starts, runs and stops the nodes of this process.</summary>
public sealed class Server : IAsyncDisposable
{
    /// <summary>Time limit from the signal to the end of the process. The documentation promises 15 s.</summary>
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(14);

    /// <summary>If the signal comes during a start: the part of that time in which the start can still finish.</summary>
    private static readonly TimeSpan LateStartTime = TimeSpan.FromSeconds(8);

    /// <summary>
    /// How long a stopping node still serves new connections. Meanwhile load balancers see that it is not ready, and every answer closes its connection.
    /// </summary>
    private static readonly TimeSpan LeaveTime = TimeSpan.FromMilliseconds(500);

    private readonly ServerOptions _options;
    private readonly IConfiguration _configuration;
    private readonly TextWriter _output;
    private readonly TextWriter _errors;
    private readonly NodeReadiness _readiness = new();
    private readonly TimeProvider _time;
    private readonly HttpConnections _connections;
    private readonly StartPhase _start = new();
    private readonly List<(string Name, IHost Host)> _hosts = [];
    private readonly Stopwatch _stopping = new();
    private FileLock? _dataLock;
    private EmbeddedSize? _size;
    private SurplusNodes? _surplus;
    private bool _abandoned;

    /// <summary>Whether any node has been ready. Before that there are no clients, so there is nothing to drain.</summary>
    private volatile bool _hasBeenReady;

    /// <param name="options">The settings.</param>
    /// <param name="configuration">Has the section <c>Logging</c>, and the variables of OpenTelemetry.</param>
    /// <param name="output">Receives the ready lines.</param>
    /// <param name="errors">Receives all other messages.</param>
    /// <param name="time">The wall clock of all nodes.</param>
    public Server(ServerOptions options, IConfiguration configuration, TextWriter output, TextWriter errors, TimeProvider time)
    {
        _options = options;
        _configuration = configuration;
        _output = output;
        _errors = errors;
        _time = time;
        _connections = new HttpConnections(time);
    }

    /// <summary>Serves until <paramref name="shutdown"/> or a failure. Returns the exit code.</summary>
    /// <exception cref="StartRefusedException">The server cannot start with these settings.</exception>
    public async Task<int> RunAsync(ShutdownSignal shutdown)
    {
        ArgumentNullException.ThrowIfNull(shutdown);
        Prepare();
        if (_options is SingleNodeOptions { Membership: var membership })
            await MembershipServer.PrepareAsync(membership, MembershipServer.Patience);
        await _errors.WriteLineAsync(_options.Values.Describe());
        if (_options is SingleNodeOptions { InsecureNetwork: { } network })
            await _errors.WriteLineAsync($"graindb: WARNING: this node serves the network {network} without authentication: "
                + "every machine there can read and change all data" + (_options.RequiresKeys ? " through the silo and gateway ports, which API keys do not protect" : ""));
        if (_options is { RequiresKeys: true, Http: { IsLoopback: false, IsHttps: false } })
            await _errors.WriteLineAsync($"graindb: WARNING: API keys and data cross the network unencrypted; use https:// with {Settings.TlsCertificate.Option}");
        if (CollectorSettings.Read(_configuration, _options.OtlpEndpoint).Problem is { } problem)
            await _errors.WriteLineAsync($"graindb: WARNING: {problem}");
        foreach (var plan in NodePlan.For(_options, _size))
        {
            var host = _hosts.Count == 0
                ? NodeHost.BuildWithHttp(plan, _options, _configuration, _time, _start, _readiness, _connections)
                : NodeHost.Build(plan, _options, _configuration, _time, _start);

            if (_surplus is not null && _hosts.Count == _size!.Wanted)
            {
                _surplus.Add(plan.Node.Name, host);
                continue;
            }

            _hosts.Add((plan.Node.Name, host));
            _readiness.Add(plan.Node.Name, host.Services);
            host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.Register(shutdown.Request);
        }

        using var stopping = shutdown.Token.Register(_stopping.Start);
        if (!await StartAsync(shutdown.Token))
            return ExitCode.Success;
        try
        {
            await AnnounceAsync(shutdown.Token);
            if (_size is { WantedAgainFrom: { } first })
                await ActivateAsync(first, _size.Wanted ?? _size.Nodes, shutdown.Token);
            if (_surplus is not null)
                await _surplus.RemoveAsync(_hosts[0].Host.Services.GetRequiredService<IClusterTopology>(), shutdown.Token);
            await Task.Delay(Timeout.Infinite, shutdown.Token);
        }
        catch (OperationCanceledException) when (shutdown.Token.IsCancellationRequested)
        {
            // The process was asked to stop, perhaps during its start.
        }
        catch (StartRefusedException)
        {
            await StopAsync(byOperator: false);
            throw;
        }

        return await StopAsync(shutdown.ByOperator);
    }

    /// <summary>Does not dispose hosts that have not stopped, because disposing services in use would crash the process. They end with the process.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!_abandoned)
        {
            foreach (var (_, host) in AllHosts)
                await ((IAsyncDisposable)host).DisposeAsync();
            _connections.Dispose();
        }

        _dataLock?.Dispose();
    }

    /// <summary>
    /// Starts all hosts together. Never cancels a start, because a silo that is cancelled between two stages can neither run nor stop in order. Returns
    /// false if the process was asked to stop and the start did not finish in time. The process can then simply end, because no node has been ready.
    /// </summary>
    private async Task<bool> StartAsync(CancellationToken shutdown)
    {
        var starting = StartAllAsync();
        try
        {
            await starting.WaitAsync(shutdown);
            return true;
        }
        catch (OperationCanceledException) when (shutdown.IsCancellationRequested && !starting.IsCompleted)
        {
            _readiness.MarkDraining();
            try
            {
                await starting.WaitAsync(LateStartTime, CancellationToken.None);
                return true;
            }
            catch (TimeoutException)
            {
                await _connections.DrainAsync(); // the first node may already serve HTTP
                await _errors.WriteLineAsync("graindb: stopped before it had started: "
                    + $"the start did not finish within {LateStartTime.TotalSeconds} s after the signal");
                _abandoned = true;
                return false;
            }
        }
    }

    /// <summary>Fails as soon as one host fails, because the others may wait for it.</summary>
    private async Task StartAllAsync()
    {
        try
        {
            await foreach (var started in Task.WhenEach(AllHosts.Select(node => node.Host.StartAsync(CancellationToken.None))))
                await started;
            _start.End();
        }
        catch
        {
            _abandoned = true;
            throw;
        }
    }

    private IEnumerable<(string Name, IHost Host)> AllHosts => _hosts.Concat(_surplus?.Running ?? []);

    private void Prepare()
    {
        DataDirectories.RequireUsable(Settings.Data.Option!, _options.DataDirectory);
        if (_options.NewAdminKey is { } keyFile && !Path.Exists(keyFile))
            DataDirectories.RequireUsable(Settings.NewAdminKey.Option!, Path.GetDirectoryName(keyFile)!);
        FreePorts.RequireFree(Settings.Http.Option!, _options.Http.Address ?? IPAddress.Loopback, _options.Http.Port);
        switch (_options)
        {
            case EmbeddedOptions embedded:
                _dataLock = DataDirectories.LockEmbedded(embedded);
                _size = EmbeddedSize.Prepare(embedded);
                if (_size.Wanted is not null)
                    _surplus = new SurplusNodes(embedded, _errors, _time);
                var membership = NodePlan.EmbeddedMembershipDirectory(embedded);
                if (Directory.Exists(membership))
                    Directory.Delete(membership, recursive: true); // no node uses it, because this process has the lock
                break;
            case SingleNodeOptions node:
                if (node.SiloPort != 0)
                    FreePorts.RequireFree(Settings.SiloPort.Option!, node.Advertise, node.SiloPort);
                if (node.GatewayPort != 0)
                    FreePorts.RequireFree(Settings.GatewayPort.Option!, node.Advertise, node.GatewayPort);
                if (node.Membership is MembershipChoice.InDirectory(var directory))
                    DataDirectories.RequireUsable(Settings.Membership.Option!, directory);
                break;
        }
    }

    /// <summary>Nodes that an earlier, smaller <c>--nodes</c> told to leave take their share again.</summary>
    private async Task ActivateAsync(int first, int last, CancellationToken cancellationToken)
    {
        var topology = _hosts[0].Host.Services.GetRequiredService<IClusterTopology>();
        try
        {
            var removed = new List<string>();
            foreach (var (name, host) in _hosts.Take(last).Skip(first - 1))
            {
                if (host.Services.GetRequiredService<IClusterTopology>().IsRemoved)
                    removed.Add(name);
                else
                    await topology.ActivateAsync(name, cancellationToken);
            }

            if (removed.Count > 0)
            {
                // An earlier process was killed between the end of the removal and its note of it.
                EmbeddedSize.NoteRemoved(_options.DataDirectory, removed);
                await _errors.WriteLineAsync($"graindb: WARNING: no longer in the cluster: {string.Join(", ", removed)}. Start graindb again, and it begins anew");
            }

            EmbeddedSize.KeepAll(_options.DataDirectory);
        }
        catch (GrainDbException exception)
        {
            await _errors.WriteLineAsync($"graindb: WARNING: not all nodes take ranges; the next start tries again: {exception.Message}");
        }
    }

    /// <summary>Prints a line for each node when it becomes ready. The log says why a node is not ready yet.</summary>
    private async Task AnnounceAsync(CancellationToken cancellationToken)
    {
        if (_options.RequiresKeys || _options.NewAdminKey is not null)
            await ProvideAdminKeyAsync(cancellationToken);
        await Task.WhenAll(_hosts.Select(node => AnnounceAsync(node.Name, node.Host, cancellationToken)));
        _readiness.MarkStarted();
    }

    /// <summary>Runs before the ready lines, so that a script that waits for them finds the file.</summary>
    private async Task ProvideAdminKeyAsync(CancellationToken cancellationToken)
    {
        var (node, host) = _hosts[0];
        await host.Services.GetRequiredService<IClusterView>().WaitUntilReadyAsync(cancellationToken).WaitAsync(cancellationToken);
        var file = new AdminKeyFile(
            host.Services.GetRequiredService<IApiKeyStore>(), host.Services.GetRequiredService<IAuditLog>(), node, new NativeFileSystem().SyncDirectory, _time);
        var directory = _options is EmbeddedOptions ? _options.DataDirectory : Path.Combine(_options.DataDirectory, node); // nodes can share a data directory
        if (_options.NewAdminKey is { } path)
            await _errors.WriteLineAsync($"graindb: {await file.AddAsync(path, cancellationToken)}");
        if (_options.RequiresKeys)
            await _errors.WriteLineAsync($"graindb: requests need an API key; {await file.EnsureFirstAsync(Path.Combine(directory, AdminKeyFile.DefaultName), cancellationToken)}");
    }

    private async Task AnnounceAsync(string node, IHost host, CancellationToken cancellationToken)
    {
        await host.Services.GetRequiredService<IClusterView>().WaitUntilReadyAsync(cancellationToken).WaitAsync(cancellationToken);
        if (host.Services.GetRequiredService<IClusterTopology>().IsRemoved)
            return;
        _hasBeenReady = true;
        await _output.WriteLineAsync($"graindb ready node={node} http={_options.Http.Url}");
        await _output.FlushAsync(cancellationToken);
    }

    /// <summary>Stops HTTP connections first, then the web application and all silos together.</summary>
    private async Task<int> StopAsync(bool byOperator)
    {
        _readiness.MarkDraining();
        try
        {
            await Task.Delay(LeaveTime);
            await _connections.DrainAsync();
            var left = StopTime - _stopping.Elapsed; // can be negative if the process got no processor time
            await Task.WhenAll(AllHosts.Select(node => node.Host.StopAsync())).WaitAsync(left > TimeSpan.Zero ? left : TimeSpan.Zero);
            return byOperator ? ExitCode.Success : ExitCode.Failed;
        }
        catch (TimeoutException) when (byOperator && !_hasBeenReady)
        {
            _abandoned = true;
            await _errors.WriteLineAsync("graindb: stopped before it was ready");
            return ExitCode.Success;
        }
        catch (Exception exception)
        {
            _abandoned = true;
            var reason = exception is TimeoutException ? $"this took more than {StopTime.TotalSeconds} s" : exception.Message.ReplaceLineEndings(" ");
            await _errors.WriteLineAsync($"graindb: stopped without draining: {reason}");
            return ExitCode.Failed;
        }
    }
}
