using GrainDb.Engine.Control;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Transactions;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Adversaries;
using GrainDb.Simulation.Backups;
using GrainDb.Simulation.Eventual;
using GrainDb.Simulation.Networks;
using GrainDb.Simulation.Transactions;

namespace GrainDb.Simulation.Cluster;

/// <summary>
/// What one run is made of. Most of it is drawn from the seed: each run gets another mixture of troubles, some of them
/// none at all, so that no kind of trouble always hides behind another ("swarm testing", Groce et al., 2012).
/// </summary>
internal sealed record Profile
{
    /// <summary>Bound on how far two wall clocks are apart.</summary>
    public static readonly TimeSpan MaxClockOffset = TimeSpan.FromMilliseconds(100);

    public const int MaxLeaseKeys = 3;

    /// <summary>More than all transfers to one replica have in a run.</summary>
    private const long LargestTransferBytes = 256 << 10;

    /// <summary>More than an append of a slow transfer has, and half of its largest block.</summary>
    private const long LargestPieceBytes = 8 << 10;

    /// <summary>More than a run has of commits over several ranges.</summary>
    private const int MostCommits = 1000;

    /// <summary>Replicas that the range begins with.</summary>
    public int Voters { get; init; } = 3;

    /// <summary>Nodes, some of which have no replica at first.</summary>
    public int Nodes { get; init; } = 4;

    /// <summary>Ranges of the key space, each with replicas on the nodes.</summary>
    public int Ranges { get; init; } = 1;

    public int Clients { get; init; } = 4;

    public int Keys { get; init; } = 3;

    /// <summary>Clients that work in transactions, over all ranges.</summary>
    public int TransactionClients { get; init; }

    /// <summary>Of these they take one after the other, as chance wants it.</summary>
    public IReadOnlyList<Workload> Workloads { get; init; } = Enum.GetValues<Workload>();

    public bool HasTransactions => TransactionClients > 0;

    /// <summary>Readers of everything that changes.</summary>
    public int Feeds { get; init; }

    /// <summary>How long things break.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(8);

    /// <summary>After it clients begin nothing any more, though things may still break.</summary>
    public TimeSpan Working { get; init; } = TimeSpan.FromSeconds(8);

    /// <summary>Part of the clients' operations that are reads.</summary>
    public double ReadShare { get; init; } = 0.4;

    /// <summary>Average pause of a client between two operations.</summary>
    public TimeSpan ThinkTime { get; init; } = TimeSpan.FromMilliseconds(30);

    /// <summary>Average time between two troubles.</summary>
    public TimeSpan TroubleInterval { get; init; } = TimeSpan.FromMilliseconds(350);

    /// <summary>How likely each kind of trouble is, relative to the others.</summary>
    public IReadOnlyDictionary<Trouble, double> Troubles { get; init; } = new Dictionary<Trouble, double>();

    /// <summary>How wrong wall clocks are at first, in either direction.</summary>
    public TimeSpan WallOffset { get; init; }

    /// <summary>Whether what a leader says when it stops comes late: long after its successor began.</summary>
    public bool LateReleases { get; init; }

    /// <summary>Average time between two splits of ranges; zero for none.</summary>
    public TimeSpan SplitInterval { get; init; }

    public bool HasSplits => SplitInterval > TimeSpan.Zero;

    /// <summary>Average time between two joins, drains or changes of weight; zero for none.</summary>
    public TimeSpan MoveInterval { get; init; }

    /// <summary>
    /// How long a message takes from one region to another, beside its usual delay; zero if all nodes are in one.
    /// </summary>
    public TimeSpan RegionDelay { get; init; }

    public bool HasRegions => RegionDelay > TimeSpan.Zero;

    /// <summary>A scenario instead of chance.</summary>
    public Scenario Scenario { get; init; }

    public LinkFaults Network { get; init; } = LinkFaults.Good;

    public LeaderChoice Leaders { get; init; }

