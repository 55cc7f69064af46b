using GrainDb.Engine.Eventual;
using GrainDb.Engine.Life;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Clocks;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Disks;

namespace GrainDb.Simulation.Eventual;

/// <summary>
/// One machine with replicas of the one partition that is simulated, and with hints.
/// </summary>
internal sealed class EventualNode
{
    private static readonly TimeSpan RequestPatience = TimeSpan.FromSeconds(2);

    private readonly HashSet<Guid> _leaving = [];
    private readonly EventualCluster _cluster;
    private readonly Random _random;
    private readonly Dictionary<Guid, ReplicaStanding> _planned = [];
    private readonly HashSet<Guid> _opened = [];
    private readonly HashSet<Guid> _forgetful = [];
    private readonly Dictionary<Guid, Guid[]> _laterActors = [];
    private readonly List<Guid> _lost = [];
    private readonly Dictionary<Guid, EventualReplica> _replicas = [];
    private readonly Dictionary<Guid, PartitionRepair> _repairs = [];
    private readonly SimulatedRuns? _runs;
    private readonly ForeignReader _reader;
    private Guid _hintLog;
    private WriteTurns? _turns;

    public EventualNode(EventualCluster cluster, string name)
    {
        _cluster = cluster;
        _random = cluster.World.NewRandom(name);
        Name = name;
        Memory = new SimulatedMemory(name);
        _runs = cluster.Profile.HasRuns ? new(cluster.World, name) : null;
        Clocks = new ClockFaults
        {
            Rate = 1 + (0.01 * ((2 * _random.NextDouble()) - 1)),
            WallOffset = cluster.Profile.WallOffset * ((2 * _random.NextDouble()) - 1),
        };
        _reader = new(cluster.World.NewRandom($"reader on {name}"), ForeignUse.Brief, () =>
            cluster.Profile.IsWindows && cluster.AreThingsBreaking
        );
        Disk = NewDisk(new FaultyFileSystem());
        _hintLog = cluster.NewId();
    }

    public string Name { get; }

    /// <summary>Counted from 0.</summary>
    public int Region { get; init; }

    public ClockFaults Clocks { get; }

    public FaultyFileSystem Disk { get; private set; }

    public SimulatedMemory Memory { get; }

    public SimulatedProcess? Process { get; private set; }

    public bool IsUp => Process is { IsAlive: true };

    /// <summary>The newest configuration that the node has heard of. Survives everything.</summary>
    public PartitionConfiguration View { get; set; } = null!;

    public HintStore? Hints { get; private set; }

    public IEnumerable<EventualReplica> Replicas => _replicas.Values;

    /// <summary>Replicas that the running process found lost: others have to take their place.</summary>
    public IReadOnlyList<Guid> Lost => _lost;

    private NodeClock Clock { get; set; } = null!;

    private HybridLogicalClock Timestamps { get; set; } = null!;

    private EventualTransport Transport { get; set; } = null!;

    public EventualReplica? Find(Guid id) => _replicas.GetValueOrDefault(id);

    /// <summary>A replica is to exist from now on.</summary>
    public void Plan(Guid id, ReplicaStanding beginning)
    {
        _planned[id] = beginning;
        if (IsUp)
            Process!.Run(() => Open(id));
    }

    /// <summary>A replica left the partition.</summary>
    public void Remove(Guid id)
    {
        _planned.Remove(id);
        _lost.Remove(id);
        if (_replicas.Remove(id, out var replica))
            Process!.Run(replica.Dispose);
    }

    /// <summary>
    /// A replica left the partition. As on a real node it is compared with those that stay before it is removed.
    /// </summary>
    public void Leave(Guid id) => _leaving.Add(id);

    public void Start()
    {
        Clear();
        Memory.Start();
        var process = Process = new SimulatedProcess(
            _cluster.World,
            Name,
            _cluster.World.NewRandom($"{Name} at {_cluster.World.Now}")
        )
        {
            Died = Clear,
            HasStopped = () => Disk.Crashed,
        };
        Clock = new NodeClock(process, Clocks, _random);
        Timestamps = new HybridLogicalClock(Clock, HybridLogicalClock.DefaultMaxOffset);
        Transport = new EventualTransport(_cluster, process, Schedule);
        _cluster.Network.Attach(process);
        _runs?.Start(process, Memory.Guard, Disk);
        process.Run(() =>
        {
            StartJournal();
            var options = new HintStoreOptions($"/hints-{_hintLog:N}", _hintLog, SmallLog, _cluster.Profile.GroupCommit)
            {
                Memory = Memory.Guard,
            };
            if (_cluster.Profile.HintBounds is var (bytes, age))
                options = options with { MaxBytes = bytes, MaxTargetBytes = bytes / 2, MaxAge = age };
            Hints = HintStore.Open(options, Disk, Timestamps, Schedule);
            foreach (var id in _planned.Keys.ToList())
                Open(id);
        });
        process.Start(CareAsync);
        process.Start(HandOffAsync);
    }

