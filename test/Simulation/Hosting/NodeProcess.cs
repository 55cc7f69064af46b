using GrainDb.Engine.Backups;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Engine.Wiring;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Backups;
using GrainDb.Simulation.Clocks;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Disks;

namespace GrainDb.Simulation.Hosting;

/// <summary>One run of the program on a machine. It hosts the engine's node, as a silo does.</summary>
internal sealed class NodeProcess
{
    public const string Ping = "ping";

    private static readonly TimeSpan PingTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RoundWhileJoining = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RoundWhenJoined = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestRound = TimeSpan.FromSeconds(10);

    private readonly SimulatedCluster _cluster;
    private readonly NodeHealth _health;
    private readonly Dictionary<RangeId, LeaderEndpoint> _leaders = [];

    public NodeProcess(SimulatedCluster cluster, Machine machine, Random random)
    {
        (_cluster, Machine) = (cluster, machine);
        var (profile, disk) = (cluster.Profile, machine.Disk);
        Process = new(cluster.World, Name, random) { HasStopped = () => disk.Crashed };
        Time = new NodeClock(Process, machine.Clocks, random);
        var agreed = new NodeClock(Process, machine.Clocks, random) { IsAgreed = true };
        Timestamps = new(agreed, Profile.MaxClockOffset);
        _health = new(Name, profile.Control, () => profile.DeadNodeTimeout);
        Instance = cluster.Members.NewInstance();
        Calls = new(cluster, this, random);
        var transport = new SimulatedTransport(cluster, this, random);
        Volume = profile.HasAbsences ? new(disk, () => machine.Absence) : null;
        Node = new(
            new()
            {
                Settings = machine.Settings,
                Storage = machine.Settings,
                Replication = profile.Replication,
                Control = profile.Control with { MergesRanges = profile.MergesRanges },
                Eventual = profile.Eventual?.Options ?? EventualOptions.Default,
                Bounds = profile.Bounds with
                {
                    Journal = TinyJournal.Draw(random),
                    Mail = new()
                    {
                        MinConcurrentRequests = random.Next(3) == 0 ? 3 : 1,
                        AppendTimeout = profile.Replication.LeaseDuration,
                        MergeTimeout = SimulatedCalls.ReplicaTimeout,
                        RequestTimeout = profile.CallTimeout,
                        EnvelopeBytes = 512 << random.Next(6),
                    },
                    RunSizes = machine.Runs?.DrawSizes() ?? profile.Bounds.RunSizes,
                    MaxScannedCatalogRows = random.Next(3) == 0 ? profile.Bounds.MaxScannedCatalogRows : 0,
                },
                Time = Time,
                DatabaseTime = agreed,
                AgreedNow = agreed.GetUtcNow,
                Clock = Timestamps,
                Instance = Instance,
                Files = Volume is null ? disk : Volume,
                BackupFiles = profile.Backups?.Files ?? disk,
                SagaKeyspaces = BackupSetup.SagaKeyspaces,
                EndProcess = reason => cluster.World.Fail($"{Name} ends although its volume may return: {reason}"),
                Nodes = Calls,
                TransportOf = transport.Of,
                Carrier = transport,
                EventualCarrier = Calls,
                FormSagaWrites = (changes, read, budget) => cluster.FormSagaWrites!(changes, read, budget),
                Secrets = () => (ulong)random.NextInt64(),
                MeasureRequestCost = static _ => 0.25,
                Processors = new(Name, Count: 1, () => machine.ProcessorTime),
                Profiler = RequestProfiler.None,
                Logs = new NodeLog(machine, Process),
                Taps = new()
                {
                    Leaders = host => new WatchedLeaders(cluster, this, host),
                    Catalog = view => new WatchedCatalog(cluster, this, view),
                    Hints = options => profile.Eventual!.Bound(options),
                    Coordination = context => profile.SpoilsHints ? SpoilHints(context) : context,
                },
            }
        );
    }

    public Node Node { get; }

    public Machine Machine { get; }

    /// <inheritdoc cref="NodeEnvironment.Instance"/>
    public string Instance { get; }

    /// <summary>Null in a run whose disks never go away.</summary>
    public RemovableVolume? Volume { get; }

    public SimulatedProcess Process { get; }

    public TimeProvider Time { get; }

    public HybridLogicalClock Timestamps { get; }

    public SimulatedCalls Calls { get; }

    public string Name => Machine.Name;

    public HealthView Health => _health.View;

    public ReplicaHost Replicas => Node.Replicas.Strong;

    public NodeStorage Storage => Node.Replicas.Storage;

    public ICatalog Catalog => Node.Control.Catalog;

    public RequestParts Requests => Node.Requests;

