using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Damage;
using GrainDb.Engine.Jobs.Keyspaces;
using GrainDb.Engine.Jobs.Moves;
using GrainDb.Engine.Jobs.Recovery;
using GrainDb.Engine.Jobs.Splits;
using GrainDb.Engine.Jobs.Successions;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Clocks;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using Microsoft.Extensions.Logging;

namespace GrainDb.Simulation.Control;

/// <summary>
/// One process with the control plane, the jobs and the request path of a real node. It connects and ticks them.
/// </summary>
internal sealed class ControlNode
{
    private static readonly ControlOptions Options = ControlOptions.Default;
    private static readonly TimeSpan PingTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CatalogInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan UnloadAfter = TimeSpan.FromSeconds(15);
    private static readonly BalancerOptions Balancing = new(TimeSpan.FromSeconds(2));

    private readonly ControlCluster _cluster;
    private readonly Random _random;
    private readonly NodeHealth _health;
    private readonly RangeObserver _observer;
    private readonly Elections _elections;
    private readonly LeaderHandover _handover;
    private readonly SplitFilling _filling;

    public ControlNode(ControlCluster cluster, ControlMachine machine, Random random)
    {
        (_cluster, _random, Machine) = (cluster, random, machine);
        Process = new(cluster.World, Name, random);
        Time = new NodeClock(Process, machine.Clocks, random);
        Timestamps = new(Time, Profile.MaxClockOffset);
        _health = new(Name, Options, lostAfter: () => TimeSpan.MaxValue);
        (Calls, Replicas) = (new(cluster, this, random), new(cluster, this));
        Finder = new(Calls, Replicas, Options, Time);
        var routes = new LeaderRoutes(Calls, Replicas, Finder, Options, Time);
        View = new(new CatalogLocation(cluster.Checks, machine), routes, Calls, Timestamps, Time, Log<RangeRouter>());
        Catalog = new WatchedCatalog(cluster, this, View);
        (_observer, _elections) = (new(Calls, Replicas, Catalog), new(Calls, Catalog, Finder));
        Requests = new(cluster, this, routes, _elections);
        var (supervisors, splitCatalog) = (new RangeSupervisors(Options, Time), new SplitCatalog(Catalog, Time));
        _handover = new(Calls, Replicas, _elections, supervisors, Options, Time);
        Campaign = new(Calls, Replicas, Catalog, splitCatalog, _observer, Timestamps, Options, Time);

        var (requests, room) = (new MetaRequests(Catalog, Time), new CopyRoom(Calls, Time));
        var (majorities, made) = (
            new MajorityCheck(Catalog, Calls, Finder, _elections, Options, Time),
            new KeyspaceReplicas(Calls, Time)
        );
        var keyspaces = new KeyspaceJob(requests, Calls, made, Requests.Router, majorities, Time, Log<KeyspaceJob>());
        Keyspaces = new(Calls, requests, keyspaces, made, majorities, Timestamps, Time);
        Splits = new(
            Calls,
            ReplicationOptions.Default,
            Catalog,
            requests,
            splitCatalog,
            room,
            _elections,
            Time,
            Log<RangeSplits>()
        );
        _filling = new(Calls, Replicas, Replicas, Catalog, _elections, Time, Log<SplitFilling>());
        (Surveys, Remains) = (new(Calls, Replicas, Replicas, Catalog), new(Calls, Replicas, Catalog));
        Damaged = new(Calls, Replicas, Replicas, Catalog, _elections, Time, Log<DamagedReplicas>());
        Failover = new(Catalog, requests, Calls, Timestamps, Time, Log<ForcedFailover>());
        Recovery = new(Calls, Catalog, requests, Timestamps, Time, Log<RangeRecovery>());
        Supervise(supervisors, room);
        RunJobs(keyspaces, room);
        Every(() => Options.PingInterval, PingAll);
        Every(() => ReplicationOptions.Default.HeartbeatInterval / 2, Replicas.TickLeaders);
        Every(() => CatalogInterval, () => Process.Start(MaintainAsync));
    }

    public string Name => Machine.Name;
    public HealthView Health => _health.View;
    public ControlMachine Machine { get; }
    public SimulatedProcess Process { get; }
    public TimeProvider Time { get; }
    public HybridLogicalClock Timestamps { get; }
    public ControlCalls Calls { get; }
    public ControlReplicas Replicas { get; }
    public CatalogCache View { get; }
    public ICatalog Catalog { get; }
    public RequestParts Requests { get; }
    public LeaderFinder Finder { get; }
    public LeaderCampaign Campaign { get; }
    public KeyspaceCatalog Keyspaces { get; }
    public RangeSplits Splits { get; }
    public FailoverSurveys Surveys { get; }
    public RemainsSurveys Remains { get; }

    public DamagedReplicas Damaged { get; }
    public ForcedFailover Failover { get; }
    public RangeRecovery Recovery { get; }

    public IReadOnlyList<NodePing> Observe(HealthInput input) => _health.Step(input, Time.GetElapsedTime(0));

    /// <summary>The search of a request asks this node to campaign.</summary>
    public void GetRequest(RangeId range) => Process.Start(() => Campaign.RunAsync(range, ElectionReason.Request));