    /// <summary>The region of each node; none if all are in one.</summary>
    public IReadOnlyList<string> Regions { get; init; } = [];

    /// <summary>So many of the first nodes found the database.</summary>
    public int CatalogVoters { get; init; } = 3;

    public ControlOptions Control { get; init; } = FastControl;

    /// <summary>After so long a call to a node has failed.</summary>
    public TimeSpan CallTimeout { get; init; } = TimeSpan.FromSeconds(1.5);

    public TimeSpan BalanceAfter { get; init; } = TimeSpan.MaxValue;

    public TimeSpan UnloadIdleAfter { get; init; } = TimeSpan.MaxValue;

    public TimeSpan DeadNodeTimeout { get; init; } = TimeSpan.MaxValue;

    /// <summary>
    /// The entries of an indexer's transaction; zero in a run without indexes, whose loops then rest.
    /// </summary>
    public int IndexBatch { get; init; }

    public int MaxSortedMatches { get; init; } = NodeBounds.Default.MaxSortedMatches;

    public int MissesBeforeChange { get; init; } = NodeBounds.Default.MissesBeforeChange;

    public int BulkWrites { get; init; } = NodeBounds.Default.BulkWrites;

    /// <summary>The product's pauses are as long as a whole run.</summary>
    public NodeBounds Bounds =>
        new()
        {
            // A run has only some keys, so a single deleted one must be worth skipping.
            Capacity = Capacity with { MinDeadKeys = 1, EmptyIntervals = 3 },
            CheckpointBlockBytes = CheckpointBlockBytes,
            MaxResolutions = MaxResolutions,
            MaxLeaseKeys = MaxLeaseKeys,
            IndexSizes = new()
            {
                Transaction = IndexBatch,
                Batch = IndexBatch,
                PageBytes = 32 * IndexBatch,
                FileBytes = 24 * IndexBatch,
                ChunkBytes = 128 * IndexBatch,
            },
            BulkWrites = BulkWrites,
            MaxSortedMatches = MaxSortedMatches,
            MissesBeforeChange = MissesBeforeChange,
            PauseBetweenReopenings = TimeSpan.FromMilliseconds(100),
            PauseBetweenRebuilds = TimeSpan.FromMilliseconds(500),
        };

    /// <summary>Null in a run without eventual keyspaces, whose loops then rest.</summary>
    public EventualProfile? Eventual { get; init; }

    /// <summary>Null in a run without backups, whose loops then rest.</summary>
    public BackupSetup? Backups { get; init; }

    /// <summary>Nodes split a larger or a busy range by themselves. Without a bound that loop rests.</summary>
    public long MaxRangeBytes { get; init; } = long.MaxValue;

    /// <summary>The number of the cluster's first id. Two databases of one run must not share ids.</summary>
    public int FirstId { get; init; } = 1;

    /// <summary>Whether data directories, or parts of them, go away and come back.</summary>
    public bool HasAbsences { get; init; }

    /// <summary>Part of the file operations at which the machine stops.</summary>
    public double CrashPerFileOperation { get; init; }

    public ReplicationOptions Replication { get; init; } = Fast;

    /// <summary>Largest error of a monotonic clock's speed; two such errors fit into the drift margin.</summary>
    public double MaxDrift { get; init; } = 0.04;

    public WalOptions Wal { get; init; } =
        new()
        {
            FirstSegmentBytes = 2048,
            MaxSegmentBytes = 8192,
            MinCheckpointBytes = 16 << 10,
            ReservedFreeBytes = 0,
        };

    public GroupCommitOptions GroupCommit { get; init; } = new(MaxPendingBytes: 1 << 20, MaxPendingRecords: 64);

    /// <summary>Whether nodes move their versions to runs.</summary>
    public bool HasRuns { get; init; }

    /// <summary>Whether disks refuse to rename and delete files in use, as Windows does.</summary>
    public bool IsWindows { get; init; }

