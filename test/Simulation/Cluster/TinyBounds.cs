using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Cluster;

/// <summary>Makes bounds so small that a run of some seconds reaches them.</summary>
internal static class TinyBounds
{
    /// <summary>In a quarter of the runs. A scenario keeps the logs and disks for which it was written.</summary>
    /// <param name="profile">The run's mixture.</param>
    /// <param name="random">Its own, so that the rest of the mixture does not depend on these choices.</param>
    /// <param name="options">What is wanted of the run.</param>
    public static Profile WithAnyBounds(this Profile profile, Random random, RunOptions options)
    {
        var isDrawn = random.Next(4) == 0; // always, so that --tiny repeats such a run
        if (!(options.TinyBounds ?? isDrawn))
            return profile;
        var tiny = new TinyValues(random);
        profile = profile with
        {
            Capacity = Draw(profile.Capacity, tiny) with { SliceRows = 1 },
            MaxResolutions = tiny.Or(profile.MaxResolutions, most: 8),
        };
        return profile.Scenario == Scenario.None ? WithSmallLogs(profile, tiny).WithCheckpoints() : profile;
    }

    private static RangeCapacity Draw(RangeCapacity usual, TinyValues tiny) =>
        usual with
        {
            Decisions = tiny.Or(usual.Decisions, most: 32),
            Commits = tiny.Or(usual.Commits, most: 32),
            WriteIds = tiny.Or(usual.WriteIds, most: 32),
            Prepared = tiny.Or(usual.Prepared, most: 3),
            PreparedBytes = tiny.Or(usual.PreparedBytes, most: 500),
            Unsettled = tiny.Or(usual.Unsettled, most: 16),
            Waiters = tiny.Or(usual.Waiters, most: 3),
            RecentChanges = tiny.Or(usual.RecentChanges, most: 16),
        };

    private static Profile WithSmallLogs(Profile profile, TinyValues tiny)
    {
        var (replication, wal) = (profile.Replication, profile.Wal);
        if (tiny.Chooses())
            wal = wal with { FirstSegmentBytes = WalOptions.SmallestSegmentBytes, MaxSegmentBytes = 1024 };
        return profile with
        {
            Replication = replication with
            {
                MaxAppendBytes = tiny.Or(replication.MaxAppendBytes, most: 256),
                MaxWindowBytes = tiny.Or(replication.MaxWindowBytes, most: 512),
                MaxUnappliedBytes = tiny.Or(replication.MaxUnappliedBytes, most: 512),
                MaxRetainedBytes = tiny.Or(replication.MaxRetainedBytes, most: 4096),
            },
            GroupCommit = new(
                tiny.Or(profile.GroupCommit.MaxPendingBytes, most: 512),
                tiny.Or(profile.GroupCommit.MaxPendingRecords, most: 4)
            ),
            Wal = wal with
            {
                ReservedFreeBytes = tiny.Or(wal.ReservedFreeBytes, most: 16 << 10),
                MinShrunkBytes = tiny.Or(wal.MinShrunkBytes, most: 256),
            },
            DiskBytes = tiny.Chooses() ? (16L << 10) * (2 + profile.Ranges + tiny.UpTo(8)) : profile.DiskBytes,
        };
    }
}
