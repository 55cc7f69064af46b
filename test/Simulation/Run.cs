using System.Text;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Histories;
using GrainDb.Histories.Linearizability;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Adversaries;
using GrainDb.Simulation.Changes;
using GrainDb.Simulation.Checks;
using GrainDb.Simulation.Clients;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Transactions;

namespace GrainDb.Simulation;

/// <summary>What one seed gave.</summary>
/// <param name="Seed">The seed.</param>
/// <param name="Violations">Broken promises; none is what is hoped for.</param>
/// <param name="Operations">Operations of the clients.</param>
/// <param name="Succeeded">Those that succeeded.</param>
/// <param name="Transactions">Transactions that were ended.</param>
/// <param name="Committed">Those that committed.</param>
/// <param name="Epochs">Leaders that there were.</param>
/// <param name="Splits">Ranges that were split.</param>
/// <param name="Moves">Changes of voters.</param>
/// <param name="Events">Steps of the simulation.</param>
internal sealed record RunResult(
    int Seed,
    IReadOnlyList<string> Violations,
    int Operations,
    int Succeeded,
    int Transactions,
    int Committed,
    int Epochs,
    int Splits,
    int Moves,
    long Events
)
{
    /// <summary>Reads with a bound on staleness that readers served.</summary>
    public int ReadsAtReaders { get; init; }

    /// <summary>Readers that became voters.</summary>
    public int Promotions { get; init; }

    /// <summary>Expiries that feeds gave.</summary>
    public int Expiries { get; init; }

    /// <summary>Attempts of plain writes that were refused for lack of memory.</summary>
    public int RefusedForMemory { get; init; }

    /// <summary>Renames and deletes that found their file in use.</summary>
    public int FilesInUse { get; init; }

    public RunWork RunWork { get; init; }
}

/// <summary>
/// One run: clients work while things break; then everything is mended, and the cluster has to come to rest with one
/// leader and equal replicas; then the history is judged.
/// </summary>
internal static class Run
{
    /// <summary>
    /// How long a mended cluster may take until every transaction is decided, and carried out in every replica.
    /// </summary>
    private static readonly TimeSpan IntentsWithin = TimeSpan.FromSeconds(15);

    /// <summary>How long a mended cluster may take until it serves and all replicas are equal.</summary>
    private static readonly TimeSpan RestWithin = TimeSpan.FromSeconds(60);

    /// <summary>How long the control plane may take until a range serves.</summary>
    private static readonly TimeSpan ServesWithin = TimeSpan.FromSeconds(5);