    /// <summary>Whether some changes of the catalog count as collected, so that nodes must scan it.</summary>
    public bool CollectsCatalog { get; init; } = true;

    public RangeCapacity Capacity { get; init; } = RangeCapacity.Default;

    /// <summary>Decisions that a node may have to send at a time.</summary>
    public int MaxResolutions { get; init; } = ResolutionQueue.DefaultMaxWaiting;

    /// <summary>The size of each disk while things break.</summary>
    public long DiskBytes { get; init; } = long.MaxValue;

    /// <summary>The usual size of the blocks of checkpoints and snapshots.</summary>
    public int CheckpointBlockBytes { get; init; } = 256 << 10;

    /// <summary>About the longest pause with which a leader keeps a transfer to its rate.</summary>
    public TimeSpan LongestPause => TimeSpan.FromSeconds(LargestPieceBytes / Replication.MaxSnapshotBytesPerSecond);

    /// <summary>How much longer a mended cluster may need because its transfers are slow.</summary>
    public TimeSpan TransferAllowance =>
        TimeSpan.FromSeconds(LargestTransferBytes / Replication.MaxSnapshotBytesPerSecond);

    public IdempotencyProfile Idempotency { get; init; } = IdempotencyProfile.Default;

    /// <summary>
    /// How much longer it may need to settle the commits of a run: anchors send a queue's worth in a second.
    /// </summary>
    public TimeSpan SettlingAllowance => TimeSpan.FromSeconds(MostCommits / MaxResolutions);

    /// <summary>
    /// Whether clocks may be further apart than the nodes were told: then real-time order is not promised.
    /// </summary>
    public bool IsBeyondOffset { get; init; }

    /// <summary>Whether it takes so long that ranges may have forgotten transactions in the end.</summary>
    public bool OutlivesMemory => Duration > TransactionLimits.MaxDuration;

    /// <summary>The ratios of the defaults, shortened, so that a short run sees many leaders.</summary>
    private static ReplicationOptions Fast =>
        new()
        {
            LeaseDuration = TimeSpan.FromMilliseconds(400),
            HeartbeatInterval = TimeSpan.FromMilliseconds(80),
            DriftMargin = TimeSpan.FromMilliseconds(40),
            ClosedLag = TimeSpan.FromMilliseconds(60),
            CampaignTimeout = TimeSpan.FromSeconds(3),
            ConfirmTimeout = TimeSpan.FromMilliseconds(500),
            DrainTimeout = TimeSpan.FromMilliseconds(500),
            RetryPause = TimeSpan.FromMilliseconds(40),
            FillTimeout = TimeSpan.FromSeconds(1),
            MaxAppendBytes = 4096,
            MaxWindowBytes = 16 << 10,
            MaxUnappliedBytes = 8 << 10,
        };

    /// <summary>Shortened likewise.</summary>
    private static ControlOptions FastControl =>
        new()
        {
            SettlingTime = TimeSpan.FromMilliseconds(800),
            TickInterval = TimeSpan.FromMilliseconds(100),
            ActionPause = TimeSpan.FromMilliseconds(300),
            LeaseMargin = TimeSpan.FromMilliseconds(40),
            CampaignStagger = TimeSpan.FromMilliseconds(200),
            ColdCampaignStagger = TimeSpan.FromMilliseconds(800),
            TransferGrace = TimeSpan.FromMilliseconds(200),
            TransferPauses = new(TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(8)),
            LeaderWait = TimeSpan.FromMilliseconds(200),
            CallSilence = TimeSpan.FromMilliseconds(200),
        };

    /// <summary>Nodes with the product's times, which all vote for the catalog.</summary>
    public static Profile WithUsualTimes(int nodes) =>
        new()
        {
            Nodes = nodes,
            CatalogVoters = nodes,
            Replication = ReplicationOptions.Default,
            MaxDrift = 0.02,
            Control = ControlOptions.Default,
            CallTimeout = TimeSpan.FromSeconds(10),
            BalanceAfter = TimeSpan.FromSeconds(2),
            UnloadIdleAfter = TimeSpan.FromSeconds(15),
            WallOffset = MaxClockOffset / 2,
            Working = TimeSpan.MaxValue,
        };