    public Task DrainAsync()
    {
        Replicas.IsLeaving = true;
        var notice = new HealthInput.StopNotice(Name);
        foreach (var other in _cluster.Names.Where(other => other != Name))
            _cluster.Network.Tell(Process, other, notice, () => _cluster[other].Observe(notice));
        return Task.WhenAll(
            Replicas.OpenRanges.Select(async range =>
            {
                if (
                    Replicas.FindContender(range) is { } leader
                    && Transferees.ForDrain(_observer.Observe(range, leader)) is [_, ..] transferees
                )
                    await _handover.DrainAsync(leader, transferees, CancellationToken.None);
            })
        );
    }

    public async Task FinishSplitsAsync(RangeId range, Task before)
    {
        await before.Quietly();
        await _filling.FinishSplitsAsync(range, static () => { }, CancellationToken.None);
    }

    public void OnDisk(Action work) =>
        _cluster.World.Schedule(
            TimeSpan.FromMicroseconds(_random.Next(_random.Next(20) == 0 ? 30_000 : 400)),
            Process,
            work
        );

    public void Trace(string line) => _cluster.World.Trace.Write(_cluster.World, Process, line);

    public ILogger<T> Log<T>() => new TraceLog<T>(this);

    private void Supervise(RangeSupervisors supervisors, CopyRoom room)
    {
        var fresh = new NewReplicas(Calls, Catalog, room);
        var voters = new VoterChanges(Calls, Catalog, room, fresh, _handover, Time, Log<Supervision>());
        var readers = new ReaderChanges(Catalog, Calls, fresh, room, Log<ReaderChanges>());
        Process.Died += readers.Dispose;
        var supervision = new Supervision(
            Calls,
            Replicas,
            Catalog,
            _observer,
            supervisors,
            _handover,
            _elections,
            voters,
            readers,
            Splits,
            Log<Supervision>()
        );
        Every(
            () => Options.TickInterval,
            () => supervision.Tick(thrown => _cluster.World.Fail($"{Name}: {thrown}"), CancellationToken.None)
        );
    }

    private void RunJobs(KeyspaceJob keyspaces, CopyRoom room)
    {
        var sizes = new RangeSizes(Catalog, Calls, ReplicationOptions.Default, Time);
        var (partitions, rules) = (
            new PartitionMoves(Catalog, Calls, room, Options, Time),
            new RuleMoves(Catalog, Calls, sizes, Time)
        );
        var filling = new SuccessorFilling(Calls, Replicas, Catalog, _elections, Log<ReplacedReplicas>());
        IJob[] jobs =
        [
            new Balancer(Calls, Catalog, sizes, partitions, rules, _elections, Balancing, Time, Log<Balancer>()),
            new StrayReplicas(Calls, Replicas, Catalog, Time, Log<Balancer>()),
            new RangeDemands(Calls, Replicas, Replicas, _elections, Options, Time),
            keyspaces,
            filling,
            new ReplacedReplicas(Calls, Replicas, Catalog, filling, _cluster.Checks, Log<ReplacedReplicas>()),
        ];
        foreach (var job in jobs)
        {
            var scheduler = new JobScheduler(job, Calls, Catalog, Options, Time);
            Every(() => job.Interval, () => scheduler.Tick(CancellationToken.None));
        }
    }

    private async Task MaintainAsync()
    {
        await Catalog.RefreshAsync(CancellationToken.None).Quietly();
        if (Catalog.Current is not { } view)
            return;
        foreach (var range in Replicas.Ranges)
        {
            if (view.IsDeleted(range) && view.FindSuccession(range) is null)
                await Replicas.ForgetAsync(range);
            else if (Replicas.IdleFor(range) > UnloadAfter && !AlwaysLedRanges.On(view, Name).Contains(range))
                await Replicas.UnloadAsync(range, CancellationToken.None);
            else if (Replicas.FindOpen(range)?.Replica is { HasSplitKeysInFiles: true } split)
                split.Checkpoint(CancellationToken.None);
        }
    }

    private void Every(Func<TimeSpan> pause, Action work)
    {
        _cluster.World.Schedule(pause() * _random.NextDouble(), Process, Round);

        void Round()
        {
            work();
            _cluster.World.Schedule(pause() / Machine.Clocks.Rate, Process, Round);
        }
    }

    private void PingAll()
    {
        foreach (var ping in Observe(new HealthInput.PingRound()))
            Process.Start(() => PingAsync(ping));
    }

    private async Task PingAsync(NodePing ping)
    {
        var answer = await _cluster.Network.CallAsync(
            Process,
            ping.Node,
            "ping",
            () => new ValueTask<string>("pong"),
            PingTimeout,
            mayRepeat: false
        );
        Observe(new HealthInput.PingEnded(ping, answer is not null));
    }

    /// <summary>An error with an exception is one that the product did not expect, so it ends the run.</summary>
    private sealed class TraceLog<T>(ControlNode node) : ILogger<T>
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error || node.Process.World.Trace.IsOn;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            node.Trace(formatter(state, exception));
            if (logLevel >= LogLevel.Error && exception is not null)
                node.Process.World.Fail($"{node.Name}: {formatter(state, exception)}: {exception}");
        }
    }
}
