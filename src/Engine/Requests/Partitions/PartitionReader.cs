using GrainDb.Engine.Catalog;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Partitions;

/// <summary>
/// Reads a page of a partition from its replicas and merges their answers, for backups, listings and loads. Unlike the
/// read of one key it needs no replica on this node, and repairs nothing.
/// </summary>
/// <remarks>
/// A listing that waited until a replica that is far behind had stored each page would run at the pace of that repair.
/// </remarks>
internal sealed class PartitionReader(
    EventualRouter router,
    EventualPartitions partitions,
    EventualTransport transport,
    ICatalog catalog,
    TimeProvider time
)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Decides whether the answers so far are enough.</summary>
    /// <param name="counts">Whether a replica has given a page that counts.</param>
    /// <param name="endedCalls">The number of calls that have ended, with or without an answer.</param>
    public delegate bool Quorum(Predicate<Guid> counts, int endedCalls);

    /// <summary>
    /// Reads at the level of a request. It asks again while enough replicas are up, because one may be opening, be
    /// under repair, or know a newer configuration.
    /// </summary>
    /// <param name="id">The partition.</param>
    /// <param name="request">Which page. Its replica and configuration are set here.</param>
    /// <param name="level">How many replicas must answer.</param>
    /// <param name="budget">The time for all attempts.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    /// <exception cref="GrainDbException">The level is not met, or the keyspace is gone.</exception>
    public async Task<MergedPage> ReadAsync(
        RangeId id,
        StatesExport request,
        EventualLevel level,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        while (true)
        {
            if (
                partitions.Find(id) is not { } partition
                || catalog.Current!.FindActive(partition.Keyspace.Name) is null
            )
                throw new GrainDbException(
                    Failure.NotApplied(ErrorCode.KeyspaceNotFound, "the keyspace was deleted meanwhile")
                );
            var counted = router.RequireCounted(partition, level);
            var reading = TryReadAsync(
                partition,
                counted,
                request,
                (counts, _) => Levels.IsReadMet(counted, level, counts),
                awaitsOthers: false
            );
            await reading.WaitAsync(budget.Left, time, cancellationToken).Quietly();
            cancellationToken.ThrowIfCancellationRequested();
            if (reading.IsCompleted && await reading is { } page)
                return page;
            reading.Abandon();

            var areEnoughUp = Levels.IsReadMet(counted, level, replica =>
                counted.All.Any(each => each.Id == replica && transport.IsReachable(each.Node))
            );
            if (!areEnoughUp || !await budget.TryPauseAsync(Pause, cancellationToken))
                throw new GrainDbException(
                    Failure.NotApplied(
                        ErrorCode.Unavailable,
                        $"too few replicas of partition {id} of keyspace '{partition.Keyspace.Name}' "
                            + "responded for this level"
                    )
                );
            await catalog.TryRefreshAsync(budget.AtMost(RefreshTimeout), time, cancellationToken);
        }
    }

    /// <summary>Asks each replica once. Returns null if their answers are not enough.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="asked">The replicas to ask.</param>
    /// <param name="request">Which page. Its replica and configuration are set here.</param>
    /// <param name="isEnough">Which answers it needs.</param>
    /// <param name="awaitsOthers">See <see cref="QuorumAnswers.CollectAsync"/>.</param>
    public async Task<MergedPage?> TryReadAsync(
        EventualPartition partition,
        PartitionConfiguration asked,
        StatesExport request,
        Quorum isEnough,
        bool awaitsOthers
    )
    {
        var calls = asked.All.Select(async replica =>
        {
            var addressed = request with { Replica = replica.Id, Configuration = asked.Version };
            var page = await transport.ExportAsync(partition.Range.Id, replica, addressed);
            return new ReplicaPage(replica.Id, page ?? StatesPage.Refused);
        });

        // An answer that comes after the quorum can still show that one of its pages is outdated.
        if (await QuorumAnswers.CollectAsync(calls, AreEnough, time, awaitsOthers) is not { } all || !AreEnough(all))
            return null;
        return PartitionPages.Merge(
            partition.Keyspace.Conflict,
            Array.ConvertAll(PartitionPages.WithoutOutdated(all), answer => answer.Page)
        );

        bool AreEnough(ReplicaPage[] answers)
        {
            var usable = PartitionPages.WithoutOutdated(answers);
            return isEnough(id => Array.Exists(usable, each => each.Replica == id && each.Page.Counts), answers.Length);
        }
    }
}