    /// <summary>Whether empty ranges go. Nodes then collect garbage several times a second.</summary>
    public bool MergesRanges { get; init; }

    /// <summary>Whether the balancer asks for the nodes' load, and moves leaders that commit together.</summary>
    public bool ColocatesLeaders { get; init; }

    /// <summary>Whether nodes drop claims, and choose anchors at random. No promise may depend on either.</summary>
    public bool SpoilsHints { get; init; } = true;

    /// <summary>The product's times on true clocks. Ranges stay loaded, and where they were placed.</summary>
    public static Profile WithFixedRanges(int nodes) =>
        WithUsualTimes(nodes) with
        {
            CatalogVoters = 3,
            BalanceAfter = TimeSpan.MaxValue,
            SpoilsHints = false,
            UnloadIdleAfter = TimeSpan.MaxValue,
            WallOffset = TimeSpan.Zero,
            MaxDrift = 0,
        };

    /// <summary>Draws a run's mixture.</summary>
    /// <param name="random">The seed's.</param>
    /// <param name="options">What is wanted of it.</param>
    public static Profile Draw(Random random, RunOptions options)
    {
        if (options.Regions)
            return InRegions(
                Draw(random, options with { Regions = false, Scenario = Scenario.None, Moves = false }),
                random
            );
        switch (options.Scenario ?? AnyScenario(random, options))
        {
            case Scenario.None:
                break;
            case Scenario.LateDecision:
                return LateDecisions(random);
            case Scenario.ClocksApart:
                return ClocksApart(random);
            case Scenario.GivenUp:
                return GivenUp(random);
            case Scenario.LongCatchUp:
                return LongCatchUp(random);
            case Scenario.ManySplits:
                return ManySplits(random, options);
            case Scenario.LostData:
                return LostData(random);
            case Scenario.FrozenMachine:
                return FrozenMachine(random, options);
            case var chosen:
                return Scripted(chosen, random);
        }

        var focus = random.Next(Focuses.Length + 1);
        var troubles =
            focus < Focuses.Length ? Among(Focuses[focus], random) : Among(Enum.GetValues<Trouble>(), random);
        var voters = random.Next(5) == 0 ? 5 : 3;
        var profile = new Profile
        {
            Voters = voters,
            Nodes = voters + random.Next(2),
            Clients = 2 + random.Next(4),
            Keys = 1 + random.Next(4),
            ThinkTime = TimeSpan.FromMilliseconds(random.Next(3) == 0 ? 3 : 20),
            ReadShare = random.Next(3) switch
            {
                0 => 0.8,
                1 => 0.1,
                _ => 0.4,
            },
            TroubleInterval = TimeSpan.FromMilliseconds(100 + random.Next(700)),
            Troubles = troubles,
            WallOffset = random.Next(2) == 0 ? MaxClockOffset / 2 : TimeSpan.Zero,
            LateReleases = random.Next(4) == 0,
            CrashPerFileOperation = random.Next(3) == 0 ? 0.002 : 0,
            Network = new LinkFaults
            {
                Delay = TimeSpan.FromMicroseconds(random.Next(3) == 0 ? 20_000 : 500),
                LateShare = random.Next(2) == 0 ? 0.3 * random.NextDouble() * random.NextDouble() : 0,
                LossShare = random.Next(2) == 0 ? 0.1 * random.NextDouble() : 0,
                RepeatShare = random.Next(2) == 0 ? 0.2 * random.NextDouble() : 0,
            },
            Replication = Fast with { MaxAppendBytes = random.Next(3) == 0 ? 100 : 4096 },
            Ranges = random.Next(4) == 0 ? 2 + random.Next(2) : 1,
            Feeds = random.Next(4) == 0 ? 1 : 0,
        };
        if (options.WantsTransactions(random))
            profile = WithTransactions(profile, random);
        if (options.WantsSplits(random))
            profile = WithSplits(profile, random);
        return options.WantsMoves(random)
            ? profile with
            {
                Nodes = Math.Max(profile.Nodes, voters + 1 + random.Next(2)),
                BalanceAfter = TimeSpan.Zero,
                MoveInterval = TimeSpan.FromMilliseconds(300 + random.Next(1500)),
            }
            : profile;
    }

