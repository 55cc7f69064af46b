using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Queries;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Queries;

namespace GrainDb.Simulation.Tests;

/// <summary>Queries against their model, and proof that the checks notice an error of an index.</summary>
public sealed class QueryTests
{
    private static readonly int Some = Effort.Of(2, 100);

    [Fact]
    public void The_first_seed_keeps_all_promises() => Assert.Null(QueryRun.One(1, Trace.None).Violation);

    [Fact, OnlyInCi]
    public void No_seed_breaks_a_promise()
    {
        var results = Enumerable
            .Range(Effort.FirstSeed, Some)
            .AsParallel()
            .Select(seed => (Seed: seed, Run: QueryRun.One(seed, Trace.None)))
            .ToList();

        Assert.Empty(
            results
                .Where(each => each.Run.Violation is not null)
                .Select(each => $"seed {each.Seed}: {each.Run.Violation}")
        );
        Progress.Exceeds(Some * 20, results.Sum(each => each.Run.RowsByIndex), "rows by an index");
        Progress.Exceeds(Some * 10, results.Sum(each => each.Run.RowsByScan), "rows by a scan");
        Progress.Exceeds(Some / 4, results.Sum(each => each.Run.ChangedWays), "pages that left an ordered index");
    }

    [LongFact]
    public void Indexes_are_kept_beside_ranges_that_compute_no_differences()
    {
        using var made = DeliberateErrors.Make(typeof(IndexFaults), nameof(IndexFaults.NoDifferences));

        Assert.All(Enumerable.Range(Effort.FirstSeed, 20), seed =>
            Assert.Null(QueryRun.One(seed, Trace.None).Violation)
        );
    }

    [LongFact]
    public void Narrow_indexes_are_widened_under_writers_and_queries()
    {
        using var made = DeliberateErrors.Make(typeof(IndexFaults), nameof(IndexFaults.BuildsNarrow));

        Assert.All(Enumerable.Range(Effort.FirstSeed, 20), seed =>
            Assert.Null(QueryRun.One(seed, Trace.None).Violation)
        );
    }

    [Fact, OnlyInCi]
    public void Lenient_queries_find_other_spellings_beside_strict_ones() =>
        Progress.Exceeds(Some * 5, RunLenient(Some).Sum(run => run.RowsByLenientEntries), "rows by lenient entries");

    [LongTheory]
    [InlineData(nameof(IndexFaults.BuildsStrict))]
    [InlineData(nameof(IndexFaults.BuildsNarrow))]
    public void Indexes_of_earlier_releases_get_lenient_entries_and_serve_meanwhile(string release)
    {
        using var made = DeliberateErrors.Make(typeof(IndexFaults), release);

        var runs = RunLenient(20);

        Progress.Exceeds(100, runs.Sum(run => run.RowsByLenientEntries), "rows by lenient entries");
        Progress.Exceeds(2, runs.Sum(run => run.AnswersBeforeWidening), "answers before the end of a widening");
    }

    [LongTheory]
    [InlineData(nameof(IndexFaults.StepIgnoresWidening), 2, "has other entries")]
    [InlineData(nameof(IndexFaults.LenientTooEarly), 38, "has other entries than the model")]
    public void An_error_of_the_widening_is_noticed(string error, int seed, string property)
    {
        using var made = DeliberateErrors.Make(typeof(IndexFaults), error);

        SeedSearch.Notices(
            error,
            seed,
            each =>
                QueryRun.One(each, Trace.None, isLenient: true).Violation?.Contains(property, StringComparison.Ordinal)
                == true,
            maxSeeds: 150
        );
    }

    [LongTheory]
    [InlineData(nameof(IndexFaults.NoDoing), 2, "has other entries")]
    [InlineData(nameof(IndexFaults.NoRowCheck), 2, "has other entries")]
    [InlineData(nameof(IndexFaults.OnlyEntriesChange), 10, "has other entries")]
    [InlineData(nameof(IndexFaults.IgnoresLaterMatches), 2, "has other entries than the model")]
    [InlineData(nameof(IndexFaults.QuietPastIntent), 2, "misses an acknowledged write")]
    [InlineData(nameof(IndexFaults.AnswersBeforeRound), 1, "misses an acknowledged write")]
    [InlineData(nameof(IndexFaults.NoWait), 1, "misses an acknowledged write")]
    public void An_error_is_noticed(string error, int seed, string property)
    {
        using var made = DeliberateErrors.Make(typeof(IndexFaults), error);

        SeedSearch.Notices(
            error,
            seed,
            each => QueryRun.One(each, Trace.None).Violation?.Contains(property, StringComparison.Ordinal) == true,
            maxSeeds: 40
        );
    }

    [LongTheory]
    [InlineData(nameof(EmptyIntervalFaults.IgnoreWrites), 1)]
    [InlineData(nameof(EmptyIntervalFaults.SkipAtOlderSnapshot), 1)]
    public void A_scan_that_skips_live_keys_is_noticed(string error, int seed)
    {
        using var made = DeliberateErrors.Make(typeof(EmptyIntervalFaults), error);

        SeedSearch.Notices(error, seed, each => QueryRun.One(each, Trace.None).Violation is not null, maxSeeds: 40);
    }

    private static List<QueryRunResult> RunLenient(int seeds)
    {
        var runs = Enumerable
            .Range(Effort.FirstSeed, seeds)
            .Select(seed => QueryRun.One(seed, Trace.None, isLenient: true))
            .ToList();
        Assert.Empty(
            runs.Index()
                .Where(run => run.Item.Violation is not null)
                .Select(run => $"seed {Effort.FirstSeed + run.Index}: {run.Item.Violation}")
        );
        return runs;
    }
}
