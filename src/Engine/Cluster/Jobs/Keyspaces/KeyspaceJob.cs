using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Keyspaces;

/// <summary>
/// Finishes what a request began. Creating one: (1) one conditional write adds the keyspace, marked as being
/// created, with its range descriptors and the ids of their replicas; (2) the nodes make their empty replicas, those
/// that are up and enough for every range to serve; (3) a second conditional write shows the keyspace. A node that was
/// down finds later that its replicas are missing, and they are replaced as after the loss of a disk. Deleting: (1) a
/// conditional write hides it; (2) its ranges are closed: they commit no more transactions, and what they decided is
/// carried out there, so that a range that is gone had nothing left to tell but aborts; a second write says so; (3)
/// every node ends its leaders and never lets these ranges lead again, so that nothing can be acknowledged by a range
/// that is about to go, whoever still routes to it; (4) a third write removes the rows, and the nodes then remove
/// replicas that no row names. A crash in between leaves the mark: the same request, or one of the live nodes, goes on.
/// The stamp of a request that may be repeated is stored with the first write. A deletion cannot be taken back, and (2)
/// needs a majority of every range, with room, so it does not begin without them. With a schedule of backups, (2) waits
/// for the next one (<see cref="KeyspaceRow.DeletedAt"/>).
/// </summary>
internal sealed partial class KeyspaceJob(
    MetaRequests catalog,
    INodes nodes,
    KeyspaceReplicas replicas,
    IRangeCloser closer,
    MajorityCheck majorities,
    HybridLogicalClock clock,
    TimeProvider time,
    ILogger<KeyspaceJob> logger
) : IJob
{
    /// <summary>Ranges that are closed at a time.</summary>
    private const int MaxClosing = 16;

    /// <summary>
    /// How long one range may take to close. One that has no quorum keeps its keyspace: it may have decided what others
    /// wait for.
    /// </summary>
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(8);

    private static readonly TimeSpan WatchInterval = TimeSpan.FromMilliseconds(200);

    public RunsOn RunsOn => RunsOn.FirstLiveNode;

    public TimeSpan Interval => TimeSpan.FromSeconds(1);

    /// <summary>A keyspace that waits for a lost node must not hold the others up.</summary>
    public int MaxAtOnce => 4;

    /// <summary>The rows of a keyspace that is being created.</summary>
    public static (CatalogRow Catalog, IEnumerable<MetaChange> Rows) RowsOfNew(
        CatalogSnapshot snapshot,
        KeyspaceDescriptor keyspace,
        RangeDescriptor[] ranges
    )
    {
        var rows = ranges
            .Select(range => MetaChange.Put(MetaRows.RangeKey(range.Id), range))
            .Prepend(MetaChange.Put(keyspace, KeyspaceState.Creating));
        return (snapshot.Catalog with { NextRangeId = snapshot.Catalog.NextRangeId + ranges.Length }, rows);
    }

    /// <summary>Not another one of the same name that was created since. A forced failover leaves it there.</summary>
    public static bool IsThere(CatalogSnapshot snapshot, KeyspaceMap map) =>
        snapshot.FindKeyspace(map.Keyspace.Name)?.Keyspace.CreatedAt == map.Keyspace.CreatedAt;

    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot) =>
        snapshot
            .KeyspaceRows.Where(row => IsUnfinished(row.State) && row.DeletedAt.IsZero)
            .Select(row => row.Keyspace.Name)
            .Select(name => new JobStep(
                name,
                stopping => FinishAsync(name, stopping),
                why => LogUnfinished(logger, name, why)
            ));

    /// <summary>Takes the next step of an unfinished keyspace. The request that began it does that too.</summary>
    /// <returns>Whether this call has shown the keyspace, or removed its last row.</returns>
    public async Task<bool> AdvanceAsync(CatalogSnapshot snapshot, KeyspaceMap map, CancellationToken cancellationToken)
    {
        switch (map.State)
        {
            case KeyspaceState.Creating:
                if (await TryPlaceAgainAsync(snapshot, map, cancellationToken))
                    return false;
                await replicas.MakeAsync(snapshot, map, cancellationToken);
                var state = map.Keyspace.RestoredTo.IsZero ? KeyspaceState.Active : KeyspaceState.Restoring;
                return await WriteAsync([MetaChange.Put(map.Keyspace with { LedAfter = snapshot.Version }, state)]);
            case KeyspaceState.Deleting:
                await RequireMajoritiesAsync(
                    map,
                    "the nodes finish that when every range has a majority",
                    cancellationToken
                );
                if (await TryCloseAsync(map, cancellationToken) is { } lastCommit)
                    await WriteAsync(RowsOfClosed(snapshot, map.Keyspace, lastCommit));
                return false;
            case KeyspaceState.Closed:
                await replicas.RetireAsync(snapshot, map, cancellationToken);
                var (rows, isLast) = KeyspaceRemoval.Next(snapshot, map);
                return await WriteAsync(rows) && isLast;
            default:
                throw new ArgumentException($"keyspace '{map.Keyspace.Name}' is {map.State}", nameof(map));
        }

        Task<bool> WriteAsync(IEnumerable<MetaChange> changes) =>
            catalog.TryChangeAsync(snapshot, snapshot.Catalog, changes, cancellationToken);
    }

    /// <inheritdoc cref="MajorityCheck.RequireAsync" path="/exception"/>
    public Task RequireMajoritiesAsync(
        KeyspaceMap map,
        string refusal,
        CancellationToken cancellationToken,
        DeletionRoom? room = null
    ) =>
        majorities.RequireAsync(
            view => view.FindKeyspace(map.Keyspace.Name) is { State: not KeyspaceState.Closed } now ? now.Ranges : [],
            refusal,
            cancellationToken,
            room
        );

    [LoggerMessage(
        1201,
        LogLevel.Warning,
        "keyspace {Keyspace} cannot be created or deleted yet: {Reason} "
            + "(if this repeats, start the nodes that are down)",
        EventName = "KeyspaceUnfinished"
    )]
    public static partial void LogUnfinished(ILogger logger, string keyspace, string reason);

    private static bool IsUnfinished(KeyspaceState state) =>
        state is not (KeyspaceState.Active or KeyspaceState.Restoring);

    private IEnumerable<MetaChange> RowsOfClosed(
        CatalogSnapshot snapshot,
        KeyspaceDescriptor keyspace,
        Timestamp lastCommit
    )
    {
        yield return MetaChange.Put(keyspace, KeyspaceState.Closed);
        foreach (var row in LostIdempotencyKeys.RowsOfDeletion(snapshot, keyspace, clock.Now()))
            yield return row;
        if (!lastCommit.IsZero)
            yield return snapshot.DeletedCommits.Note(snapshot, keyspace.Name, lastCommit);
    }

    private async Task FinishAsync(string name, CancellationToken stopping)
    {
        while (
            await catalog.RefreshAsync(stopping) is var snapshot
            && snapshot.FindKeyspace(name) is { AwaitsBackup: false } map
            && IsUnfinished(map.State)
        )
            await AdvanceAsync(snapshot, map, stopping);
    }

    /// <summary>
    /// Nodes died before they made their replicas, so many that a range could not be led before they are back, if ever:
    /// live ones take their places. Nobody leads a range of a keyspace that is being created, so there is nothing to
    /// lose. The ranges get new ids, and what was made for the old ones goes as after a deletion.
    /// </summary>
    /// <returns>Whether it was tried: look again.</returns>
    private async Task<bool> TryPlaceAgainAsync(
        CatalogSnapshot snapshot,
        KeyspaceMap map,
        CancellationToken cancellationToken
    )
    {
        if (RegionRules.RegionOf(snapshot, map) is not { } region)
            return false;
        var down = await replicas.FindDownAsync(snapshot, cancellationToken);
        if (KeyspacePlacement.FindStarved(map.Keyspace.Family, map.Ranges, down) is null)
            return false;
        var ranges = KeyspacePlacement.Place(
            snapshot,
            map.Keyspace,
            region,
            [.. map.Ranges.Select(range => range.Start)],
            down,
            nodes.NewId
        );
        if (
            KeyspacePlacement.FindStarved(map.Keyspace.Family, ranges, down) is not null
            || ranges.Zip(map.Ranges).Any(pair => pair.First.Replicas.Length < pair.Second.Replicas.Length)
        )
            return false;
        var (catalogRow, rows) = RowsOfNew(snapshot, map.Keyspace, ranges);
        await catalog.TryChangeAsync(
            snapshot,
            catalogRow,
            map.Ranges.Select(range => MetaChange.Delete(MetaRows.RangeKey(range.Id))).Concat(rows),
            cancellationToken
        );
        return true;
    }

    /// <summary>
    /// Returns the last commit that the ranges remember, or zero. Returns null if another node has closed them
    /// meanwhile. They then get no leader, and this node would wait for one in vain.
    /// </summary>
    private async Task<Timestamp?> TryCloseAsync(KeyspaceMap map, CancellationToken cancellationToken)
    {
        var lastCommit = Timestamp.Zero;
        using var needed = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var token = needed.Token;
        Action giveUp = needed.Cancel; // CancelAsync would leave the caller's context
        foreach (var ranges in map.Keyspace.Family == KeyspaceFamily.Strong ? map.Ranges.Chunk(MaxClosing) : [])
        {
            var closing = Task.WhenAll(ranges.Select(range => CloseAsync(range.Id)));

            // A delay that is cancelled would continue WhenAny on the thread pool. The token ends the closing instead.
            while (await Task.WhenAny(closing, Task.Delay(WatchInterval, time, CancellationToken.None)) != closing)
            {
                cancellationToken.ThrowIfCancellationRequested();
                var snapshot = await catalog.RefreshAsync(cancellationToken);
                if (
                    !IsThere(snapshot, map)
                    || snapshot.FindKeyspace(map.Keyspace.Name)!.State != KeyspaceState.Deleting
                )
                {
                    giveUp();
                    return null;
                }
            }

            foreach (var closed in await closing)
            {
                if (closed.Failure is { } failure)
                    throw new GrainDbException(failure);
                lastCommit = Timestamp.Later(lastCommit, closed.Outcome.GetValueOrDefault());
            }
        }

        return lastCommit;

        async Task<RangeDecision> CloseAsync(RangeId range) =>
            await closer.CloseAsync(range, CloseTimeout, token) is { } failure
                ? RangeDecision.Failed(failure)
                : await closer.FindLastCommitAsync(range, CloseTimeout, token);
    }
}