    public void Crash(CrashOutcome outcome)
    {
        Process?.Die();
        Disk = NewDisk(Disk.AfterPowerLoss(outcome));
    }

    /// <summary>Everything on the disk is gone, hints included.</summary>
    public void Wipe()
    {
        Process?.Die();
        Disk = NewDisk(new FaultyFileSystem());
        _hintLog = _cluster.NewId();
        if (!EventualFaults.ForgetLostDisk)
            return;
        _opened.Clear();
        foreach (var id in _planned.Keys.ToList())
            _planned[id] = ReplicaStanding.First;
    }

    /// <summary>The replicas lose what they had not spilled.</summary>
    public void LoseJournal()
    {
        Process?.Die();
        var disk = Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced);
        disk.Delete($"/{Journal.FileName}");
        disk.SyncDirectory("/");
        Disk = NewDisk(disk);
        _forgetful.UnionWith(_opened);
    }

    public void Checkpoint()
    {
        foreach (var replica in _replicas.Values.ToList())
            replica.Checkpoint(CancellationToken.None);
        Hints?.Checkpoint(CancellationToken.None);
    }

    /// <summary>
    /// Carries a client's write out, at the own replica or another one; with a stamp at the one that coordinates such
    /// writes of the key.
    /// </summary>
    public Task<EventualWriteResult> WriteAsync(
        EventualWrite write,
        EventualLevel level,
        IdempotencyStamp? stamp = null
    ) =>
        new WriteForwarding(
            node => Transport.IsReachable(node),
            async replica =>
                replica.Node == Name
                    ? await CoordinateAsync(replica.Id, write, level, stamp)
                    : await _cluster.Network.CallAsync(
                        Process!,
                        replica.Node,
                        "coordinate",
                        () =>
                            new ValueTask<EventualWriteResult>(
                                _cluster.Node(replica.Node).CoordinateAsync(replica.Id, write, level, stamp)
                            ),
                        RequestPatience,
                        mayRepeat: false
                    )
        ).RunAsync(
            stamp is null
                ? Candidates(level)
                : View with
                {
                    Members = [IdempotencyCoordinator.Of(View.Within(View.RegionOf(Name)), write.Key.Span)],
                },
            Name
        );

    /// <summary>Carries a client's read out, at the own replica or another one.</summary>
    public async Task<EventualReadResult?> ReadAsync(ReadOnlyMemory<byte> key, EventualLevel level)
    {
        foreach (var replica in Candidates(level).All.OrderBy(replica => replica.Node == Name ? 0 : 1))
        {
            if (replica.Node == Name)
                return await CoordinateReadAsync(replica.Id, key, level);
            if (Transport.IsReachable(replica.Node))
                return await _cluster.Network.CallAsync(
                    Process!,
                    replica.Node,
                    "read",
                    () =>
                        new ValueTask<EventualReadResult>(
                            _cluster.Node(replica.Node).CoordinateReadAsync(replica.Id, key, level)
                        ),
                    RequestPatience,
                    mayRepeat: false
                );
        }

        return null;
    }

    /// <summary>Leads a round from one of the node's replicas.</summary>
    public async Task<int?> RunRoundAsync()
    {
        var view = View;
        if (
            view.Members.Select(member => Find(member.Id)).FirstOrDefault(replica => replica is not null)
            is not { } replica
        )
            return null;
        var round = new TombstoneRound(replica, Transport, _repairs[replica.Id], view, _cluster.NewId());
        return await round.RunAsync(
            Timestamp.Max,
            _cluster.Profile.Sloppy ? [.. _cluster.Nodes.Select(node => node.Name)] : [],
            CancellationToken.None
        );
    }

    private static WalOptions SmallLog { get; } =
        WalOptions.Default with
        {
            FirstSegmentBytes = 2048,
            MaxSegmentBytes = 8192,
            MinCheckpointBytes = 16 << 10,
            ReservedFreeBytes = 0,
        };

    private PartitionConfiguration Candidates(EventualLevel level) =>
        RegionRouting.Candidates(View, View.RegionOf(Name), level);

    private async Task<EventualWriteResult> CoordinateAsync(
        Guid id,
        EventualWrite write,
        EventualLevel level,
        IdempotencyStamp? stamp
    ) =>
        Find(id) is { } replica
            ? await new WriteCoordination(
                replica,
                Name,
                Transport,
                _cluster.Options,
                Clock,
                View,
                level,
                _cluster.Profile.Sloppy
            ).RunAsync(write, stamp, TimeSpan.FromSeconds(1))
            : EventualWriteResult.Failed(
                Interfaces.Errors.Failure.NotApplied(Interfaces.Errors.ErrorCode.Unavailable, "no such replica here")
            );

    private async Task<EventualReadResult> CoordinateReadAsync(
        Guid id,
        ReadOnlyMemory<byte> key,
        EventualLevel level
    ) =>
        Find(id) is { } replica
            ? await new ReadCoordination(
                replica,
                Name,
                Transport,
                _cluster.Options,
                Timestamps,
                Clock,
                View,
                level
            ).RunAsync(key, TimeSpan.FromSeconds(1))
            : EventualReadResult.Failed(
                Interfaces.Errors.Failure.NotApplied(Interfaces.Errors.ErrorCode.Unavailable, "no such replica here")
            );

    /// <summary>Compares the node's replicas with all others now and then.</summary>
    private async Task CareAsync()
    {
        while (true)
        {
            await Task.Delay(
                _cluster.AreThingsBreaking
                    ? _cluster.Profile.CareInterval * (0.25 + (1.5 * _random.NextDouble()))
                    : TimeSpan.FromSeconds(1),
                Clock
            );
            foreach (var id in _replicas.Keys.ToList())
            {
                if (
                    (View.Contains(id) || _leaving.Contains(id))
                    && _repairs.TryGetValue(id, out var repair)
                    && (await repair.RunAsync(View, CancellationToken.None)).IsComplete
                    && !View.Contains(id)
                    && _leaving.Remove(id)
                )
                    Remove(id);
            }

            if (_cluster.Profile.Rounds && _random.Next(4) > 0)
                _cluster.Forgotten += await RunRoundAsync() ?? 0;
        }
    }

    private async Task HandOffAsync()
    {
        while (true)
        {
            await Task.Delay(TimeSpan.FromSeconds(0.2 + _random.NextDouble()), Clock);
            if (_cluster.Profile.HintBounds is not null)
                await Hints!.AgeAsync();
            var handoff = new Handoff(Hints!, Transport, _ => View, _cluster.Options, Clock);
            foreach (var target in Hints!.Targets)
                await handoff.RunAsync(target, CancellationToken.None);
            await handoff.TellLostAsync();
        }
    }

    private void StartJournal()
    {
        const string Path = $"/{Journal.FileName}";
        if (!Disk.FileExists(Path))
            Journal.Create(Disk, Path);
        var (tails, damage) = JournalReader.Read(Disk, Path);
        if (damage is not null)
            throw damage;
        foreach (var tail in tails)
        {
            using var records = tail.ToBatch();
            if (!tail.Place.TryWrite(Disk, $"/{tail.Place.Replica:N}", records))
                _cluster.World.Fail($"{Name}: a tail does not continue its log");
        }

        Journal.EmptyFile(Disk, Path);
        _turns = new(
            new(Disk, Path, TinyJournal.Draw(_random), _ => throw new IOException("the machine has stopped")),
            Schedule
        );
        _turns.Journal.Start((ulong)_random.NextInt64());
    }

    private void Open(Guid id)
    {
        var directory = $"/{id:N}";
        var isGone = _opened.Contains(id) && !Disk.DirectoryExists(directory);
        var life = new ReplicaLife(votes: false, Clock, (news, reason) =>
        {
            if (!isGone && !Disk.Crashed)
                _cluster.World.Fail($"{Name}: {news}, though its disk was not lost: {reason}");
        });
        life.Open(byLeader: false, OpenFiles, tryPutAside: () => false);
        if (Disk.Crashed)
            throw new SimulatedCrashException();
        if (life.IsLost)
            _lost.Add(id);

        void OpenFiles()
        {
            if (isGone)
                throw new WalCorruptionException(directory, 0, "its files are gone");
            if (_forgetful.Contains(id))
                _laterActors[id] = [.. _laterActors.GetValueOrDefault(id, []), _cluster.NewId()];
            var options = new EventualReplicaOptions(
                EventualCluster.Partition,
                id,
                directory,
                _cluster.Profile.Policy,
                _planned[id],
                SmallLog,
                _cluster.Profile.GroupCommit
            )
            {
                HasForgotten = _forgetful.Contains(id),
                LaterActors = _laterActors.GetValueOrDefault(id, []),
                Idempotency = _cluster.Profile.Idempotency,
                Runs = _runs?.Storage,
                Turns = _turns,
                Memory = Memory.Guard,
            };
            var replica = _replicas[id] = EventualReplica.Open(options, Disk, Timestamps, Schedule);
            _repairs[id] = new PartitionRepair(replica, Transport, _cluster.Options, Clock);
            _opened.Add(id);
            _forgetful.Remove(id);
        }
    }

    private void Schedule(Action work) =>
        _cluster.World.Schedule(
            TimeSpan.FromMicroseconds(_random.Next(20) == 0 ? _random.Next(30_000) : _random.Next(400)),
            Process,
            work
        );

    private void Clear()
    {
        _replicas.Clear();
        _repairs.Clear();
        _lost.Clear();
        Hints = null;
    }

    private FaultyFileSystem NewDisk(FaultyFileSystem disk)
    {
        disk.Faults = _ =>
            _cluster.AreThingsBreaking && _cluster.Profile.Crashes && _random.NextDouble() < 0.002
                ? DiskFault.Crash
                : DiskFault.None;
        disk.ForeignUseOf = _ => _reader.NextUse();
        disk.ReplacesOpenFiles = !_cluster.Profile.IsWindows;
        return disk;
    }
}
