using GrainDb.Engine.Eventual;
using GrainDb.Engine.Planning;
using GrainDb.Interfaces.Eventual;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Disks;
using GrainDb.Simulation.Eventual;

namespace GrainDb.Simulation.Tests;

/// <summary>
/// Eventual keyspaces under crashes, cuts, lost disks, moves and wrong clocks; and the proof that the checkers notice
/// every error, each with the check that is meant for it.
/// </summary>
public sealed class EventualTests
{
    private static readonly int Some = Effort.Of(12, 300);
    private static readonly int Few = Effort.Of(2, 60);

    private const string Lost = "nobody who had seen it wrote, and it is not there";
    private const string Back = "and is back";
    private const string Dots = "has two dots";
    private const string Puts = "names two puts";
    private const string Sums = "no choice of the uncertain ones gives that";
    private const string Unremoved = "nobody who may have seen it removed it";
    private const string Returned = "was taken away by";
    private const string Unlisted = "is not listed";

    [Theory]
    [InlineData(nameof(EventualScenario.None))]
    [InlineData(nameof(EventualScenario.Regions))]
    public void The_first_seed_keeps_all_promises(string scenario) =>
        Progress.Exceeds(0, Run(1, Enum.Parse<EventualScenario>(scenario), policy: null)[0].Succeeded, "successes");

    [Fact, OnlyInCi]
    public void No_seed_breaks_a_promise()
    {
        List<EventualRunResult> results = Run(Some, scenario: null, policy: null);
        Progress.Exceeds(Some * 50, results.Sum(result => result.Succeeded), "operations succeeded");
        Progress.Exceeds(Some / 20, results.Sum(result => result.Moves), "moves");
        Progress.Exceeds(Some / 6, results.Sum(result => result.Collections), "collections of tombstones");
        Progress.Exceeds(Some / 20, results.Sum(result => result.LostDisks + result.LostJournals), "disks lost");
    }

    [Fact, OnlyInCi]
    public void An_attempt_is_not_late_for_a_clock_that_has_jumped_back() =>
        Assert.Empty(EventualRun.One(82021274, scenario: null, policy: null, Trace.None).Violations);

    [Fact, OnlyInCi]
    public void No_seed_with_tiny_bounds_breaks_a_promise()
    {
        var results = Run(Few, EventualScenario.None, policy: null, isTiny: true);
        Progress.Exceeds(Few * 30, results.Sum(result => result.Succeeded), "operations succeeded");
    }

    [Fact, OnlyInCi]
    public void A_replica_whose_hints_are_lost_serves_reads_and_catches_up_while_another_is_cut_off()
    {
        var results = Run(Few, EventualScenario.LostHints, policy: null);
        Progress.Exceeds(Few * 30, results.Sum(result => result.Succeeded), "operations succeeded");
    }

    [Fact, OnlyInCi]
    public void No_seed_with_regions_breaks_a_promise()
    {
        var results = Run(Few, EventualScenario.Regions, policy: null);
        Progress.Exceeds(Few * 50, results.Sum(result => result.Succeeded), "operations succeeded");
    }

    [Fact, OnlyInCi]
    public void No_seed_with_regions_that_are_removed_breaks_a_promise()
    {
        var seeds = Effort.Of(1, 40);
        var results = Run(seeds, EventualScenario.RemovedRegions, policy: null);
        Progress.Exceeds(seeds / 2, results.Sum(result => result.Moves), "moves");
    }

    [Theory]
    [InlineData(ConflictPolicy.ObservedRemoveSet)]
    [InlineData(ConflictPolicy.LastWriterWinsMap)]
    [InlineData(ConflictPolicy.Register)]
    public void No_seed_of_a_data_type_breaks_a_promise(ConflictPolicy policy)
    {
        var results = Run(Few, EventualScenario.None, policy);
        Progress.Exceeds(Few * 50, results.Sum(result => result.Succeeded), "operations succeeded");
    }