    /// <summary>
    /// In a quarter of the runs that follow no scenario: the same with snapshots that take longer than leases and
    /// campaigns, and with the checkpoints that make them necessary.
    /// </summary>
    /// <param name="random">Its own, so that the rest of the mixture does not depend on this choice.</param>
    public Profile WithAnyTransfers(Random random) =>
        Scenario == Scenario.None && random.Next(4) == 0
            ? WithSlowTransfers(512 << random.Next(5), random).WithCheckpoints()
            : this;

    /// <summary>The same, and about every other trouble is a checkpoint.</summary>
    public Profile WithCheckpoints() =>
        this with
        {
            Troubles = new Dictionary<Trouble, double>(Troubles)
            {
                [Trouble.Checkpoint] = Math.Max(Troubles.Values.Sum(), 1),
            },
        };

    /// <summary>A block takes up to five leases, and the leader keeps little for a follower that is away.</summary>
    private Profile WithSlowTransfers(int bytesPerSecond, Random random) =>
        this with
        {
            CheckpointBlockBytes = (2 * bytesPerSecond) >> random.Next(5),
            Replication = Replication with
            {
                MaxSnapshotBytesPerSecond = bytesPerSecond,
                GiveUpAfter = Replication.LeaseDuration * 3,
                RetainFor = Replication.LeaseDuration,
                MaxWindowBytes = 512,
            },
        };

    private static Profile ManySplits(Random random, RunOptions options)
    {
        var profile = new Profile
        {
            Scenario = Scenario.ManySplits,
            Leaders = LeaderChoice.Both,
            Nodes = 5,
            Keys = 6,
            Feeds = 1,
            Duration = TimeSpan.FromSeconds(4),
            SplitInterval = TimeSpan.FromMilliseconds(200),
            Troubles = new Dictionary<Trouble, double> { [Trouble.ChangeVoters] = 1 },
            Network = new() { Delay = TimeSpan.FromMilliseconds(2) },
        };
        return options.WantsTransactions(random) ? WithTransactions(profile, random) : profile;
    }

    private static Profile LostData(Random random) =>
        new()
        {
            Scenario = Scenario.LostData,
            Leaders = LeaderChoice.Both,
            Nodes = 3,
            TroubleInterval = TimeSpan.FromMilliseconds(200),
            Replication = Fast with { MaxAppendBytes = 100 },
            Troubles = new Dictionary<Trouble, double>(Among(DiskTroubles.All, random))
            {
                [Trouble.BitFlip] = 2,
                [Trouble.CutOffLeader] = 0.3,
            },
        };

    private static Profile FrozenMachine(Random random, RunOptions options)
    {
        var profile = Scripted(Scenario.FrozenMachine, random) with
        {
            Replication = Fast with { ClocksMayFreeze = true },
        };
        return options.Transactions ?? random.Next(2) == 0
            ? WithTransactions(profile, random) with
            {
                IsBeyondOffset = false,
                WallOffset = profile.WallOffset,
                Clients = 2,
            }
            : profile;
    }

