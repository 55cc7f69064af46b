using System.Text;
using GrainDb.Histories;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Checks;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Disks;
using GrainDb.Simulation.Networks;
using GrainDb.Simulation.Transactions;

namespace GrainDb.Simulation.Cluster;

/// <summary>Some ranges on some nodes, and everything around them.</summary>
internal sealed class SimulatedCluster
{
    private readonly Dictionary<string, SimulatedNode> _nodes;
    private readonly Random _random;
    private int _ids;

    public SimulatedCluster(World world, Profile profile)
    {
        World = world;
        Profile = profile;
        _random = world.NewRandom("cluster");
        Network = new SimulatedNetwork(world, Messages.Describe) { Faults = profile.Network };
        if (profile.HasRegions)
            Network.Distance = (from, to) =>
                RegionLayout.RegionOf(from) is { } here && RegionLayout.RegionOf(to) is { } there && here != there
                    ? profile.RegionDelay
                    : TimeSpan.Zero;
        Areas =
        [
            .. Enumerable
                .Range(0, profile.Ranges)
                .Select(number => new KeyArea(Keys, (char)(SimulatedRange.FirstLetter + number))),
        ];
        Catalog = new Catalog(this, SimulatedRange.OfKeys(this, profile.Ranges));
        _nodes = Enumerable
            .Range(1, profile.Nodes)
            .Select(number => new SimulatedNode(this, number))
            .ToDictionary(node => node.Name);
        foreach (var node in Nodes)
            node.Start();
        foreach (var range in Ranges)
        {
            var initial = new RangeConfiguration(
                [
                    .. profile
                        .VotersOf(range)
                        .Select(place => new ReplicaDescriptor(_nodes.Keys.ElementAt(place % _nodes.Count), NewId())),
                ],
                []
            );
            foreach (var voter in initial.Voters)
                Node(voter.Node).Plan(range, voter.Id, initial);
        }

        world.AfterEvent = AfterEvent;
        foreach (var range in Ranges)
            range.Start(new Director(this, range));
    }

    public World World { get; }

    public Profile Profile { get; }

    public SimulatedNetwork Network { get; }

    public History History { get; } = new();

    /// <summary>What leaders said when they stopped, on its way until a scenario lets it arrive.</summary>
    public List<Action> HeldReleases { get; } = [];

    public TransactionRecorder Recorder { get; } = new();

    public Catalog Catalog { get; }

    /// <summary>Has ranges split; null until the run begins.</summary>
    public Splitter? Splitter { get; set; }

    /// <summary>Lets nodes join and leave; null until the run begins.</summary>
    public Rebalancer? Rebalancer { get; set; }

    /// <summary>Keeps the readers; null in a run without regions.</summary>
    public ReaderKeeper? Readers { get; set; }

    /// <summary>Ranges that hold keys now.</summary>
    public IReadOnlyList<SimulatedRange> Ranges => Catalog.Ranges;

    /// <summary>Where clients take their keys from, whatever ranges hold them.</summary>
    public IReadOnlyList<KeyArea> Areas { get; }

    /// <summary>Keys that somebody wrote or meant to write, one character a byte.</summary>
    public HashSet<string> Keys { get; } = [];

    /// <summary>Keys that can expire, which the checks of <see cref="Keys"/> do not allow for.</summary>
    public HashSet<string> ExpiringKeys { get; } = [];

    public SettledChecks Settled { get; } = new();

    /// <summary>Whether troubles are still wanted; afterwards everything is mended.</summary>
    public bool AreThingsBreaking { get; set; } = true;

    /// <summary>The size of a disk that no trouble fills now.</summary>
    public long DiskBytes => AreThingsBreaking ? Profile.DiskBytes : long.MaxValue;

    /// <summary>Set by a scenario that waits for more data. Clients then work beyond their time.</summary>
    public bool NeedsWrites { get; set; }

    /// <summary>Whether clients still begin something.</summary>
    public bool AreClientsWorking => AreThingsBreaking && (World.Elapsed < Profile.Working || NeedsWrites);

    public IReadOnlyCollection<SimulatedNode> Nodes => _nodes.Values;

    public SimulatedNode Node(string name) => _nodes[name];

    public SimulatedRange RangeOf(RangeId id) => Catalog.Known.First(range => range.Descriptor.Id == id);

    /// <summary>The range that holds a client's key now.</summary>
    public SimulatedRange RangeOf(string key) => Catalog.Map.At(Encoding.UTF8.GetBytes(key)).Range;

    /// <summary>An id that nobody ever had.</summary>
    public Guid NewId()
    {
        var number = ++_ids;
        return new Guid(number * 7919, 0, 0, [0, 0, 0, 0, 0, 0, (byte)(number >> 8), (byte)number]);
    }

    /// <summary>The machine stops: what was not synced survives in part, or not at all.</summary>
    public void PowerOff(SimulatedNode node)
    {
        Trace(node, "power loss");
        node.Crash(disk =>
            disk.AfterPowerLoss(_random.Next(3) == 0 ? CrashOutcome.LoseUnsynced : CrashOutcome.Random(_random.Next()))
        );
        RestartLater(node);
    }

    /// <summary>The process is killed; the system and its cache stay.</summary>
    public void Kill(SimulatedNode node)
    {
        Trace(node, "killed");
        node.Crash(disk => disk.AfterProcessKill());
        RestartLater(node);
    }

    public void RestartLater(SimulatedNode node)
    {
        var process = node.Process;
        World.Schedule(
            TimeSpan.FromMilliseconds(AreThingsBreaking ? 20 + _random.Next(_random.Next(4) == 0 ? 3000 : 400) : 20),
            owner: null,
            () =>
            {
                if (node.Process != process)
                    return;
                Trace(node, "starts");
                node.Start();
            }
        );
    }

    public void Trace(SimulatedNode node, string line)
    {
        if (World.Trace.IsOn)
            World.Trace.Write(World, node.Process, line);
    }

    /// <summary>
    /// Whether every copy of everything is there. Only then may a disk lose what it had synced: with two of three
    /// copies gone nothing could be promised.
    /// </summary>
    public bool IsEveryVoterSound =>
        Nodes.All(node => node.HasSoundRuns)
        && Ranges.All(range => IsBeingFilled(range) || range.Director.IsEveryVoterSound)
        && Catalog.Notes.All(note => note.Voters.Voters.All(voter => IsFilledOrWillBe(note, voter)));

    /// <summary>Whether nobody has led a range that was split off.</summary>
    private bool IsBeingFilled(SimulatedRange range) => Catalog.Notes.Any(note => note.Right == range);

    private bool IsFilledOrWillBe(SplitNote note, ReplicaDescriptor voter) =>
        Node(voter.Node) is { IsUp: true } node
        && node.Find(voter.Id) is { Replica.BrokenReason: null } replica
        && (!replica.IsRecovering || (replica.IsUnfilled && node.ReplicasOf(note.Old).Any(old => !old.IsRecovering)));

    private void After(SimulatedNode node)
    {
        foreach (var range in Catalog.Known)
            range.Checks.After(node);
    }

    private void AfterEvent(SimulatedProcess? process)
    {
        foreach (var node in Nodes)
        {
            if (node.Disk.Crashed)
                PowerOff(node);
            else if (process is not null && node.Process == process)
                After(node);
        }
    }
}
