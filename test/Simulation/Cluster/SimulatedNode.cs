using GrainDb.Engine.Life;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Clocks;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Disks;
using GrainDb.Simulation.Transactions;

namespace GrainDb.Simulation.Cluster;

/// <summary>
/// One machine: its disk, its clocks and, while it runs, the process with its replicas and leaders.
/// </summary>
internal sealed class SimulatedNode
{
    /// <summary>Longest value.</summary>
    public const int MaxValueBytes = 4096;

    /// <summary>A replica that has applied nothing has not counted this yet.</summary>
    private static readonly long EmptyStoreBytes = new MvccStore().AllocatedBytes;

    private readonly SimulatedCluster _cluster;
    private readonly Random _random;
    private readonly List<SimulatedReplica> _replicas = [];
    private readonly List<RangeLeader> _leaders = [];

    /// <param name="cluster">Everything around it.</param>
    /// <param name="number">Its number, from one.</param>
    public SimulatedNode(SimulatedCluster cluster, int number)
    {
        _cluster = cluster;
        Name = $"node{number}";
        Memory = new SimulatedMemory(Name);
        Runs = cluster.Profile.HasRuns ? new(cluster.World, Name) : null;
        _random = cluster.World.NewRandom(Name);
        Clocks = new ClockFaults
        {
            Rate = 1 + (Profile.MaxDrift * ((2 * _random.NextDouble()) - 1)),
            WallOffset = cluster.Profile.WallOffsetOf(number - 1, _random),
        };
        ForeignReader = new(cluster.World.NewRandom($"reader on {Name}"), ForeignUse.Lasting, () =>
            cluster.Profile.IsWindows && cluster.AreThingsBreaking
        );
        Disk = NewDisk(new FaultyFileSystem());
        Map = cluster.Catalog.Map;
    }

    public string Name { get; }

    /// <summary>The ranges as this node knows them.</summary>
    public RangeMap Map { get; private set; }

    public ClockFaults Clocks { get; }

    public ForeignReader ForeignReader { get; }

    public FaultyFileSystem Disk { get; private set; }

    public SimulatedMemory Memory { get; }

    /// <summary>Null if it keeps everything in memory.</summary>
    public SimulatedRuns? Runs { get; }

    public bool HasSoundRuns => Runs is null or { NeedsScrub: false, Storage.DamagedReplicas: 0 };

    /// <summary>The running process, or the last one.</summary>
    public SimulatedProcess? Process { get; private set; }

    public bool IsUp => Process is { IsAlive: true };

    /// <summary>Bound of a disk that is slow; zero for one that is not.</summary>
    public TimeSpan SlowestDisk { get; set; }

    /// <summary>The next sync fails.</summary>
    public bool FailNextSync { get; set; }

    /// <summary>What it does about transactions while it runs; null where there are none.</summary>
    public NodeTransactions? Transactions { get; private set; }

    public NodeClock Clock { get; private set; } = null!;

    public HybridLogicalClock Timestamps { get; private set; } = null!;

    /// <summary>Open replicas of a range.</summary>
    public IEnumerable<ReplicaAcceptor> ReplicasOf(SimulatedRange range) =>
        _replicas
            .Where(replica => replica.Range == range)
            .Select(replica => replica.Acceptor)
            .OfType<ReplicaAcceptor>();

    /// <summary>Leaders of a range that are not over, starting ones included, oldest first.</summary>
    public IReadOnlyList<RangeLeader> LeadersOf(SimulatedRange range) =>
        _leaders.FindAll(leader => leader.Range == range.Descriptor.Id);

    /// <summary>The replica that may lead a range here.</summary>
    public ReplicaAcceptor? NewestOf(SimulatedRange range) => FindNewest(range)?.Acceptor;

    /// <summary>The replica is to exist from now on.</summary>
    public void Plan(SimulatedRange range, Guid id, RangeConfiguration initial, bool isUnfilled = false)
    {
        var replica = new SimulatedReplica(_cluster, this, range, id, initial, isUnfilled);
        _replicas.Add(replica);
        if (IsUp)
            Process!.Run(replica.Start);
    }

    /// <summary>The replica was removed from its range: it is deleted, and unknown from now on.</summary>
    public void Remove(Guid id)
    {
        if (_replicas.Find(replica => replica.Id == id) is not { } removed)
            return;
        _replicas.Remove(removed);
        Trace($"{removed} is removed");
        if (IsUp)
            Process!.Run(removed.Remove);
    }

    /// <summary>Takes a newer view of the ranges.</summary>
    public void Hear(RangeMap map) => Map = map.Version > Map.Version ? map : Map;

    /// <summary>
    /// Tells the catalog that a range is split, if the message gets there. Whoever stands for the range later tells it
    /// again.
    /// </summary>
    public void TellSplit(SimulatedRange range, RangeReplica replica)
    {
        if (replica.Bound is { } bound && bound.Generation > range.Descriptor.Generation && _random.Next(3) != 0)
            _cluster.World.Schedule(
                TimeSpan.FromMilliseconds(_random.Next(_random.Next(4) == 0 ? 500 : 5)),
                Process,
                () => _cluster.Catalog.OnSplit(range, bound)
            );
    }

