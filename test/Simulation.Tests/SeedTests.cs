using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Tests;

public sealed class SeedTests
{
    private static readonly int Some = Effort.Of(4, 200);
    private static readonly int WithTransactions = Effort.Of(3, 80);

    [Fact]
    public void No_seed_breaks_a_promise()
    {
        var violations = new List<string>();
        var summary = Seeds.Run(
            Effort.FirstSeed,
            Some,
            new RunOptions { Transactions = false },
            keepsGoing: false,
            result => violations.AddRange(result.Violations.Select(violation => $"seed {result.Seed}: {violation}"))
        );
        Assert.True(summary.Failed.Count == 0, string.Join('\n', violations));

        Progress.Exceeds(Some * 50, summary.Succeeded, "operations succeeded");
        Progress.Exceeds(Some * 2, summary.Epochs, "leaders");
    }

    [Fact]
    public void The_first_seeds_with_regions_and_with_moves_keep_all_promises()
    {
        Assert.Empty(Run.One(1, new RunOptions { Regions = true }, Trace.None).Violations);
        Assert.Empty(Run.One(1, new RunOptions { Moves = true, Scenario = Scenario.None }, Trace.None).Violations);
    }

    [Fact]
    public void No_seed_of_transactions_breaks_a_promise()
    {
        var violations = new List<string>();
        var summary = Seeds.Run(
            Effort.FirstSeed,
            WithTransactions,
            new RunOptions { Transactions = true },
            keepsGoing: false,
            result => violations.AddRange(result.Violations.Select(violation => $"seed {result.Seed}: {violation}"))
        );
        Assert.True(summary.Failed.Count == 0, string.Join('\n', violations));
        Progress.Exceeds(WithTransactions * 24, summary.Succeeded, "operations succeeded");
        Progress.Exceeds(WithTransactions * 15, summary.Committed, "transactions committed");
    }

    [Fact, OnlyInCi]
    public void Feeds_give_every_expiry_through_splits_and_changes_of_leaders()
    {
        var seeds = Effort.Of(2, 80);
        var violations = new List<string>();
        var options = new RunOptions
        {
            Expiries = true,
            Splits = true,
            Scenario = Scenario.None,
        };

        var summary = Seeds.Run(Effort.FirstSeed, seeds, options, keepsGoing: false, result =>
            violations.AddRange(result.Violations.Select(violation => $"seed {result.Seed}: {violation}"))
        );

        Assert.True(summary.Failed.Count == 0, string.Join('\n', violations));
        Progress.Exceeds(seeds * 10, summary.Expiries, "expiries were given");
    }

    [Fact, OnlyInCi]
    public void No_seed_with_tiny_bounds_breaks_a_promise()
    {
        var seeds = Effort.Of(5, 80);
        var violations = new List<string>();
        var summary = Seeds.Run(
            Effort.FirstSeed,
            seeds,
            new RunOptions
            {
                TinyBounds = true,
                Transactions = true,
                Scenario = Scenario.None,
            },
            keepsGoing: false,
            result => violations.AddRange(result.Violations.Select(violation => $"seed {result.Seed}: {violation}"))
        );
        Assert.True(summary.Failed.Count == 0, string.Join('\n', violations));
        Progress.Exceeds(seeds * 6, summary.Committed, "transactions committed");
    }

