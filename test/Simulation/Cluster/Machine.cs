using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Clocks;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Disks;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Cluster;

/// <summary>What outlives the processes of a node: its disk, clocks and memory, with their faults.</summary>
internal sealed class Machine
{
    private readonly SimulatedCluster _cluster;
    private readonly Random _random;
    private int _starts;

    /// <param name="cluster">Everything around it.</param>
    /// <param name="place">Its place among the machines, from zero.</param>
    public Machine(SimulatedCluster cluster, int place)
    {
        var (world, profile) = (cluster.World, cluster.Profile);
        Settings = new(NameOf(place), profile.Regions.ElementAtOrDefault(place) ?? "local", profile)
        {
            Backups = profile.Backups?.Nodes[place],
        };
        (_cluster, _random, Memory) = (cluster, world.NewRandom(Name), new(Name));
        Runs = profile.HasRuns ? new(world, Name) : null;
        Clocks = new() { Rate = 1 + (profile.MaxDrift * ((2 * _random.NextDouble()) - 1)) };
        ForeignReader = new(world.NewRandom($"reader on {Name}"), ForeignUse.Lasting, () =>
            profile.IsWindows && cluster.AreThingsBreaking && IsUp
        );
        Disk = WithFaults(new());
    }

    public MachineSettings Settings { get; }

    public string Name => Settings.Name;

    public string Region => Settings.Region;

    public string RangesDirectory => Path.Combine(Settings.DataDirectory, "ranges");

    public ClockFaults Clocks { get; }

    public ForeignReader ForeignReader { get; }

    public FaultyFileSystem Disk { get; private set; }

    public SimulatedMemory Memory { get; }

    /// <summary>Null if it keeps everything in memory.</summary>
    public SimulatedRuns? Runs { get; }

    public bool HasSoundRuns => Runs is null or { NeedsScrub: false, Storage.DamagedReplicas: 0 };

    /// <summary>The program that runs, or the last one.</summary>
    public NodeProcess Program { get; private set; } = null!;

    public SimulatedProcess Process => Program.Process;

    public bool IsUp => Program is { Process.IsAlive: true };

    /// <summary>Bound of a disk that is slow; zero for one that is not.</summary>
    public TimeSpan SlowestDisk { get; set; }

    /// <summary>What its one processor has worked. Only a run that wants a load adds to it.</summary>
    public TimeSpan ProcessorTime { get; set; }

    public bool FailNextSync { get; set; }

    /// <summary>Whether a call on a file may have failed.</summary>
    public bool HadDiskError
    {
        get => field || ForeignReader.Collisions > 0;
        set;
    }

    /// <summary>Whether files were changed or lost after their sync.</summary>
    public bool HadDamage { get; set; }

    /// <summary>The replicas whose files are changed or lost for good.</summary>
    public HashSet<Guid> Damaged { get; } = [];

    /// <summary>What is away of its disk; null for nothing.</summary>
    public Absence? Absence { get; set; }

    /// <summary>Its disk as the last process found it; null in a run whose disks never go away.</summary>
    public FaultyFileSystem? CopyBeforeStart { get; private set; }

    /// <summary>Whether it may have found its volume without a replica, which a leader may then replace.</summary>
    public bool HadMissingDirectory { get; set; }

    /// <summary>The event ids of all that its processes have logged.</summary>
    public List<int> Logged { get; } = [];

    public static string NameOf(int place) => $"node{place + 1}";

    /// <summary>Null if the replica is not in memory.</summary>
    public ReplicaAcceptor? ReplicaOf(RangeId range) => IsUp ? Program.Replicas.FindOpen(range) : null;

    /// <summary>The leader or candidate; null for none.</summary>
    public RangeLeader? LeaderOf(RangeId range) => IsUp ? Program.Replicas.FindContender(range) : null;

    public bool Holds(RangeId range) => IsUp && Program.Storage.FindReplica(range) is not null;