    [Theory, OnlyInCi]
    [InlineData(nameof(EventualFaults.RemoveUnseen), ConflictPolicy.ObservedRemoveSet, Unremoved, 2)]
    [InlineData(nameof(EventualFaults.RemoveUnknown), ConflictPolicy.ObservedRemoveSet, Returned, 3)]
    [InlineData(nameof(EventualFaults.ForgetRemoved), ConflictPolicy.LastWriterWinsMap, Returned, 6)]
    [InlineData(nameof(EventualFaults.KeepLaterState), ConflictPolicy.LastWriterWinsMap, Unremoved, 4)]
    [InlineData(nameof(EventualFaults.TimestampByClock), ConflictPolicy.Register, Unremoved, 1)]
    [InlineData(nameof(EventualFaults.HideLosers), ConflictPolicy.Register, Unlisted, 1)]
    public void An_error_of_a_data_type_is_noticed(string error, ConflictPolicy policy, string says, int seed) =>
        IsNoticed(error, EventualScenario.Apart, policy, says, seed);

    [LongTheory]
    [InlineData(nameof(EventualFaults.AckBeforeSync), nameof(EventualScenario.PowerLoss), Lost, 5)]
    [InlineData(nameof(EventualFaults.CounterPerKey), nameof(EventualScenario.Forgetting), Puts, 41)]
    [InlineData(nameof(EventualFaults.ForgetLostDisk), nameof(EventualScenario.LostWitness), Lost, 4)]
    [InlineData(nameof(EventualFaults.KeepActor), nameof(EventualScenario.LostWitness), Lost, 2)]
    [InlineData(nameof(EventualFaults.TrustShortLog), nameof(EventualScenario.LostWitness), Lost, 3)]
    [InlineData(nameof(EventualFaults.DropHint), nameof(EventualScenario.LostCoordinator), Lost, 1)]
    [InlineData(nameof(EventualFaults.ForgetMissed), nameof(EventualScenario.LostHints), "no comparison brings", 1)]
    [InlineData(nameof(EventualFaults.MintTwice), nameof(EventualScenario.Crowd), Dots, 2)]
    [InlineData(nameof(EventualFaults.CollectEarly), nameof(EventualScenario.Forgetting), Back, 1)]
    [InlineData(nameof(EventualFaults.IgnoreEpoch), nameof(EventualScenario.Forgetting), Back, 50)]
    [InlineData(nameof(EventualFaults.RepairOneWay), nameof(EventualScenario.Forgetting), Back, 4)]
    [InlineData(nameof(EventualFaults.LeaveInNewEpoch), nameof(EventualScenario.ReturningDirectory), Back, 30)]
    [InlineData(nameof(EventualFaults.DeleteWithoutDeparture), nameof(EventualScenario.LeavingWriter), Lost, 1)]
    [InlineData(nameof(EventualFaults.ForgetBeforeHandOver), nameof(EventualScenario.LeavingWriter), Lost, 3)]
    [InlineData(nameof(EventualFaults.ReplaceOutdated), nameof(EventualScenario.ReturningDirectory), Lost, 4)]
    [InlineData(nameof(EventualFaults.SingleSet), nameof(EventualScenario.CutOffMove), Lost, 17)]
    [InlineData(nameof(EventualFaults.ShrinkAtOnce), nameof(EventualScenario.RemovedRegions), Lost, 3)]
    [InlineData(nameof(EventualFaults.CountRemoteReplicas), nameof(EventualScenario.Regions), Lost, 3)]
    [InlineData(nameof(EventualFaults.EachAsQuorum), nameof(EventualScenario.Regions), Lost, 10)]
    [InlineData(nameof(EventualFaults.NoReadRepair), nameof(EventualScenario.Crowd), Lost, 65)]
    [InlineData(nameof(EventualFaults.CountUnrepaired), nameof(EventualScenario.LostWitness), Lost, 2)]
    [InlineData(nameof(EventualFaults.ReadOneLess), nameof(EventualScenario.Crowd), Lost, 3)]
    [InlineData(nameof(EventualFaults.ForgetRequests), nameof(EventualScenario.None), Sums, 11)]
    public void An_error_is_noticed(string error, string scenario, string says, int seed) =>
        IsNoticed(error, Enum.Parse<EventualScenario>(scenario), policy: null, says, seed);

    [Fact]
    public void Every_error_has_a_scenario()
    {
        string[] tests = [nameof(An_error_is_noticed), nameof(An_error_of_a_data_type_is_noticed)];
        var named = tests
            .SelectMany(test =>
                typeof(EventualTests).GetMethod(test)!.GetCustomAttributes(typeof(InlineDataAttribute), inherit: false)
            )
            .Select(data => (string)((InlineDataAttribute)data).Data[0]!);
        Assert.Equal(DeliberateErrors.NamesIn(typeof(EventualFaults)).Order(), named.Order());
    }

