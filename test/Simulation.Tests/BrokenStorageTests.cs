using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Eventual;

namespace GrainDb.Simulation.Tests;

/// <summary>The same as <see cref="BrokenVariantTests"/> for the errors of a node's data directory.</summary>
public sealed class BrokenStorageTests
{
    [Theory]
    [InlineData(nameof(StorageFaults.OpenMissingAsEmpty), 92, "votes although it has forgotten")]
    [InlineData(nameof(StorageFaults.RenameBeforeSync), 3, "a node does not start")]
    public void An_error_breaks_its_property(string error, int seed, string property)
    {
        using var made = DeliberateErrors.Make(typeof(StorageFaults), error);
        var options = new RunOptions { Transactions = false, Scenario = Scenario.None }.Plain();
        SeedSearch.Notices(error, seed, each =>
            Run.One(each, options, Trace.None)
                .Violations.Any(broken => broken.Contains(property, StringComparison.Ordinal))
        );
    }

    [Fact]
    public void A_volume_that_goes_away_notices_a_spill_that_drops_an_unseen_tail()
    {
        const string Error = nameof(JournalFaults.DropUnseenTail);
        using var made = DeliberateErrors.Make(typeof(JournalFaults), Error);
        var options = new RunOptions
        {
            Transactions = false,
            Volumes = true,
            Scenario = Scenario.None,
        }.Plain();
        SeedSearch.Notices(Error, knownSeed: 16, seed =>
            Run.One(seed, options, Trace.None)
                .Violations.Any(broken => broken.Contains("two records were applied", StringComparison.Ordinal))
        );
    }

    [Fact]
    public void An_old_copy_below_the_mount_point_notices_a_process_that_takes_it_for_its_volume()
    {
        const string Error = nameof(StorageFaults.TrustAnyCopy);
        using var made = DeliberateErrors.Make(typeof(StorageFaults), Error);
        var options = new RunOptions
        {
            Transactions = false,
            Volumes = true,
            Scenario = Scenario.None,
        }.Plain();
        SeedSearch.Notices(Error, knownSeed: 1, seed => Run.One(seed, options, Trace.None).Violations.Count > 0);
    }

    [Theory]
    [InlineData(nameof(JournalFaults.TrustShortSegment), 9, "has silently lost records")]
    [InlineData(nameof(JournalFaults.SlotBeforeFlush), 48, "durable")]
    public void Crashes_and_spoiled_blocks_notice_an_error_of_the_slots(string error, int seed, string property)
    {
        using var made = DeliberateErrors.Make(typeof(JournalFaults), error);
        var options = new RunOptions
        {
            Transactions = false,
            Volumes = error == nameof(JournalFaults.TrustShortSegment),
            Scenario = Scenario.None,
        }.Plain();
        SeedSearch.Notices(error, seed, each =>
            Run.One(each, options, Trace.None)
                .Violations.Any(broken => broken.Contains(property, StringComparison.Ordinal))
        );
    }

    [LongFact]
    public void A_spoiled_block_notices_an_eventual_replica_that_trusts_its_short_log()
    {
        const string Error = nameof(JournalFaults.TrustShortSegment);
        using var made = DeliberateErrors.Make(typeof(JournalFaults), Error);
        SeedSearch.Notices(Error, knownSeed: 53, seed =>
            EventualRun
                .One(seed, EventualScenario.None, policy: null, Trace.None)
                .Violations.Any(broken => broken.Contains("has silently lost records", StringComparison.Ordinal))
        );
    }

    /// <summary>Two of three new replicas of a split meet a file in use.</summary>
    [LongFact]
    public void A_range_serves_only_if_replicas_that_fail_while_they_are_filled_are_opened_again()
    {
        const string Error = nameof(StorageFaults.OverlookFailure);
        var options = new RunOptions { Windows = true };

        SeedSearch.Notices(Error, knownSeed: 48, seed =>
        {
            Assert.Empty(Run.One(seed, options, Trace.None).Violations);
            using var made = DeliberateErrors.Make(typeof(StorageFaults), Error);
            return Run.One(seed, options, Trace.None).Violations.Count > 0;
        });
    }
}
