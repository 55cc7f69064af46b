using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Checks;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Hosting;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Cluster;

/// <summary>
/// Real nodes on simulated machines, which have founded a database, and what an operator does to them.
/// </summary>
internal sealed class SimulatedCluster : IDisposable
{
    /// <summary>Every job and every request of an operator ends so soon after the last fault.</summary>
    public static readonly TimeSpan EndsWithin = TimeSpan.FromSeconds(60);

    private readonly Dictionary<string, Machine> _machines;
    private int _ids;

    public SimulatedCluster(World world, Profile profile)
    {
        (World, Profile, Random) = (world, profile, world.NewRandom("cluster"));
        (Network, Members, Checks, Data) = (new(world, Messages.Describe), new(this), new(this), new(this));
        Machines = [.. Enumerable.Range(0, profile.Nodes).Select(place => new Machine(this, place))];
        _machines = Machines.ToDictionary(machine => machine.Name);
        Names = [.. _machines.Keys];
        world.AfterEvent = AfterEvent;
        Array.ForEach(Names, Restart);
        Expect(Until(() => Catalog?.Nodes.Count == Names.Length, EndsWithin), "the nodes found no database");
    }

    public World World { get; }

    public Profile Profile { get; }

    public Random Random { get; }

    public SimulatedNetwork Network { get; }

    public MemberTable Members { get; }

    public CatalogChecks Checks { get; }

    public DataKeyspace Data { get; }

    public Machine[] Machines { get; }

    public string[] Names { get; }

    public List<(RangeId Range, string Node, ElectionReason Reason)> Campaigns { get; } = [];
    public List<(RangeId Range, string From, string To, bool FleesToFull, TimeSpan At)> Handovers { get; } = [];

    /// <summary>Gets the node that begins to write.</summary>
    public Action<string>? OnCatalogWrite { get; set; }

    /// <summary>Stands in for the sagas of each node. Only a run whose commits change sagas sets it.</summary>
    public Engine.Transactions.FormSagaWrites? FormSagaWrites { get; set; }

    public CatalogSnapshot Catalog => Checks.Newest;

    public bool HasFailed => World.Failures.Count > 0;

    public IEnumerable<NodeProcess> Running => Machines.Where(each => each.IsUp).Select(each => each.Program);

    /// <summary>What leaders said when they stopped, on its way until a scenario lets it arrive.</summary>
    public List<Action> HeldReleases { get; } = [];

    /// <summary>True from <see cref="BeginTroubles"/> to <see cref="Mend"/>.</summary>
    public bool AreThingsBreaking { get; private set; }

    public TimeSpan TroublesBegan { get; private set; }

    /// <summary>The size of a disk that no trouble fills now.</summary>
    public long DiskBytes => AreThingsBreaking ? Profile.DiskBytes : long.MaxValue;

    /// <summary>Set by a scenario that waits for more data. Clients then work beyond their time.</summary>
    public bool NeedsWrites { get; set; }

    /// <summary>Whether clients still begin something.</summary>
    public bool AreClientsWorking =>
        AreThingsBreaking && (World.Elapsed - TroublesBegan < Profile.Working || NeedsWrites);

    public NodeProcess this[string name] => _machines[name].Program;

    public Machine MachineOf(string name) => _machines[name];

    /// <summary>The replica with this id; null if it is not in memory.</summary>
    public ReplicaAcceptor? Find(RangeId range, ReplicaDescriptor replica) =>
        MachineOf(replica.Node).ReplicaOf(range) is { } open && open.Id == replica.Id ? open : null;

    /// <summary>
    /// The leader that serves, as somebody who sees everything would say; null if none or several do.
    /// </summary>
    public RangeLeader? Serving(RangeId range) =>
        Running
            .Select(node => node.Replicas.FindLeader(range))
            .Where(leader => leader is { IsStopped: false, HasLease: true })
            .ToList()
            is [var only]
            ? only
            : null;

    /// <summary>Whether a script chooses the leaders of a range now, and not the control plane.</summary>
    public bool IsScripted(RangeId range) =>
        AreThingsBreaking && range != RangeId.Meta && Profile.Leaders >= LeaderChoice.Director;