    [Fact]
    public void A_move_ends_although_the_old_files_cannot_be_deleted_at_first()
    {
        using var cluster = new SimulatedCluster(new(seed: 1, Trace.None), new EventualProfile().ToCluster());
        var (keyspace, left) = (new EventualKeyspace(cluster), cluster.MachineOf("node2"));
        keyspace.Create(firstPlace: 1);
        var row = keyspace.Partitions[0];
        left.HadDiskError = true;
        left.Disk.Faults = call =>
            call.Kind == DiskOperationKind.DeleteDirectory ? DiskFault.InputOutput : DiskFault.None;
        cluster.Change(view => OperationRows.RowsOf(view, new(row, ["node5", "node3", "node4"], default), ""));
        cluster.Wait(TimeSpan.FromSeconds(8));
        Assert.True(left.Holds(row.Id) && left.Program.Storage.IsRetired(row.Id, row.On(left.Name)!.Id));

        left.Disk.Faults = _ => DiskFault.None;

        Assert.True(cluster.Until(() => !keyspace.IsMoving && !left.Holds(row.Id), SimulatedCluster.EndsWithin));
        Assert.Empty(cluster.World.Failures);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_replica_that_was_set_aside_half_way_is_not_reported_as_damaged(bool isKilled)
    {
        using var cluster = new SimulatedCluster(new(seed: 1, Trace.None), new EventualProfile().ToCluster());
        var (keyspace, left) = (new EventualKeyspace(cluster), cluster.MachineOf("node2"));
        keyspace.Create(firstPlace: 1);
        var row = keyspace.Partitions[0];
        var replica = row.On(left.Name)!.Id;
        left.HadDiskError = true;
        left.Disk.Faults = call =>
            call.Path.Contains("manifest", StringComparison.Ordinal) ? DiskFault.InputOutput : DiskFault.None;
        cluster.Change(view => OperationRows.RowsOf(view, new(row, ["node5", "node3", "node4"], default), ""));
        cluster.Wait(TimeSpan.FromSeconds(8));

        // The replica has left, and the node cannot retire it. No key was refused, so the test sets it aside itself.
        Task? attempt = null;
        cluster.Begin(left.Program, node => (attempt = node.Node.Replicas.Eventual.SetAsideAsync(row.Id, replica)));
        Assert.True(cluster.Until(() => attempt is { IsFaulted: true }, SimulatedCluster.EndsWithin));

        left.Disk.Faults = _ => DiskFault.None;
        if (isKilled)
            left.Start();

        Assert.True(cluster.Until(() => !keyspace.IsMoving && !left.Holds(row.Id), SimulatedCluster.EndsWithin));
        Assert.Empty(cluster.World.Failures);
        Assert.NotEmpty(left.Disk.ListFiles(left.Program.Storage.Aside.PathOf(row.Id, replica)));
    }

    [Fact, OnlyInCi]
    public void A_seed_says_everything()
    {
        var trace = TraceOf(3);

        Assert.Equal(trace, TraceOf(3));
        Assert.NotEqual(trace, TraceOf(4));
    }

    private static void IsNoticed(
        string error,
        EventualScenario scenario,
        ConflictPolicy? policy,
        string says,
        int seed
    )
    {
        using var made = DeliberateErrors.Make(typeof(EventualFaults), error);
        // A broken machine may break more than the promise that is looked for.
        SeedSearch.Notices(error, seed, each =>
            EventualRun
                .One(each, scenario, policy, Trace.None)
                .Violations.Any(violation => violation.Contains(says, StringComparison.Ordinal))
        );
    }

    private static List<EventualRunResult> Run(
        int many,
        EventualScenario? scenario,
        ConflictPolicy? policy,
        bool isTiny = false
    )
    {
        var results = Enumerable
            .Range(Effort.FirstSeed, many)
            .AsParallel()
            .Select(seed => EventualRun.One(seed, scenario, policy, Trace.None, isTiny))
            .ToList();
        var violations = results
            .SelectMany(result => result.Violations, (result, each) => $"seed {result.Seed}: {each}")
            .ToList();
        Assert.True(violations.Count == 0, string.Join('\n', violations.Take(5)));
        return results;
    }

    private static string TraceOf(int seed)
    {
        using var lines = new StringWriter();
        EventualRun.One(seed, scenario: null, policy: null, new Trace(lines));
        return lines.ToString();
    }
}