    public static RunResult One(int seed, RunOptions options, Trace trace)
    {
        var world = new World(seed, trace);
        var profile = Profile
            .Draw(world.NewRandom("profile"), options)
            .WithAnyTransfers(world.NewRandom("transfers"))
            .WithAnyBounds(world.NewRandom("bounds"), options);
        profile = profile with
        {
            Leaders =
                profile.Scenario == Scenario.None && (options.Interference ?? world.NewRandom("leaders").Next(2) == 0)
                    ? LeaderChoice.Both
                    : profile.Leaders,
            Idempotency = IdempotencyProfile.Draw(world.NewRandom("idempotency")),
            HasRuns = options.OnDisk ?? (profile.Scenario == Scenario.None && world.NewRandom("runs").Next(3) == 0),
            HasAbsences =
                profile.Scenario == Scenario.None && (options.Volumes ?? world.NewRandom("absences").Next(5) == 0),
            IsWindows = options.Windows
                ?? (profile.Scenario == Scenario.None && world.NewRandom("windows").Next(4) == 0),
        };
        using var cluster = new SimulatedCluster(world, profile);
        cluster.Data.Create();
        if (cluster.HasFailed)
            return new(seed, world.Failures, 0, 0, 0, 0, 0, 0, 0, world.Events);
        cluster.BeginTroubles();
        var clients = Enumerable
            .Range(1, profile.Clients)
            .Select(number => new SimulatedClient(cluster, number))
            .ToList();
        var buyers = Enumerable
            .Range(1, profile.TransactionClients)
            .Select(number => new TransactionClient(cluster, number))
            .ToList();
        var feeds = Enumerable.Range(1, profile.Feeds).Select(number => new FeedReader(cluster, number)).ToList();
        if (options.Expiries ?? world.NewRandom("expiries").Next(4) == 0)
        {
            _ = new ExpiringClient(cluster);
            feeds.Add(new FeedReader(cluster, feeds.Count + 1));
        }

        feeds.ForEach(feed => feed.Start());
        var historian =
            (options.Histories ?? world.NewRandom("histories").Next(3) == 0) ? new HistoryReader(cluster) : null;
        var troubles = new Troublemaker(cluster);
        var runner = new ScenarioRunner(cluster);
        _ = new Splitter(cluster, troubles);
        _ = new Rebalancer(cluster, troubles);
        if (profile.HasAbsences)
        {
            _ = new VolumeTroubles(cluster);
            new SpoiledBlocks(cluster).Next();
        }

        if (
            profile.Scenario == Scenario.None
            && (options.Deactivations ?? world.NewRandom("deactivations").Next(4) == 0)
        )
            new Deactivations(cluster).Next();

        var bounded = profile.HasRegions ? new BoundedClient(cluster) : null;
        if (profile.Scenario == Scenario.None && options.WantsTinyMemory(world.NewRandom("memory")))
            SimulatedMemory.Squeeze(world, [.. cluster.Machines.Select(node => node.Memory)], () =>
                cluster.AreThingsBreaking
            );
        world.RunUntil(() => false, profile.Duration);
        if (runner.NeedsUntil > world.Elapsed)
            world.RunUntil(() => false, runner.NeedsUntil - world.Elapsed);
        cluster.Mend();
        cluster.Network.IsMended = true;
        if (profile.Leaders == LeaderChoice.ControlPlane)
            ExpectService(cluster);
        var intentsWithin = IntentsWithin + profile.TransferAllowance + profile.SettlingAllowance;
        var restWithin = RestWithin + profile.TransferAllowance;
        bool AreDone() => clients.TrueForAll(client => client.IsDone) && buyers.TrueForAll(buyer => buyer.IsDone);
        if (
            profile.HasTransactions
            && !cluster.Until(() => AreDone() && !HasIntents(cluster), intentsWithin)
            && world.Failures.Count == 0
        )
            world.Fail(
                $"clients or intents are left {intentsWithin.TotalSeconds} s after everything was mended: "
                    + $"{Describe(cluster)}"
            );
        if (
            !cluster.Until(
                () =>
                    AreDone()
                    && cluster.FindWork() is null
                    && !Rebalancer.IsDraining(cluster.Catalog)
                    && cluster.Machines.All(node => node.Runs is not { NeedsScrub: true, Storage.Owners: not [] })
                    && cluster.Data.Ranges.All(range =>
                        Resting(cluster, range) is { } leader
                        && feeds.TrueForAll(feed => feed.CompleteUpTo >= leader.Replica.AppliedTimestamp)
                    ),
                restWithin
            )
            && world.Failures.Count == 0
        )
        {
            world.Fail(
                $"the mended cluster does not come to rest within {restWithin.TotalSeconds} "
                    + $"s{string.Concat(feeds.Select(feed => $", a feed stands at {feed.CompleteUpTo}"))}: "
                    + $"{Describe(cluster)}"
            );
        }

        var violations = new List<string>(world.Failures);
        if (violations.Count == 0)
            Judge(cluster, feeds, historian, violations);
        violations.AddRange(bounded?.Judge(cluster.Data.History.Snapshot()) ?? []);
        return new RunResult(
            seed,
            violations,
            cluster.Data.History.Snapshot().Count,
            clients.Sum(client => client.Succeeded),
            cluster.Data.Recorder.Finished.Count,
            buyers.Sum(buyer => buyer.Succeeded),
            cluster.Checks.Epochs,
            cluster.Data.Ranges.Count - profile.Ranges,
            cluster.Checks.VoterChanges,
            world.Events
        )
        {
            Expiries = feeds.Sum(feed => feed.Given.Count(change => change.IsExpiry)),
            RunWork = cluster.Machines.Aggregate(default(RunWork), (sum, node) => sum + (node.Runs?.Work ?? default)),
            FilesInUse = cluster.Machines.Sum(node => node.ForeignReader.Collisions),
            Promotions = cluster.Checks.Promotions,
            ReadsAtReaders = bounded?.AtReaders ?? 0,
            RefusedForMemory = clients.Sum(client => client.RefusedForMemory),
        };
    }

    /// <summary>
    /// Whether a range has nobody who serves it, or a member that does not know yet that a transaction is decided, or
    /// carried out everywhere. A replica that is no member any more, or never became one, hears of no decision; nobody
    /// reads past its intents there either.
    /// </summary>
    private static bool HasIntents(SimulatedCluster cluster) =>
        !cluster.Data.Ranges.All(range =>
            range.Director.Serving is { Claims.Count: 0 } leader
            && leader.Configuration.Members.All(member =>
                cluster.Find(range.Id, member)
                    is { Replica: { IsLoaded: true, Transactions: { Prepared.Count: 0, Unsettled.Count: 0 } } }
            )
        );

    /// <summary>
    /// The leader, when it serves, all voters and readers have applied everything, and nothing is left to do.
    /// </summary>
    private static RangeLeader? Resting(SimulatedCluster cluster, SimulatedRange range)
    {
        if (range.Director.Serving is not { Configuration.IsJoint: false, LostVoters: [] } leader)
            return null;
        var applied = leader.Replica.AppliedLsn;
        return
            range.IsInAllRegions
            && applied == leader.Replica.Log.LastLsn
            && MembersOf(range, leader)
                .All(voter =>
                    cluster.Find(range.Id, voter)
                        is {
                            IsRecovering: false,
                            Replica: { IsLoaded: true, UnfinishedSplit: null, HasDamagedRun: false }
                        } replica
                    && replica.Replica.AppliedLsn == applied
                )
            ? leader
            : null;
    }

    private static IEnumerable<ReplicaDescriptor> MembersOf(SimulatedRange range, RangeLeader leader) =>
        leader.Configuration.Voters.Concat(range.Descriptor.Readers ?? []);