    /// <summary>Three voters on a good network, and time for the slowest snapshot.</summary>
    private static Profile LongCatchUp(Random random) =>
        new Profile
        {
            Scenario = Scenario.LongCatchUp,
            Leaders = LeaderChoice.Director,
            Nodes = 3,
            Duration = TimeSpan.FromSeconds(45),
            Working = TimeSpan.FromSeconds(12),
            ThinkTime = TimeSpan.FromMilliseconds(15),
        }.WithSlowTransfers(256 << random.Next(2), random);

    /// <summary>
    /// The same with ranges that are split, and more keys, so that there is something to divide. Where there are more
    /// nodes, all voters of a range may leave the nodes of those that were to fill a new one.
    /// </summary>
    private static Profile WithSplits(Profile profile, Random random) =>
        profile with
        {
            Nodes = random.Next(3) == 0 ? profile.Voters * 2 : profile.Nodes,
            Keys = profile.Keys + 2,
            SplitInterval = TimeSpan.FromMilliseconds(200 + random.Next(1500)),
        };

    /// <summary>
    /// The same on three regions of three nodes. In some runs each range begins with one voter: then no disk loses what
    /// it has synced.
    /// </summary>
    private static Profile InRegions(Profile profile, Random random)
    {
        var isSingle = random.Next(5) == 0 && !profile.HasSplits;
        return profile with
        {
            Nodes = RegionLayout.Regions * RegionLayout.NodesPerRegion,
            Voters = isSingle ? 1 : 3,
            Ranges = 2 + random.Next(2),
            Regions = RegionLayout.OfNodes,
            RegionDelay = TimeSpan.FromMilliseconds(5 + random.Next(36)),
            Troubles = profile
                .Troubles.Where(trouble =>
                    !isSingle
                    || trouble.Key
                        is not (Trouble.BitFlip or Trouble.LoseHardStates or Trouble.Wipe or Trouble.LoseFiles)
                )
                .ToDictionary(),
        };
    }

    /// <summary>None in most runs. Late decisions take long, so they are rare.</summary>
    private static Scenario AnyScenario(Random random, RunOptions options)
    {
        if (random.Next(6) == 0)
            return random.Next(2) == 0 || options.Transactions == true ? Scenario.ManySplits : Scenario.LostData;
        if (random.Next(6) != 0)
            return Scenario.None;
        if (!options.WantsTransactions(random))
            return (Scenario)random.Next(1, 1 + (int)Scenario.OldVoters);
        return random.Next(4) == 0 ? Scenario.LateDecision : Scenario.ClocksApart;
    }

    /// <summary>The same with clients that work in transactions, and fewer of the others.</summary>
    private static Profile WithTransactions(Profile profile, Random random)
    {
        var isBeyondOffset = random.Next(10) == 0;
        return profile with
        {
            Ranges = random.Next(5) == 0 ? 1 : 2 + random.Next(2),
            Clients = random.Next(3),
            TransactionClients = 2 + random.Next(4),
            Feeds = random.Next(2),
            Workloads =
                random.Next(2) == 0
                    ? Enum.GetValues<Workload>()
                    : [(Workload)random.Next(Enum.GetValues<Workload>().Length)],
            IsBeyondOffset = isBeyondOffset,
            WallOffset = isBeyondOffset ? MaxClockOffset * 3 : profile.WallOffset,
        };
    }

    /// <summary>
    /// Two data ranges on three nodes each, of which those of one share none with the other; so nothing but a
    /// transaction's own requests brings the clock of one to the other.
    /// </summary>
    private static Profile ClocksApart(Random random)
    {
        var profile = new Profile
        {
            Scenario = Scenario.ClocksApart,
            Nodes = 6,
            Keys = 1 + random.Next(2),
            ThinkTime = TimeSpan.FromMilliseconds(random.Next(2) == 0 ? 3 : 15),
            Network = new LinkFaults { Delay = TimeSpan.FromMicroseconds(random.Next(2) == 0 ? 10_000 : 500) },
            Troubles = Among([Trouble.Transfer, Trouble.Pause], random),
        };
        return WithTransactions(profile, random) with
        {
            Ranges = 2,
            Clients = 2 + random.Next(2),
            TransactionClients = 1 + random.Next(3),
            Workloads = random.Next(3) == 0 ? Enum.GetValues<Workload>() : [Workload.Registers],
            IsBeyondOffset = false,
            WallOffset = MaxClockOffset / 2,
        };
    }