    /// <summary>Starts a process, in place of one that still runs.</summary>
    public void Start()
    {
        if (IsUp)
            Kill();

        // A start in an empty directory makes a new node, as after a wipe. One on an old copy breaks an assumption.
        if (Absence is { Kind: AbsenceKind.MountPoint or AbsenceKind.OldCopy })
            Absence.Kind = AbsenceKind.NotFound;
        if (_cluster.Profile.HasAbsences)
            CopyBeforeStart = Disk.AfterPowerLoss(CrashOutcome.KeepUnsynced);
        var program = Program = new(_cluster, this, _cluster.World.NewRandom($"start {++_starts} of {Name}"));
        Trace("starts");
        Process.Died = () =>
        {
            program.Node.Dispose();
            _cluster.Members.DeclareDeadLater(program);
        };
        Memory.Start(program.Node.Replicas.Memory);
        Runs?.Drive(program.Node.Replicas.Runs, Process, Disk, RangesDirectory);
        string? refusal = null;
        Process.Run(() => refusal = program.TryStart());
        if (refusal is not null)
        {
            _cluster.Expect(_cluster.AreThingsBreaking, $"a node does not start: {refusal}");
            KillAndRestart();
        }
        else if (IsUp)
        {
            _cluster.Network.Attach(Process);
            _cluster.Members.Add(program);
        }
    }

    /// <summary>The system and its cache stay.</summary>
    public void Kill() => Stop("is killed", disk => disk.AfterProcessKill());

    public void KillAndRestart()
    {
        Kill();
        RestartLater();
    }

    /// <summary>What was not synced survives in part, or not at all.</summary>
    public void LosePower() =>
        Stop("loses power", disk =>
            disk.AfterPowerLoss(_random.Next(3) == 0 ? CrashOutcome.LoseUnsynced : CrashOutcome.Random(_random.Next()))
        );

    public void LosePowerAndRestart()
    {
        LosePower();
        RestartLater();
    }

    /// <summary>Whether the faults so far explain a report of corruption.</summary>
    public bool MayFindDamage(string report) =>
        HadDamage || (HadMissingDirectory && report.Contains("its files are missing", StringComparison.Ordinal));

    public void EndAbsence()
    {
        if (Absence is not null)
            Trace($"{Absence.Directory} is back");
        Absence = null;
    }

    public void Wipe() => Stop("loses its disk", _ => new());

    public void PutBack(FaultyFileSystem earlier) => Stop("gets an earlier disk back", _ => earlier.AfterProcessKill());

    public void RestartLater()
    {
        var (last, longest) = (Program, _random.Next(4) == 0 ? 3000 : 400);
        _cluster.World.Schedule(
            TimeSpan.FromMilliseconds(20 + (_cluster.AreThingsBreaking ? _random.Next(longest) : 0)),
            owner: null,
            () =>
            {
                if (Program == last)
                    Start();
            }
        );
    }

    /// <summary>Asks for a checkpoint of every replica in memory, as an operator can.</summary>
    public void Checkpoint() =>
        _cluster.Begin(Program, node =>
            Task.WhenAll(
                node.Node.Replicas.All.Open.Select(slot =>
                    slot.Checkpoints!.WhenDueAsync(() => Settings.CheckpointBytesPerSecond, CancellationToken.None)
                )
            )
        );

    public TimeSpan DiskTime() =>
        SlowestDisk > TimeSpan.Zero
            ? SlowestDisk * _random.NextDouble()
            : TimeSpan.FromMicroseconds(_random.Next(_random.Next(20) == 0 ? 30_000 : 400));

    public void Trace(string line) => Program.Trace(line);

    private void Stop(string how, Func<FaultyFileSystem, FaultyFileSystem> left)
    {
        Trace(how);
        Process.Die();
        Disk = WithFaults(left(Disk));
    }

    private FaultyFileSystem WithFaults(FaultyFileSystem disk)
    {
        disk.Faults = operation => IsUp ? FaultOf(operation) : DiskFault.None;
        disk.TakesSlots = () => Absence is null && disk.FreeBytes(RangesDirectory) >= EndSlot.Bytes;
        disk.ForeignUseOf = _ => ForeignReader.NextUse();
        disk.ReplacesOpenFiles = !_cluster.Profile.IsWindows;
        disk.CapacityBytes = _cluster.DiskBytes;
        return disk;
    }

    private DiskFault FaultOf(DiskOperation operation)
    {
        if (operation.Kind == DiskOperationKind.DeleteDirectory)
            _cluster.Checks.OnDeleting(Program, operation.Path);
        if (FailNextSync && operation.Kind == DiskOperationKind.SyncFile)
        {
            (FailNextSync, HadDiskError) = (false, true);
            return DiskFault.InputOutput;
        }

        return _cluster.AreThingsBreaking && _random.NextDouble() < _cluster.Profile.CrashPerFileOperation
            ? DiskFault.Crash
            : DiskFault.None;
    }
}