    /// <summary>The time counts from the end of the last pause.</summary>
    private static void ExpectService(SimulatedCluster cluster)
    {
        cluster.Until(() => cluster.Machines.All(node => node.Process.PausedUntil < cluster.World.Now), RestWithin);
        var waiting = cluster.Data.Ranges.ToHashSet();
        if (!cluster.Until(HaveServed, ServesWithin + cluster.Profile.TransferAllowance) && !cluster.HasFailed)
            cluster.World.Fail($"range {waiting.First().Id} does not serve within 5 s of healing: {Describe(cluster)}");

        bool HaveServed()
        {
            waiting.RemoveWhere(range => range.Director.Serving is not null);
            return waiting.Count == 0;
        }
    }

    private static void Judge(
        SimulatedCluster cluster,
        List<FeedReader> feeds,
        HistoryReader? historian,
        List<string> violations
    )
    {
        var versions = new Dictionary<string, IReadOnlyList<KeyVersion>>();
        foreach (var range in cluster.Data.Ranges)
        {
            var leader = Resting(cluster, range)!;
            var (own, others) = (
                cluster.Data.Keys.Where(IsHere).ToList(),
                cluster.Data.Keys.Where(key => !IsHere(key)).ToList()
            );
            foreach (var member in MembersOf(range, leader))
            {
                var replica = cluster.Find(range.Id, member)!.Replica;
                range.Checks.CompareState(cluster.MachineOf(member.Node), replica);
                if (others.Find(key => Versions(replica, key).Count > 0) is { } left)
                    violations.Add(
                        $"splits: {member.Node} still holds {left} in range {range.Id}, "
                            + "which ends before it or begins behind it"
                    );
            }

            foreach (var key in own)
                versions.Add(key, Versions(leader.Replica, key));

            bool IsHere(string key) => range.Descriptor.Contains(Encoding.UTF8.GetBytes(key));
        }

        violations.AddRange(cluster.Running.SelectMany(MemoryCheck.Judge));
        violations.AddRange(cluster.World.Failures);
        var operations = cluster.Data.History.Snapshot();
        violations.AddRange(VersionsChecker.Check(operations, versions).Select(violation => $"{violation}"));
        violations.AddRange(historian?.Judge(versions) ?? []);
        violations.AddRange(LinearizabilityChecker.Check(operations).Select(violation => $"{violation}"));
        violations.AddRange(
            feeds.SelectMany(feed => new FeedJudge(cluster, range => Resting(cluster, range)!.Replica).Judge(feed))
        );
        if (cluster.Profile.HasTransactions)
            violations.AddRange(new TransactionJudge(cluster, range => Resting(cluster, range)!.Replica).Judge());
    }

    private static IReadOnlyList<KeyVersion> Versions(RangeReplica replica, string key)
    {
        var versions = new List<Engine.Mvcc.MvccVersion>();
        SimulatedRuns.History(replica, Encoding.UTF8.GetBytes(key), versions);
        return
        [
            .. versions.Select(version => new KeyVersion(
                version.Timestamp,
                version.IsTombstone ? null : Encoding.UTF8.GetString(StoredValue.Read(version.Value).Value.Span)
            )),
        ];
    }

    private static string Describe(SimulatedCluster cluster)
    {
        var text = new StringBuilder(
            $"{cluster.Leading(RangeId.Meta) ?? "nobody"} leads the catalog; {cluster.FindWork()}"
        );
        foreach (var range in cluster.Data.Ranges)
        {
            var serving = range.Director.Serving;
            text.Append(
                $"\n  range {range.Id} of generation {range.Descriptor.Generation}: "
                    + $"serving {serving?.Candidate.Node ?? "nobody"}, {serving?.Configuration}, lost "
                    + $"{serving?.LostVoters.Count}, row {string.Join(' ', range.Descriptor.AllReplicas)}"
            );
            foreach (var node in cluster.Machines)
            {
                text.Append($"\n    {node.Name} {(node.IsUp ? "up" : "down")}, leads {node.LeaderOf(range.Id)?.Epoch}");
                if (node.ReplicaOf(range.Id) is { } replica)
                    text.Append(
                        $"\n      {replica.Id.ToString("N")[^4..]} log "
                            + $"{replica.Replica.Log.LastLsn}@{replica.Replica.Log.LastEpoch}, "
                            + $"commit {replica.Applier.CommitLsn}, applied {replica.Replica.AppliedLsn}, promised "
                            + $"{replica.Replica.Promise.PromisedEpoch}, {replica.Replica.Transactions.Prepared.Count} "
                            + $"intents, {replica.Replica.Transactions.Unsettled.Count} not settled, "
                            + $"recovering {replica.IsRecovering}, {replica.Replica.BrokenReason}, "
                            + $"{replica.Configuration}, {(replica.IsUnfilled ? "unfilled" : "")}, unfinished split "
                            + $"{replica.Replica.UnfinishedSplit?.Lsn}, bound {replica.Replica.Bound?.Generation}"
                    );
            }
        }

        return text.ToString();
    }
}