    /// <summary>An id that nobody ever had.</summary>
    public Guid NewId()
    {
        var number = Profile.FirstId + _ids++;
        return new Guid(number * 7919, 0, 0, [0, 0, 0, 0, 0, 0, (byte)(number >> 8), (byte)number]);
    }

    /// <summary>From now on the network, the clocks and the disks are as bad as the profile says.</summary>
    public void BeginTroubles()
    {
        (AreThingsBreaking, TroublesBegan, Network.Faults) = (true, World.Elapsed, Profile.Network);
        if (Profile.HasRegions)
            Network.Distance = (from, to) =>
                _machines.TryGetValue(from, out var here)
                && _machines.TryGetValue(to, out var there)
                && here.Region != there.Region
                    ? Profile.RegionDelay
                    : TimeSpan.Zero;
        foreach (var (place, machine) in Machines.Index())
        {
            machine.Clocks.WallOffset = Profile.WallOffsetOf(place, Random);
            machine.Disk.CapacityBytes = DiskBytes;
            machine.HadDiskError = DiskBytes != long.MaxValue;
        }
    }

    /// <summary>Everything works again from now on.</summary>
    public void Mend()
    {
        AreThingsBreaking = false;
        World.Trace.Write(World, null, "everything is mended");
        HealNetwork();
        foreach (var machine in Machines)
        {
            if (Profile.IsBeyondOffset)
                machine.Clocks.WallOffset = TimeSpan.Zero; // a node whose clock is off serves nobody
            (machine.FailNextSync, machine.SlowestDisk) = (false, TimeSpan.Zero);
            machine.Disk.CapacityBytes = machine.Disk.CrashAtByte = long.MaxValue;
            machine.EndAbsence();
            if (!machine.IsUp)
                machine.RestartLater();
        }
    }

    /// <summary>Sets all wall clocks forward by an hour.</summary>
    public void JumpClocks()
    {
        World.Trace.Write(World, null, "all clocks jump");
        Array.ForEach(Machines, machine => machine.Clocks.WallOffset += TimeSpan.FromHours(1));
    }

    /// <summary>The others declare the node dead later, unless it restarts before.</summary>
    public void Lose(string name, Action<string> harm)
    {
        Members.DeclareDeadLater(this[name]);
        harm(name);
    }

    public void Kill(string name) => MachineOf(name).Kill();

    public void Restart(string name) => MachineOf(name).Start();

    public T Any<T>(IEnumerable<T> items) => Random.GetItems<T>([.. items], 1)[0];

    public string? Leading(RangeId range) => Serving(range)?.Candidate.Node;

    public void Cut(string name, bool bothWays = true)
    {
        foreach (var other in Names.Where(other => other != name))
        {
            Network.Cut(other, name);
            if (bothWays)
                Network.Cut(name, other);
        }
    }

    public void HealNetwork()
    {
        Network.Heal();
        (Network.Faults, Network.Drops, Network.HoldsUp) = (LinkFaults.Good, null, null);
    }

    public void Wait(TimeSpan time) => World.RunUntil(() => false, time);

    public void WaitUpTo(double seconds) => Wait(TimeSpan.FromSeconds(seconds * Random.NextDouble()));

    /// <summary>Looks ten times a second.</summary>
    public bool Until(Func<bool> condition, TimeSpan within)
    {
        for (var end = World.Elapsed + within; !HasFailed && World.Elapsed < end && !condition(); )
            Wait(TimeSpan.FromMilliseconds(100));
        return condition();
    }

    /// <summary>Begins a client's work on a node. It may be refused, or die with the node.</summary>
    public void Begin(NodeProcess node, Func<NodeProcess, Task> work) =>
        World.Schedule(TimeSpan.Zero, node.Process, () => node.Process.Start(async () =>
            {
                try
                {
                    await work(node);
                }
                catch (Exception exception) when (NodeLog.IsExpected(exception))
                {
                    node.Trace($"refuses: {exception.Message}");
                }
            }));

    /// <summary>Repeats a request on any member until it succeeds, as an operator does.</summary>
    public void Insist(string what, Func<NodeProcess, Task> request) => Insist(what, through: null, request);