    /// <summary>One range, which is split when the clients say so, and a fourth node that coordinates.</summary>
    private static Profile GivenUp(Random random) =>
        new()
        {
            Scenario = Scenario.GivenUp,
            Clients = 1,
            TransactionClients = 1,
            Duration = TimeSpan.FromSeconds(20),
            Working = TimeSpan.FromSeconds(12),
            Replication = Fast,
        };

    /// <summary>The places of a range's first voters among the nodes.</summary>
    public IEnumerable<int> VotersOf(int range) =>
        HasRegions
            ? RegionLayout.VotersOf(range, this)
            : Enumerable.Range(Scenario == Scenario.ClocksApart ? range * Voters : range, Voters);

    /// <summary>How wrong a node's wall clock is at first.</summary>
    /// <param name="node">Its place among the nodes.</param>
    /// <param name="random">The node's.</param>
    public TimeSpan WallOffsetOf(int node, Random random) =>
        WallOffset * (Scenario == Scenario.ClocksApart ? (node < Voters ? 1 : -1) : (2 * random.NextDouble()) - 1);

    /// <summary>
    /// Long enough for a decision to be aborted by others; or, in a third, to be forgotten: deadline and retry window.
    /// </summary>
    private static Profile LateDecisions(Random random) =>
        WithTransactions(
            new Profile
            {
                Scenario = Scenario.LateDecision,
                Nodes = 3,
                Keys = 2,
                Replication = Fast,
            },
            random
        ) with
        {
            Duration =
                random.Next(3) > 0
                    ? TimeSpan.FromSeconds(25)
                    : TransactionLimits.MaxDuration
                        + TransactionLimits.PrepareTimeout
                        + TransactionLimits.RetryWindow
                        + TimeSpan.FromSeconds(20),
            IsBeyondOffset = false,
            WallOffset = TimeSpan.Zero,
            Ranges = 2,
        };

    /// <summary>Three voters on a good network: everything that goes wrong is in the scenario.</summary>
    private static Profile Scripted(Scenario scenario, Random random) =>
        new()
        {
            Scenario = scenario,
            Leaders = LeaderChoice.Director,
            Nodes = scenario is Scenario.OldVoters or Scenario.HalfChange ? 4 : 3,
            Clients = 4,
            Keys = 1 + random.Next(2),
            ReadShare = scenario == Scenario.Transfers ? 0.9 : 0.5,
            ThinkTime = TimeSpan.FromMilliseconds(random.Next(2) == 0 ? 3 : 15),
            WallOffset = random.Next(2) == 0 ? MaxClockOffset / 2 : TimeSpan.Zero,
            Replication = Fast with { MaxAppendBytes = scenario == Scenario.SourceMovesOn ? 4096 : 100 },
        };

    /// <summary>Kinds of trouble that are worth having together, beside the mixture of all.</summary>
    private static readonly Trouble[][] Focuses =
    [
        [Trouble.CutOffLeader, Trouble.Transfer, Trouble.ClockJump, Trouble.SecondLeader],
        [Trouble.CutOffLeader, Trouble.Kill, Trouble.PowerLoss, Trouble.SecondLeader],
        [Trouble.CutOffChange, Trouble.ChangeVoters, Trouble.Kill, Trouble.CutOffLeader],
    ];

    private static Dictionary<Trouble, double> Among(Trouble[] kinds, Random random)
    {
        var troubles = new Dictionary<Trouble, double>();
        foreach (var trouble in kinds)
        {
            if (random.Next(2) == 0)
                troubles[trouble] = random.NextDouble();
        }

        return troubles;
    }
}
