using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Feeds;

/// <summary>Opens change feeds on this node.</summary>
internal sealed class ChangeFeed(
    ICatalog catalog,
    MetaRequests requests,
    RangeRouter router,
    INodes nodes,
    HybridLogicalClock clock,
    TimeProvider time
) : IChangeFeed
{
    private readonly FeedContext _context = new(router, nodes, clock, time);
    private int _open;

    /// <summary>The number of open feeds.</summary>
    public int Open => Volatile.Read(ref _open);

    public async ValueTask<ChangeFeedOpening> OpenAsync(
        ChangeFeedQuery query,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        try
        {
            var from = query.From.GetValueOrDefault().Incarnation;
            if (await FindAsync(query.Keyspace, from, timeout, cancellationToken) is not { } map)
            {
                return Failed(
                    from != 0
                        ? Failure.NotApplied(
                            ErrorCode.CursorCompacted,
                            $"keyspace '{query.Keyspace}' was deleted, so this cursor cannot continue"
                        )
                        : Failure.NotApplied(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{query.Keyspace}'")
                );
            }

            if (map.Keyspace.Family != KeyspaceFamily.Strong)
                return Failed(
                    Failure.NotApplied(
                        ErrorCode.UnsupportedForFamily,
                        $"keyspace '{query.Keyspace}' is eventual; only strong keyspaces have change feeds"
                    )
                );
            if (TryBegin(query, map, out var begin) is { } failure)
                return Failed(failure);
            Interlocked.Increment(ref _open);
            var stream = new ChangeStream(query, begin, map, _context, onClosed: () =>
                Interlocked.Decrement(ref _open)
            );
            try
            {
                if (await stream.OpenAsync(budget.Left, cancellationToken) is not { } refused)
                    return new(null, stream);
                await stream.DisposeAsync();
                return Failed(refused);
            }
            catch
            {
                await stream.DisposeAsync();
                throw;
            }
        }
        catch (GrainDbException exception)
        {
            return Failed(exception.Failure);
        }
    }

    /// <summary>
    /// Finds the keyspace. If this node's view lacks it, or has an older keyspace of the same name than the cursor, the
    /// view may be outdated: then it is refreshed.
    /// </summary>
    private async Task<KeyspaceMap?> FindAsync(
        string keyspace,
        long incarnation,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (catalog.Current?.FindActive(keyspace) is { } known && known.HistoryId >= incarnation)
            return known;
        try
        {
            return (
                await requests.RefreshAsync(cancellationToken).WaitAsync(timeout, time, cancellationToken)
            ).FindActive(keyspace);
        }
        catch (TimeoutException)
        {
            throw new GrainDbException(
                Failure.NotApplied(ErrorCode.Unavailable, "the catalog did not respond in time")
            );
        }
    }

    /// <summary>Determines the position at which the feed begins.</summary>
    /// <returns>Why the feed cannot begin there; null if it can.</returns>
    private Failure? TryBegin(ChangeFeedQuery query, KeyspaceMap map, out FeedPosition begin)
    {
        var incarnation = map.HistoryId;
        var restored = map.Keyspace.RestoredTo.IsZero ? Timestamp.Zero : map.Keyspace.CreatedAt;
        clock.TryReceive(Timestamp.Later(restored, Timestamp.Later(map.Keyspace.FailedOverAt, map.GivenUpAt)));
        begin = query.From ?? new(clock.Now(), Delivered: 0, incarnation);
        if (begin.Timestamp < restored)
            return Failure.NotApplied(
                ErrorCode.CursorCompacted,
                $"keyspace '{query.Keyspace}' was restored from a backup after this position, "
                    + "so read the keyspace again"
            );
        if (CheckPosition(map, begin) is { } gone)
            return gone;
        if (!clock.TryReceive(begin.Timestamp))
            return Failure.NotApplied(
                ErrorCode.InvalidRequest,
                $"{begin.Timestamp} is in the future; start at a cursor that a feed returned, or at the present"
            );
        begin = begin with { Incarnation = incarnation };
        return null;
    }

    /// <summary>
    /// Returns why a feed cannot go on from a position: it is of an earlier keyspace, or the reader may have seen lost
    /// writes or keys that were given up. Null if it can.
    /// </summary>
    public static Failure? CheckPosition(KeyspaceMap map, FeedPosition position)
    {
        if (position.Incarnation == map.HistoryId)
            return null;

        // A feed goes on until its node learns of the loss, so the timestamp of its cursor may be after the loss.
        // Only its incarnation tells that the reader has not been told.
        if ((position.Incarnation == 0 ? position.Timestamp.Value : (ulong)position.Incarnation) < map.GivenUpAt.Value)
            return Failure.NotApplied(
                ErrorCode.CursorCompacted,
                $"damaged keys of keyspace '{map.Keyspace.Name}' were given up at {map.GivenUpAt}, "
                    + "so read the keyspace again"
            );
        var later = map
            .Failovers.Where(failover =>
                position.Incarnation == 0
                    ? position.Timestamp <= failover.SwitchedAt
                    : position.Incarnation < (long)failover.SwitchedAt.Value
            )
            .ToList();
        if (position.Incarnation != 0 && (later.Count == 0 || position.Timestamp < map.Keyspace.CreatedAt))
            return OtherKeyspace(map.Keyspace.Name);
        return later.Find(failover => position.Timestamp > failover.UpTo) is { } lost
            ? Failure.NotApplied(
                ErrorCode.CursorCompacted,
                $"a failover or recovery took the writes after {lost.UpTo} from keyspace '{map.Keyspace.Name}', "
                    + "so read the keyspace again"
            )
            : null;
    }

    private static Failure OtherKeyspace(string keyspace) =>
        Failure.NotApplied(
            ErrorCode.CursorCompacted,
            $"keyspace '{keyspace}' was deleted and created again: "
                + "this cursor cannot continue, so read the keyspace again"
        );

    private static ChangeFeedOpening Failed(Failure failure) => new(failure, null);
}