    /// <summary>The same on one node; with null on any member.</summary>
    public void Insist(string what, string? through, Func<NodeProcess, Task> request)
    {
        var isDone = false;
        for (var end = World.Elapsed + EndsWithin; !isDone && !HasFailed && World.Elapsed < end; )
        {
            var node = through is null ? Any(Running.Where(node => Members.Contains(node.Name))) : this[through];
            var isOver = false;
            Begin(node, async _ =>
            {
                try
                {
                    await request(node);
                    isDone = true;
                }
                finally
                {
                    isOver = true;
                }
            });
            Until(() => isOver || !node.Process.IsAlive, EndsWithin);
        }

        Expect(isDone, $"{what} does not succeed");
    }

    public void RefreshViews() => Insist("new views", node => Task.WhenAll(Names.Select(node.Calls.RefreshViewAsync)));

    /// <summary>All versions of a routing key, oldest first, as the leader of its range has them.</summary>
    public List<HeldVersion> VersionsOf(string keyspace, byte[] key)
    {
        var versions = new List<MvccVersion>();
        SimulatedRuns.History(Serving(Catalog.FindKeyspace(keyspace)!.Find(key).Id)!.Replica, key, versions);
        return [.. versions.OrderBy(version => version.Timestamp).Select(version => new HeldVersion(version))];
    }

    public void Change(Func<CatalogSnapshot, IEnumerable<MetaChange>> decide) =>
        Insist("a change of the catalog", node => node.Catalog.UpdateAsync(decide, CancellationToken.None));

    public void Create(KeyspaceDescriptor first, params KeyspaceDescriptor[] more)
    {
        foreach (var keyspace in more.Prepend(first))
            Insist("a new keyspace", node => node.Node.Control.Keyspaces.EnsureAsync(keyspace, CancellationToken.None));
        AwaitJobs();
    }

    /// <summary>Waits until the catalog has had no work for longer than the balancer hesitates.</summary>
    public void AwaitJobs()
    {
        var (version, since) = (Timestamp.Zero, World.Elapsed);
        var hasEnded = Until(
            () =>
            {
                if (Catalog.Version != version || Running.Any(node => node.Catalog.Current?.Version != version))
                    (version, since) = (Catalog.Version, World.Elapsed);
                return World.Elapsed - since > TimeSpan.FromSeconds(4) && FindWork() is null;
            },
            EndsWithin
        );
        Expect(hasEnded, $"a job does not end within 60 s of healing: {FindWork()}");
    }

    public void Expect(bool holds, string otherwise)
    {
        if (!holds && !HasFailed)
            World.Fail(otherwise);
    }

    /// <summary>What the jobs still have to do; null for nothing.</summary>
    public string? FindWork() =>
        Catalog.Splits.Any() ? "a split"
        : Catalog.Moves.Count > 0 ? $"the move of range {Catalog.Moves[0].Range}"
        : Catalog.Operations.Any(operation => operation.State == OperationState.Running) ? "an operation"
        : Catalog.KeyspaceRows.Any(row => row.State != KeyspaceState.Active) ? "a keyspace"
        : Catalog.Failovers.Any(failover => failover.Unlisted is not []) ? "a list of lost writes"
        : Running.Any(node => node.Node.Replicas.Store.Ranges.Any(Catalog.IsDeleted)) ? "a deletion of replicas"
        : null;

    /// <summary>The gauges of a node would keep its whole run in memory.</summary>
    public void Dispose() => Array.ForEach(Machines, machine => machine.Process.Die());

    private void AfterEvent(SimulatedProcess? process)
    {
        foreach (var machine in Machines)
        {
            if (machine.Disk.Crashed)
                machine.LosePowerAndRestart();
            else if (machine.Process == process && machine.IsUp)
                Check(machine);
        }
    }

    private void Check(Machine machine)
    {
        if (machine.Program.Catalog.Current is { } view && Checks.IsNew(machine, view))
            Data.Follow(Catalog);

        // The checks read through the node's own files, and must see the disk as it is.
        var volume = machine.Program.Volume;
        volume?.IsBypassed = true;
        foreach (var range in Data.Ranges)
            range.Checks.After(machine);
        volume?.IsBypassed = false;
    }
}
