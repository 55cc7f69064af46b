using GrainDb.Engine.Time;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Ranges;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Grains.Changes;

/// <summary>Opens change feeds on this node.</summary>
internal sealed class ChangeFeed(MetaCache meta, MetaRequests requests, RangeCalls calls, HybridLogicalClock clock, TimeProvider time) : IChangeFeed
{
    private int _open;

    /// <summary>The number of open feeds.</summary>
    public int Open => Volatile.Read(ref _open);

    public async ValueTask<ChangeFeedOpening> OpenAsync(ChangeFeedQuery query, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var budget = new TimeBudget(time, timeout);
        try
        {
            var from = query.From.GetValueOrDefault().Incarnation;
            if (await FindAsync(query.Keyspace, from, timeout, cancellationToken) is not { } map)
            {
                return Failed(from != 0
                    ? Failure.NotApplied(ErrorCode.CursorCompacted, $"keyspace '{query.Keyspace}' was deleted, so this cursor cannot continue")
                    : Failure.NotApplied(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{query.Keyspace}'"));
            }

            if (map.Keyspace.Family != KeyspaceFamily.Strong)
                return Failed(Failure.NotApplied(ErrorCode.UnsupportedForFamily, $"keyspace '{query.Keyspace}' is eventual; only strong keyspaces have change feeds"));
            if (TryBegin(query, map, out var begin) is { } failure)
                return Failed(failure);
            Interlocked.Increment(ref _open);
            var stream = new ChangeStream(query, begin, map, calls, clock, time, onClosed: () => Interlocked.Decrement(ref _open));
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
    /// Finds the keyspace. If this node's view lacks it, or has an older keyspace of the same name than the cursor, the view may be outdated: then it is
    /// refreshed.
    /// </summary>
    private async Task<KeyspaceMap?> FindAsync(string keyspace, long incarnation, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (meta.Current?.FindActive(keyspace) is { } known && IncarnationOf(known) >= incarnation)
            return known;
        try
        {
            return (await requests.RefreshAsync(cancellationToken).WaitAsync(timeout, time, cancellationToken)).FindActive(keyspace);
        }
        catch (TimeoutException)
        {
            throw new GrainDbException(Failure.NotApplied(ErrorCode.Unavailable, "the meta range did not answer in time"));
        }
    }

    /// <summary>Determines the position at which the feed begins.</summary>
    /// <returns>Why the feed cannot begin there; null if it can.</returns>
    private Failure? TryBegin(ChangeFeedQuery query, KeyspaceMap map, out FeedPosition begin)
    {
        var incarnation = IncarnationOf(map);
        var restored = map.Keyspace.RestoredTo.IsZero ? Timestamp.Zero : map.Keyspace.CreatedAt;
        clock.TryReceive(restored);
        begin = query.From ?? new(clock.Now(), Delivered: 0, incarnation);
        if (begin.Timestamp < restored)
            return Failure.NotApplied(ErrorCode.CursorCompacted, $"keyspace '{query.Keyspace}' was restored from a backup after this position, so read the keyspace again");
        if (begin.Incarnation != 0 && begin.Incarnation != incarnation)
            return OtherKeyspace(query.Keyspace);
        if (!clock.TryReceive(begin.Timestamp))
            return Failure.NotApplied(ErrorCode.InvalidRequest, $"{begin.Timestamp} is in the future; start at a cursor that a feed returned, or at the present");
        begin = begin with { Incarnation = incarnation };
        return null;
    }

    /// <summary>
    /// Identifies a keyspace among those that had the same name. Its first range works as an id: range ids are never used again, and a split leaves the lower
    /// part its id.
    /// </summary>
    public static long IncarnationOf(KeyspaceMap map) => map.Ranges[0].Id.Value;

    public static Failure OtherKeyspace(string keyspace) =>
        Failure.NotApplied(ErrorCode.CursorCompacted, $"keyspace '{keyspace}' was deleted and created again: this cursor cannot continue, so read the keyspace again");

    private static ChangeFeedOpening Failed(Failure failure) => new(failure, null);
}
