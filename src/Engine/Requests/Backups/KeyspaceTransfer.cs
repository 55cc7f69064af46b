using GrainDb.Engine.Catalog;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Partitions;
using GrainDb.Engine.Records;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Reads and writes the content of whole keyspaces for a job. Each page is routed anew by its key, so ranges may split,
/// move and change leaders meanwhile.
/// </summary>
internal sealed class KeyspaceTransfer(
    CatalogCache catalog,
    RangeRouter router,
    EventualPartitions partitions,
    EventualTransport transport,
    PartitionReader reader,
    TimeProvider time
)
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Finds the same keyspace with the same history in a newer view.</summary>
    public static KeyspaceMap Find(CatalogSnapshot snapshot, KeyspaceMap map) =>
        snapshot.FindKeyspace(map.Keyspace.Name) switch
        {
            ({ IsGoing: false } or { AwaitsBackup: true }) and var found when found.HistoryId == map.HistoryId => found,
            { IsGoing: false } found when found.GivenUpAt > map.GivenUpAt => throw GivenUp(map.Keyspace.Name),
            { IsGoing: false } found when found.Keyspace.CreatedAt == map.Keyspace.CreatedAt => throw BackupFailures.Of(
                ErrorCode.BackupConflict,
                $"keyspace '{map.Keyspace.Name}' was failed over by force meanwhile"
            ),
            _ => throw Deleted(map.Keyspace.Name),
        };

    public static GrainDbException GivenUp(string keyspace) =>
        BackupFailures.Of(ErrorCode.BackupConflict, $"damaged keys of keyspace '{keyspace}' were given up meanwhile");

    /// <summary>
    /// Whether enough replicas have restored states: a majority in every region, because a read at level local asks
    /// only its own.
    /// </summary>
    public static bool IsRestored(CatalogSnapshot snapshot, RangeDescriptor partition, Predicate<Guid> hasStates) =>
        PartitionPages.IsQuorum(
            new PartitionConfiguration(partition.Generation, partition.Replicas, [], [])
            {
                Regions = PartitionCopies.RegionsOf(snapshot, partition.Nodes),
            },
            hasStates
        );

    /// <summary>
    /// Reads a keyspace as <see cref="RangeExport"/> says. An eventual one has no timestamps: it is read as it is.
    /// </summary>
    public IAsyncEnumerable<ExportPage> ReadAsync(
        BackupProgress progress,
        KeyspaceMap map,
        Timestamp after,
        Timestamp upTo,
        bool changesOnly
    ) =>
        map.Keyspace.Family == KeyspaceFamily.Strong
            ? ReadRangesAsync(progress, map, new([], Timestamp.Max, after, upTo, changesOnly, Generation: 0))
            : ReadPartitionsAsync(progress, map, ofAll: false);

    /// <summary>
    /// Reads all versions, and misses no acknowledged write. One replica alone can acknowledge an eventual write, so
    /// all that are not lost must answer.
    /// </summary>
    public IAsyncEnumerable<ExportPage> ReadEveryWriteAsync(BackupProgress progress, KeyspaceMap map, Timestamp upTo) =>
        map.Keyspace.Family == KeyspaceFamily.Strong
            ? ReadAsync(progress, map, Timestamp.Zero, upTo, changesOnly: false)
            : ReadPartitionsAsync(progress, map, ofAll: true);

    /// <summary>
    /// The digest of an eventual keyspace, for which no key is read. Null for a strong keyspace, and while replicas
    /// differ or no quorum answers.
    /// </summary>
    public async Task<string?> DigestAsync(BackupProgress progress, KeyspaceMap map)
    {
        if (map.Keyspace.Family != KeyspaceFamily.Eventual)
            return null;
        var roots = new List<ExchangeAnswer?[]>();
        foreach (var range in map.Ranges)
        {
            roots.Add(await progress.RetryAsync(() => ReadRootsAsync(range)));
            if (PartitionDigests.Of([roots[^1]]) is null)
                return null;
        }

        return PartitionDigests.Of(roots);
    }

    /// <summary>
    /// Makes versions durable on a quorum, in a keyspace that is being restored. Such a keyspace neither splits nor
    /// moves.
    /// </summary>
    public async Task WriteAsync(BackupProgress progress, KeyspaceMap map, IEnumerable<MvccRow> rows)
    {
        var isStrong = map.Keyspace.Family == KeyspaceFamily.Strong;
        foreach (var ofRange in rows.GroupBy(row => map.IndexOf((isStrong ? row.Key : map.RoutingKeyOf(row.Key)).Span)))
        {
            var versions = VersionBlock.Encode(ofRange);
            await (
                isStrong
                    ? ImportAsync(progress, map, ofRange.Key, versions, Timestamp.Zero)
                    : progress.RetryAsync(() =>
                        MergeAsync(
                            Find(catalog.Current!, map).Ranges[ofRange.Key],
                            [.. ofRange.Select(row => new KeyState(row.Key, row.Version.Value))]
                        )
                    )
            );
            await progress.PassAsync(versions.Length);
        }
    }

    /// <summary>
    /// Ends the import of a strong keyspace. It refuses reads before <paramref name="historyFrom"/>, whose versions the
    /// backup lacks.
    /// </summary>
    public async Task SealAsync(BackupProgress progress, KeyspaceMap map, Timestamp historyFrom)
    {
        for (var index = 0; index < map.Ranges.Count; index++)
            await ImportAsync(progress, map, index, [], Timestamp.Later(historyFrom, Timestamp.Zero.Next));
    }

    private async IAsyncEnumerable<ExportPage> ReadRangesAsync(
        BackupProgress progress,
        KeyspaceMap map,
        RangeExport request
    )
    {
        while (true)
        {
            var page = await CallAsync(progress, map, request.Key, (leader, generation) =>
                leader.ExportAsync(request with { Generation = generation })
            );
            yield return page;
            if (page.NextKey is null)
                yield break;
            request = request with { Key = page.NextKey, Version = page.NextVersion };
        }
    }

    private Task<Failure?> ImportAsync(
        BackupProgress progress,
        KeyspaceMap map,
        int index,
        byte[] versions,
        Timestamp threshold
    ) =>
        CallAsync(progress, map, map.Ranges[index].Start, (leader, generation) =>
            leader.ImportAsync(new(versions, threshold, generation))
        );

    /// <summary>Calls the leader of a key. Imports are idempotent, so they are repeated like reads.</summary>
    private Task<T> CallAsync<T>(
        BackupProgress progress,
        KeyspaceMap map,
        byte[] key,
        Func<IKeyRange, long, ValueTask<T>> call
    )
        where T : IFailable<T>? =>
        progress.RetryAsync(async () =>
        {
            var result = await router.RunAsync(
                RequestKind.Read,
                snapshot =>
                {
                    var range = Find(snapshot, map).Find(key);
                    return call(router.Leader(range.Id), range.Generation);
                },
                CallTimeout,
                progress.Stopping,
                snapshot => [snapshot.FindActive(map.Keyspace.Name)?.Find(key)]
            );
            return result?.Failure is { } failure ? throw new GrainDbException(failure) : result;
        });

    private async IAsyncEnumerable<ExportPage> ReadPartitionsAsync(BackupProgress progress, KeyspaceMap map, bool ofAll)
    {
        foreach (var range in map.Ranges)
        {
            ReadOnlyMemory<byte> after = default;
            do
            {
                var page = await progress.RetryAsync(() => ReadReplicasAsync(range, after, ofAll));
                yield return new() { Versions = VersionBlock.Encode([.. ToVersions(page)]) };
                after = page.Next;
            } while (!after.IsEmpty);
        }
    }

    /// <summary>A backup keeps each state as the value of a version.</summary>
    private static IEnumerable<MvccRow> ToVersions(MergedPage page)
    {
        foreach (var (key, state) in page.States)
        {
            if (DottedSetCodec.Decode(state) is { Siblings.Count: > 0 } set)
                yield return new(key, new(set.NewestTimestamp, IsTombstone: false, Timestamp.Zero, state));
        }
    }

    private async Task<ExchangeAnswer?[]> ReadRootsAsync(RangeDescriptor range)
    {
        var configuration = partitions.Find(range.Id)?.Configuration ?? throw Deleted(range.Keyspace);
        var requests = configuration.All.Select(async replica =>
            (
                replica.Id,
                Answer: await transport.OpenExchangeAsync(
                    range.Id,
                    replica,
                    new(replica.Id, configuration.Version, Epoch: 0)
                )
            )
        );
        var answers = await QuorumAnswers.CollectAsync(
            requests,
            some =>
                HasHeardEnough(range, configuration, some.Length)
                && PartitionPages.IsQuorum(configuration, id =>
                    Array.Exists(some, each => each.Id == id && PartitionDigests.Counts(each.Answer))
                ),
            time
        );

        // Without a quorum there is no digest. The read of the keys then waits for one, or says what is missing.
        return [.. (answers ?? []).Select(each => each.Answer)];
    }

    private async Task<MergedPage> ReadReplicasAsync(RangeDescriptor range, ReadOnlyMemory<byte> after, bool ofAll)
    {
        var partition = partitions.Find(range.Id) ?? throw Deleted(range.Keyspace);
        var configuration = partition.Configuration;
        var needed = configuration
            .Members.Where(replica => ofAll && !catalog.Current!.Lost.Contains(replica.Node))
            .ToList();
        var request = new StatesExport(Replica: default, Configuration: 0, after);
        if (await reader.TryReadAsync(partition, configuration, request, AreEnough, awaitsOthers: true) is { } page)
            return page;
        throw ofAll
            ? BackupFailures.Of(
                ErrorCode.Unavailable,
                $"partition {range.Id} of keyspace '{range.Keyspace}': "
                    + "a replica does not respond, and a restore of everything needs all nodes"
            )
            : NoQuorum(range);

        bool AreEnough(Predicate<Guid> counts, int endedCalls) =>
            HasHeardEnough(range, configuration, endedCalls)
            && PartitionPages.IsQuorum(configuration, counts)
            && needed.TrueForAll(replica => counts(replica.Id));
    }

    /// <summary>
    /// No later backup reads a deleted keyspace, and a slow replica may have writes that no other has. So each call
    /// must have ended, with an answer or by its time limit.
    /// </summary>
    private bool HasHeardEnough(RangeDescriptor range, PartitionConfiguration configuration, int endedCalls) =>
        catalog.Current!.FindKeyspace(range.Keyspace) is not { AwaitsBackup: true }
        || endedCalls == configuration.All.Count;

    /// <summary>
    /// The epoch is 0, because a hidden partition forgets no tombstones. A replica that misses states gets them by
    /// comparison once the keyspace serves.
    /// </summary>
    private async Task MergeAsync(RangeDescriptor range, KeyState[] states)
    {
        var requests = range.Replicas.Select(async replica =>
            (
                replica.Id,
                IsDone: await transport.MergeAsync(
                    range.Id,
                    replica,
                    new(replica.Id, range.Generation, Epoch: 0, states)
                )
                    is { Outcome: EventualOutcome.Done }
            )
        );
        if (
            await QuorumAnswers.CollectAsync(
                requests,
                some =>
                    IsRestored(catalog.Current!, range, id =>
                        Array.Exists(some, answer => answer.IsDone && answer.Id == id)
                    ),
                time
            )
            is null
        )
            throw NoQuorum(range);
    }

    private static GrainDbException NoQuorum(RangeDescriptor range) =>
        BackupFailures.Of(
            ErrorCode.Unavailable,
            $"partition {range.Id} of keyspace '{range.Keyspace}': "
                + "fewer than a majority of its replicas respond in some region"
        );

    private static GrainDbException Deleted(string keyspace) =>
        BackupFailures.Of(ErrorCode.BackupConflict, $"keyspace '{keyspace}' was deleted meanwhile");
}