    /// <summary>Replicas that wait for the state of a range that was split off.</summary>
    public IEnumerable<SimulatedReplica> UnfilledOf(RangeId range) =>
        _replicas.Where(replica => replica.Range.Descriptor.Id == range && replica.Acceptor is { IsUnfilled: true });

    public bool Holds(Guid id) => _replicas.Exists(replica => replica.Id == id);

    public ReplicaAcceptor? Find(Guid id) => _replicas.Find(replica => replica.Id == id)?.Acceptor;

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
        Timestamps = new HybridLogicalClock(Clock, Profile.MaxClockOffset);
        _cluster.Network.Attach(process);
        Runs?.Start(process, Memory.Guard, Disk);
        process.Run(() => _replicas.ForEach(replica => replica.Start()));
        if (_cluster.Profile.HasTransactions)
            process.Run(() => Transactions = new NodeTransactions(_cluster, this, process, Clock, Timestamps));
    }

    /// <summary>The process ends at once.</summary>
    /// <param name="disk">What the next one finds.</param>
    public void Crash(Func<FaultyFileSystem, FaultyFileSystem> disk)
    {
        Process?.Die();
        Disk = NewDisk(disk(Disk));
    }

    /// <summary>Everything on the disk is gone.</summary>
    public void Wipe() => Crash(_ => new FaultyFileSystem());

    /// <summary>
    /// Carries a call out at a replica, which is opened for it. One that is lost is unknown; one that cannot be used
    /// now gives no answer.
    /// </summary>
    public async ValueTask<TAnswer> Serve<TAnswer>(
        Guid id,
        bool byLeader,
        Func<ReplicaAcceptor, TAnswer> call,
        Func<TAnswer> unknown
    )
    {
        if (_replicas.Find(replica => replica.Id == id) is not { } replica)
            return unknown();
        replica.Use(byLeader);
        if (replica.Life.IsLost)
            return unknown();
        if (replica.Life.State != LifeState.Open)
            return await Never<TAnswer>();
        try
        {
            return call(replica.Acceptor!);
        }
        catch (Exception exception) when (exception is WalBrokenException or IOException)
        {
            if (exception is WalBrokenException)
                replica.Life.Break(exception.Message);
            return await Never<TAnswer>();
        }
    }

    /// <summary>A follower answers, and applies later.</summary>
    public AppendAnswer Append(ReplicaAcceptor replica, AppendRequest request)
    {
        var answer = replica.Append(request);
        if (replica.Applier.HasUnapplied)
            _cluster.World.Schedule(DiskTime(), Process, () => Guarded(replica.ApplyCommitted));
        return answer;
    }

    /// <summary>
    /// Another activation of the range's grain: it stands for leadership and leads until something ends it.
    /// </summary>
    public async Task LeadAsync(SimulatedRange range)
    {
        if (FindNewest(range) is not { } newest)
            return;
        newest.Use(byLeader: false);
        if (
            newest is not { Life.State: LifeState.Open, Acceptor: { } replica }
            || Map.Find(range.Descriptor.Id)?.Descriptor is not { } descriptor
        )
            return;
        var process = Process!;
        var leader = new RangeLeader(
            replica,
            new NodeTransport(_cluster, process, _random),
            new RangeLeaderOptions(
                descriptor,
                range.Partitioning,
                Name,
                "local",
                MaxValueBytes,
                _cluster.NewId(),
                work => _cluster.World.Schedule(DiskTime(), process, work),
                Clock,
                (ITransactionRecovery?)Transactions ?? NoTransactionRecovery.Instance
            )
            {
                Idempotency = _cluster.Profile.Idempotency.Bounds,
            }
        );
        _leaders.Add(leader);
        await using var ticks = Clock.CreateTimer(_ => Tick(leader), null, TickInterval, TickInterval);
        Trace($"stands as {leader.Candidate.Nonce.ToString("N")[^4..]}");
        try
        {
            var failure = await leader.StartAsync();
            Trace(
                failure is null
                    ? $"leads range {leader.Range} in epoch {leader.Epoch}"
                    : $"does not lead: {failure.Detail}"
            );
            if (failure is null)
                OnLeading(range, leader);
            else if (failure.Code == ErrorCode.RangeMoved)
                OnOutdated(range, replica.Replica);
            else if (failure.Code == ErrorCode.Corruption && replica.Replica.BrokenReason is null)
                _cluster.World.Fail($"{Name} cannot lead, though its files are sound: {failure.Detail}");

            await leader.Ended;
        }
        catch (ObjectDisposedException)
        {
            // Its replica was closed under it.
        }

        if (replica.Replica.BrokenReason is { } reason && newest.Acceptor == replica)
            newest.Life.Break(reason);
        Trace($"led epoch {leader.Epoch} as {leader.Candidate.Nonce.ToString("N")[^4..]} no more");
        _leaders.Remove(leader);
    }

    private void Tick(RangeLeader leader)
    {
        leader.Tick();
        if (leader.IsStopped || !(leader.ShouldGiveUp || leader.Replica.HasDamagedRun))
            return;
        Trace($"gives range {leader.Range} up");
        Process!.Start(() => leader.DisposeAsync().AsTask());
    }

    private void OnLeading(SimulatedRange range, RangeLeader leader)
    {
        range.Checks.OnLeading(leader);
        if (_cluster.Catalog.Notes.Count > 0)
            _cluster.World.Schedule(TimeSpan.FromMilliseconds(_random.Next(100)), owner: null, () =>
                _cluster.Catalog.OnLed(range)
            );
    }

    /// <summary>Somebody else leads, or the range is split and this node, or nobody, knows it yet.</summary>
    private void OnOutdated(SimulatedRange range, RangeReplica replica)
    {
        TellSplit(range, replica);
        if (_cluster.Catalog.Map != Map && _random.Next(2) == 0)
            Hear(_cluster.Catalog.Map);
    }

    /// <summary>Asks every leader of a range here to stop.</summary>
    public async Task StopLeadingAsync(SimulatedRange range)
    {
        foreach (var leader in LeadersOf(range))
            await leader.DisposeAsync();
    }

    /// <summary>Somebody needs the replicas of a range, and is no leader.</summary>
    public void Use(SimulatedRange range)
    {
        foreach (var replica in _replicas.Where(replica => replica.Range == range))
            replica.Use(byLeader: false);
    }

    /// <summary>Writes a checkpoint of every replica.</summary>
    public void Checkpoint()
    {
        foreach (var replica in _replicas)
        {
            try
            {
                replica.Acceptor?.Replica.Checkpoint(CancellationToken.None);
            }
            catch (Exception exception) when (exception is IOException or WalBrokenException)
            {
                Trace($"no checkpoint: {exception.Message}");
            }
        }
    }

    /// <summary>At rest, the guard must count what the open replicas hold, and nothing else.</summary>
    public void CheckMemory()
    {
        var open = _replicas.Select(replica => replica.Acceptor?.Replica).OfType<RangeReplica>().ToList();
        var counted = open.Sum(replica => ((ILoggedReplica)replica).AllocatedBytes);
        var versions = open.Sum(replica => replica.GetFigures().AllocatedBytes);
        var atGuard = Memory.Guard.BytesOf(MemoryPart.Ranges);
        if (atGuard != counted || counted < versions - (open.Count * EmptyStoreBytes))
            _cluster.World.Fail(
                $"memory: {Name} counts {atGuard} bytes, its replicas {counted}, and their versions take {versions}"
            );
    }

    /// <summary>Saves what every replica knows to be committed.</summary>
    public void SaveHints() => _replicas.ForEach(replica => replica.SaveHint());

    private TimeSpan TickInterval => _cluster.Profile.Replication.HeartbeatInterval / 4;

    public void Trace(string line)
    {
        if (_cluster.World.Trace.IsOn)
            _cluster.World.Trace.Write(_cluster.World, Process, line);
    }

    private TimeSpan DiskTime() =>
        SlowestDisk > TimeSpan.Zero
            ? SlowestDisk * _random.NextDouble()
            : TimeSpan.FromMicroseconds(_random.Next(20) == 0 ? _random.Next(30_000) : _random.Next(400));

    /// <summary>Work that nobody waits for, at a replica that may have been closed or broken since.</summary>
    public static void Guarded(Action work)
    {
        try
        {
            work();
        }
        catch (Exception exception)
            when (exception is ObjectDisposedException or IOException or WalBrokenException
                || exception is WalCorruptionException damage && damage.File.EndsWith(".run", StringComparison.Ordinal)
            )
        {
            // The next call finds out.
        }
    }

    /// <summary>The call fails on the way back; the caller's patience decides.</summary>
    private static Task<TAnswer> Never<TAnswer>() => new TaskCompletionSource<TAnswer>().Task;

    private void Clear()
    {
        _replicas.ForEach(replica => replica.Forget());
        _leaders.Clear();
        Transactions = null;
    }

    /// <summary>
    /// A voter comes before a newcomer that was given up. A real node has only one replica of a range.
    /// </summary>
    private SimulatedReplica? FindNewest(SimulatedRange range)
    {
        var usable = _replicas.FindAll(replica => replica.Range == range && replica.Life is not { IsLost: true });
        return usable.FindLast(replica => replica.Acceptor?.Configuration.Contains(replica.Id) != false)
            ?? usable.LastOrDefault();
    }

    private FaultyFileSystem NewDisk(FaultyFileSystem disk)
    {
        disk.Faults = FaultOf;
        disk.ForeignUseOf = _ => ForeignReader.NextUse();
        disk.ReplacesOpenFiles = !_cluster.Profile.IsWindows;
        disk.CapacityBytes = _cluster.DiskBytes;
        return disk;
    }

    private DiskFault FaultOf(DiskOperation operation)
    {
        if (FailNextSync && operation.Kind == DiskOperationKind.SyncFile)
        {
            FailNextSync = false;
            return DiskFault.InputOutput;
        }

        return _cluster.AreThingsBreaking && _random.NextDouble() < _cluster.Profile.CrashPerFileOperation
            ? DiskFault.Crash
            : DiskFault.None;
    }
}