    /// <summary>In every run ranges are split, also those that were split before. Half have a good network.</summary>
    [LongTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void No_seed_with_splits_breaks_a_promise(bool transactions)
    {
        var options = new RunOptions { Transactions = transactions, Splits = true };
        var runs = Enumerable
            .Range(Effort.FirstSeed, WithTransactions)
            .AsParallel()
            .Select(seed =>
                Run.One(
                    seed,
                    options with
                    {
                        Scenario = seed % 2 == 0 ? Scenario.ManySplits : Scenario.None,
                    },
                    Trace.None
                )
            )
            .ToList();

        Assert.Empty(runs.SelectMany(run => run.Violations, (run, violation) => $"seed {run.Seed}: {violation}"));
        Progress.Exceeds(WithTransactions / 2, runs.Sum(run => run.Splits), "splits");
        Progress.Exceeds(
            WithTransactions * (transactions ? 15 : 25),
            runs.Sum(run => run.Succeeded + run.Committed),
            "operations and transactions succeeded"
        );
    }

    /// <summary>A run ends only when every range is on the nodes that the last change wanted.</summary>
    [Fact, OnlyInCi]
    public void No_seed_with_joins_and_drains_breaks_a_promise()
    {
        var seeds = Effort.Of(6, 80);
        var violations = new List<string>();
        var summary = Seeds.Run(
            Effort.FirstSeed,
            seeds,
            new RunOptions { Moves = true, Scenario = Scenario.None },
            keepsGoing: false,
            result => violations.AddRange(result.Violations.Select(violation => $"seed {result.Seed}: {violation}"))
        );
        Assert.True(summary.Failed.Count == 0, string.Join('\n', violations));
        Progress.Exceeds(seeds * 2, summary.Moves, "steps of moves");
    }

    /// <summary>A refused write has no effect, and followers that stopped applying catch up.</summary>
    [LongFact]
    public void No_seed_with_tiny_memory_breaks_a_promise()
    {
        var seeds = 80; // their successes vary so widely that a few show no progress
        var violations = new List<string>();
        var summary = Seeds.Run(
            Effort.FirstSeed,
            seeds,
            new RunOptions
            {
                TinyMemory = true,
                OnDisk = false,
                Scenario = Scenario.None,
            },
            keepsGoing: false,
            result => violations.AddRange(result.Violations.Select(violation => $"seed {result.Seed}: {violation}"))
        );
        Assert.True(summary.Failed.Count == 0, string.Join('\n', violations));
        Progress.Exceeds(seeds * 5, summary.RefusedForMemory, "writes were refused");
        Progress.Exceeds(seeds * 20, summary.Succeeded + summary.Committed, "operations and transactions succeeded");
    }

    [Fact]
    public void No_seed_with_data_on_disk_breaks_a_promise()
    {
        var (seeds, work) = (Effort.Of(2, 60), default(RunWork));
        foreach (var seed in Enumerable.Range(Effort.FirstSeed, seeds))
        {
            var result = Run.One(seed, new RunOptions { OnDisk = true, Scenario = Scenario.None }, Trace.None);
            Assert.True(result.Violations is [], $"seed {seed}: {string.Join('\n', result.Violations)}");
            work += result.RunWork;
        }

        Progress.Exceeds(seeds * 10, work.Flushes, "tables were flushed");
        Progress.Exceeds(seeds, work.Merges, "runs were merged");
        Progress.Exceeds(seeds * 10, work.Fetches, "reads needed the disk");
    }

    [Fact, OnlyInCi]
    public void No_seed_with_files_in_use_breaks_a_promise()
    {
        var (seeds, inUse) = (Effort.Of(2, 60), 0);
        foreach (var seed in Enumerable.Range(Effort.FirstSeed, seeds))
        {
            var result = Run.One(seed, new RunOptions { Windows = true, Scenario = Scenario.None }, Trace.None);
            Assert.True(result.Violations is [], $"seed {seed}: {string.Join('\n', result.Violations)}");
            inUse += result.FilesInUse;
        }

        Progress.Exceeds(seeds * 5, inUse, "renames and deletes met a file in use");
    }

    [Fact, OnlyInCi]
    public void No_seed_whose_volumes_go_away_breaks_a_promise()
    {
        var (seeds, violations) = (Effort.Of(4, 100), new List<string>());
        var options = new RunOptions { Volumes = true, Scenario = Scenario.None };
        var summary = Seeds.Run(Effort.FirstSeed, seeds, options, keepsGoing: false, result =>
            violations.AddRange(result.Violations.Select(violation => $"seed {result.Seed}: {violation}"))
        );
        Assert.True(summary.Failed.Count == 0, string.Join('\n', violations));
        Progress.Exceeds(seeds * 10, summary.Succeeded, "operations succeeded");
    }

    [LongTheory]
    [InlineData(112)] // a follower's checkpoint was opened before a new mount, and is read after it
    [InlineData(176)] // a replica closes, and cannot delete the half of a snapshot
    public void A_replica_serves_again_when_its_volume_is_back(int seed) =>
        Assert.Empty(
            Run.One(
                seed,
                new()
                {
                    Volumes = true,
                    Deactivations = false,
                    Scenario = Scenario.None,
                },
                Trace.None
            ).Violations
        );

    [Fact, OnlyInCi]
    public void No_seed_with_regions_breaks_a_promise()
    {
        var seeds = Effort.Of(4, 40);
        var violations = new List<string>();
        var summary = Seeds.Run(Effort.FirstSeed, seeds, new RunOptions { Regions = true }, keepsGoing: false, result =>
            violations.AddRange(result.Violations.Select(violation => $"seed {result.Seed}: {violation}"))
        );
        Assert.True(summary.Failed.Count == 0, string.Join('\n', violations));
        Progress.Exceeds(seeds * 40, summary.ReadsAtReaders, "reads were served by readers");
        Progress.Exceeds(seeds / 10, summary.Promotions, "readers became voters");
    }

    /// <summary>
    /// The client was told that it has no effect, and its range was split before its coordinator went on.
    /// </summary>
    [Fact, OnlyInCi]
    public void No_transaction_that_was_given_up_commits()
    {
        var violations = new List<string>();
        var summary = Seeds.Run(
            Effort.FirstSeed,
            WithTransactions,
            new RunOptions { Scenario = Scenario.GivenUp },
            keepsGoing: false,
            result => violations.AddRange(result.Violations.Select(violation => $"seed {result.Seed}: {violation}"))
        );
        Assert.True(summary.Failed.Count == 0, string.Join('\n', violations));
        Progress.Exceeds(WithTransactions, summary.Splits, "splits");
    }

    /// <summary>Scenarios that chance takes too rarely, and in which errors of transactions show.</summary>
    [LongTheory]
    [InlineData(nameof(Scenario.ClocksApart), 40)]
    [InlineData(nameof(Scenario.LateDecision), 20)]
    public void No_seed_of_a_scenario_breaks_a_promise(string scenario, int seeds)
    {
        var violations = new List<string>();
        var summary = Seeds.Run(
            Effort.FirstSeed,
            seeds,
            new RunOptions { Scenario = Enum.Parse<Scenario>(scenario) },
            keepsGoing: false,
            result => violations.AddRange(result.Violations.Select(violation => $"seed {result.Seed}: {violation}"))
        );
        Assert.True(summary.Failed.Count == 0, string.Join('\n', violations));
        Progress.Exceeds(seeds * 10, summary.Committed, "transactions committed");
    }

    [Fact, OnlyInCi]
    public void A_bare_majority_serves_when_one_slow_snapshot_has_arrived()
    {
        var violations = new List<string>();
        var summary = Seeds.Run(
            Effort.FirstSeed,
            Effort.Of(1, 30),
            new RunOptions { Scenario = Scenario.LongCatchUp },
            keepsGoing: false,
            result => violations.AddRange(result.Violations.Select(violation => $"seed {result.Seed}: {violation}"))
        );
        Assert.True(summary.Failed.Count == 0, string.Join('\n', violations));
    }

    [Theory, OnlyInCi]
    [InlineData(false)]
    [InlineData(true)]
    public void No_seed_with_a_frozen_machine_breaks_a_promise(bool hasTransactions) =>
        Assert.All(Enumerable.Range(Effort.FirstSeed, Effort.Of(1, 20)), seed =>
        {
            var options = new RunOptions { Scenario = Scenario.FrozenMachine, Transactions = hasTransactions };
            Assert.Empty(Run.One(seed, options, Trace.None).Violations);
        });

    [Fact, OnlyInCi]
    public void No_seed_with_a_cut_during_a_change_of_voters_breaks_a_promise() =>
        Assert.All(Enumerable.Range(Effort.FirstSeed, Effort.Of(2, 20)), seed =>
            Assert.Empty(Run.One(seed, new RunOptions { Scenario = Scenario.HalfChange }, Trace.None).Violations)
        );

    [Fact, OnlyInCi]
    public void A_seed_says_everything()
    {
        var trace = TraceOf(3);
        Assert.Equal(trace, TraceOf(3));
        Assert.NotEqual(trace, TraceOf(4));
    }

    private static string TraceOf(int seed)
    {
        using var lines = new StringWriter();
        Run.One(seed, new RunOptions { Scenario = Scenario.None }, new Trace(lines));
        return lines.ToString();
    }
}