    /// <summary>Starts the node. Returns why its data directory cannot be used, or null.</summary>
    public string? TryStart()
    {
        try
        {
            Storage.Open();
            if (!Storage.Admission.IsCompleted)
                Storage.Admit();
        }
        catch (Exception exception) when (exception is NodeStartException or IOException)
        {
            return exception.Message;
        }

        Node.StartReplicas();
        if (_cluster.Profile.Eventual is not null)
            Process.Start(Node.Partitions.Hints.TryOpenAsync);
        foreach (var loop in Node.Loops.Except(RestingLoops(_cluster.Profile)))
            Process.Start(() => loop.StartAsync(Calls.Scheduler, CancellationToken.None));
        Process.Start(JoinAsync);
        PingAll();
        return null;
    }

    public IReadOnlyList<NodePing> Observe(HealthInput input) => _health.Step(input, Time.GetElapsedTime(0));

    /// <summary>What the grain of a range's leader is in a silo.</summary>
    public LeaderEndpoint LeaderOf(RangeId range) =>
        _leaders.GetValueOrDefault(range)
        ?? (
            _leaders[range] = new(
                range,
                Name,
                Node.Replicas.Leaders,
                Node.Control.Campaign,
                _cluster.Profile.Control,
                Time
            )
        );

    /// <summary>The search of a request asks this node to campaign.</summary>
    public void GetRequest(RangeId range) => Process.Start(() => LeaderOf(range).CampaignAsync(ElectionReason.Request));

    /// <summary>Begins a transaction for a script.</summary>
    public TransactionCoordinator Begin(IsolationLevel isolation)
    {
        var id = Requests.Coordinators.DrawId(owner: null);
        Requests.Open.Begin(id, new(isolation, ReadOnly: false, default, TransactionLimits.MaxDuration));
        return Requests.Open.Find(id)!;
    }

    public void Trace(string line) => _cluster.World.Trace.Write(_cluster.World, Process, line);

    /// <summary>The loops that would find no work in this run, and only make it dearer.</summary>
    private IEnumerable<BackgroundLoop> RestingLoops(Profile profile) =>
        [
            .. profile.Eventual is null ? Node.Partitions.Loops : [],
            .. profile.IndexBatch == 0 ? Node.Queries.Loops : [],
            .. profile.MaxRangeBytes == long.MaxValue ? Node.Topology.Loops : [],
            .. profile.Backups is null ? Node.Backups.Loops : [],
            .. profile.ColocatesLeaders ? Array.Empty<BackgroundLoop>() : [Node.Colocation.Loop],
        ];

    /// <summary>The node's settings for its row. A row that has them keeps its object, and so stays equal.</summary>
    private IReadOnlyDictionary<string, string>? SettingsFor(NodeRow? row)
    {
        if (ScheduleSettings.ForRow(Machine.Settings) is not [_, ..] own)
            return null;
        return row?.Settings is { } stored && !own.Except(stored).Any() ? stored : own.ToDictionary();
    }

    /// <summary>Drops claims and releases at random. Half of the nodes move anchors without a reason.</summary>
    private CoordinatorContext SpoilHints(CoordinatorContext context)
    {
        var random = _cluster.World.NewRandom($"hints of {Name}");
        return context with
        {
            Contention = random.Next(2) == 0 ? new() { AnchorMargin = -1 } : new(),
            AskQueue = (range, claim) =>
                random.Next(claim.Keys is [] ? 32 : 4) == 0
                    ? Task.FromResult(new ClaimResult())
                    : context.AskQueue(range, claim),
        };
    }

    private async Task JoinAsync()
    {
        await Task.Yield(); // the membership comes first
        while (true)
            await Task.Delay(await TryJoinAsync() ? RoundWhenJoined : RoundWhileJoining, Time);
    }

    private async Task<bool> TryJoinAsync()
    {
        var registration = Node.Control.Registration;
        using var round = new CancellationTokenSource(LongestRound, Time);
        try
        {
            if (await registration.JoinAsync(SettingsFor, static () => false, round.Token) is { } refusal)
            {
                _cluster.World.Fail($"{Name} does not join: {refusal}");
                return false;
            }

            var view = Catalog.Current!;
            Observe(new HealthInput.Members([.. view.Members.Select(row => row.Name)], view.Lost));
            await registration.ForgetDeletedAsync(view);
            return true;
        }
        catch (Exception exception) when (exception is OperationCanceledException || NodeLog.IsExpected(exception))
        {
            return false;
        }
    }

    private void PingAll()
    {
        foreach (var ping in Observe(new HealthInput.PingRound()))
            Process.Start(() => PingAsync(ping));
        _cluster.World.Schedule(_cluster.Profile.Control.PingInterval / Machine.Clocks.Rate, Process, PingAll);
    }

    private async Task PingAsync(NodePing ping)
    {
        var answer = await _cluster.Network.CallAsync(
            Process,
            ping.Node,
            Ping,
            () => new ValueTask<string>("pong"),
            PingTimeout,
            mayRepeat: false
        );
        Observe(new HealthInput.PingEnded(ping, answer is not null));
    }
}
