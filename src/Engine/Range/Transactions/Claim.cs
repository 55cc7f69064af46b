using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// A coordinator's places in the <see cref="KeyQueue"/>s of its keys. All coordinators enter queues in the order of
/// their ranges, so none waits for another in a circle. Disposing it releases the keys. Thread-safe once it is taken.
/// </summary>
/// <remarks>
/// The first read of a busy key does not queue by itself. The delegate has started by then, so the commits for which it
/// would wait are after its <c>unchangedSince</c>, and it would lose anyway.
/// </remarks>
internal sealed class Claim : IDisposable
{
    /// <summary>The queues end a wait before this.</summary>
    private static readonly TimeSpan Timeout = KeyQueue.LongestWait + TimeSpan.FromMilliseconds(250);

    /// <summary>A queue that has not answered after this time has failed.</summary>
    private static readonly TimeSpan Overdue = KeyQueue.LongestWait + TimeSpan.FromMilliseconds(125);

    private readonly CoordinatorContext _context;
    private readonly Place[] _places;
    private long _takenAt;

    private Claim(CoordinatorContext context, Place[] places) => (_context, _places) = (context, places);

    public bool HasWaited => Array.Exists(_places, place => place.Waited is not null);

    public bool HasLapsed => _context.Time.GetElapsedTime(_takenAt) >= KeyQueue.LongestHold;

    /// <summary>Cryptographic, so that nobody finds a key in their own scope that delays one outside it.</summary>
    public static ulong HashOf(ConflictKey key)
    {
        Span<byte> digest = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData([.. Encoding.UTF8.GetBytes(key.Keyspace), 0, .. key.Key.Span], digest);
        return BinaryPrimitives.ReadUInt64LittleEndian(digest);
    }

    /// <summary>
    /// Waits for some keys, each in its own queue, so that it meets all other claims of them. It waits for at most half
    /// of a request's time. Only its token fails it.
    /// </summary>
    /// <param name="context">The node's context.</param>
    /// <param name="wanted">The keys.</param>
    /// <param name="lastDuration">See <see cref="RangeClaim.LastDuration"/>.</param>
    /// <param name="budget">The request's time.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>Null if no queue is there for the keys, or if the claim would lapse before its commit.</returns>
    public static Task<Claim?> TakeAsync(
        CoordinatorContext context,
        IEnumerable<(ConflictKey Name, bool IsShared)> wanted,
        TimeSpan lastDuration,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) =>
        CoordinatorFaults.OneQueue
            ? TakeInFirstQueueAsync(context, wanted, budget, cancellationToken)
            : EnterAsync(
                context,
                lastDuration < KeyQueue.LongestHold ? Claimable(context, wanted) : [],
                context.QueueOf,
                lastDuration,
                budget,
                cancellationToken
            );

    /// <summary>
    /// The same in one round trip, in the queue of the smallest key. That is enough for a transaction without a
    /// snapshot: others cannot starve it, and it queues only to spare its equals an abort.
    /// </summary>
    public static Task<Claim?> TakeInFirstQueueAsync(
        CoordinatorContext context,
        IEnumerable<(ConflictKey Name, bool IsShared)> wanted,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var keys = Claimable(context, wanted);
        var queue = keys is [var first, ..] ? context.QueueOf(first.Name) : null;
        return EnterAsync(context, keys, _ => queue, TimeSpan.Zero, budget, cancellationToken);
    }

    public void Dispose() => Release(isAbandoned: false);

    /// <param name="isAbandoned">See <see cref="RangeClaim.IsAbandoned"/>.</param>
    public void Release(bool isAbandoned)
    {
        foreach (var place in _places)
            Release(place, isAbandoned);
    }

    /// <summary>Returns the keys that count, with the smallest first.</summary>
    private static List<(ConflictKey Name, bool IsShared)> Claimable(
        CoordinatorContext context,
        IEnumerable<(ConflictKey Name, bool IsShared)> wanted
    ) =>
        [
            .. wanted
                .Where(key => MayClaim(context, key.Name.Keyspace))
                .Take(TransactionLimits.MaxClaimedKeys)
                .OrderBy(key => key.Name.Keyspace, StringComparer.Ordinal)
                .ThenBy(key => key.Name.Key, KeyComparer.Instance),
        ];

    /// <summary>A conflict can name the record of a saga's step, for which nobody else queues.</summary>
    private static bool MayClaim(CoordinatorContext context, string keyspace) =>
        (context.MayWriteSystem || !WriteRules.IsSystem(keyspace))
        && context.EvaluatingRoutesOf(keyspace) is { Keyspace.Family: KeyspaceFamily.Strong };

    private static async Task<Claim?> EnterAsync(
        CoordinatorContext context,
        List<(ConflictKey Name, bool IsShared)> keys,
        Func<ConflictKey, RangeId?> queueOf,
        TimeSpan lastDuration,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        Place[] places =
        [
            .. keys.GroupBy(key => queueOf(key.Name))
                .Where(group => group.Key is not null)
                .OrderBy(group => group.Key!.Value.Value)
                .Select(group => new Place(
                    group.Key!.Value,
                    group.First().Name.Keyspace,
                    context.NewId(),
                    [.. group.Select(key => new ClaimedKey(HashOf(key.Name), key.IsShared)).DistinctBy(key => key.Hash)]
                )),
        ];
        if (places.Length == 0)
            return null;
        foreach (var place in places)
            context.Contention.CountClaim(place.Keys, 1);
        var claim = new Claim(context, places);
        var (timeout, began) = (budget.Left / 2 < Timeout ? budget.Left / 2 : Timeout, context.Time.GetTimestamp());
        foreach (var place in places)
        {
            var left = timeout - context.Time.GetElapsedTime(began);
            if (
                left > TimeSpan.Zero
                && !cancellationToken.IsCancellationRequested
                && !context.Contention.IsAvoided(place.Queue, context.Time)
            )
                await claim.WaitAsync(place, lastDuration, left, cancellationToken);
            if (place.GrantedAt is null)
                claim.Release(place, isAbandoned: false);
        }

        claim._takenAt = context.Time.GetTimestamp();
        if (!cancellationToken.IsCancellationRequested)
            return Array.Exists(places, place => place.IsAsked) ? claim : null;
        claim.Release(isAbandoned: true);
        throw new OperationCanceledException(cancellationToken);
    }

    private async Task WaitAsync(
        Place place,
        TimeSpan lastDuration,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var (time, began) = (_context.Time, _context.Time.GetTimestamp());
        var held = Array.FindAll(_places, other => other is { GrantedAt: not null, IsReleased: false });
        place.IsAsked = true;
        var asking = _context.AskQueue(
            place.Queue,
            new(place.Id, place.Keys, _context.Clock.Last)
            {
                LastDuration = lastDuration,
                HoldsOthers = Array.Exists(held, other => other.Waited is not null),
            }
        );

        // A much slower holder of this queue must not also stop the users of the keys that it holds already.
        var patience = KeyQueue.StallingHold + (2 * lastDuration);
        if (held.Length > 0 && patience < timeout)
        {
            await asking.WaitAsync(patience, time, cancellationToken).Quietly();
            foreach (var other in asking.IsCompleted ? [] : held)
                Release(other, isAbandoned: false);
        }

        if (timeout - time.GetElapsedTime(began) is var left && left > TimeSpan.Zero)
            await asking.WaitAsync(left, time, cancellationToken).Quietly();
        if (asking.IsCompletedSuccessfully && await asking is { Failure: null } answer)
        {
            _context.Clock.TryReceive(answer.Clock);
            place.Waited = answer.HasWaited ? time.GetElapsedTime(began) : null;
            place.GrantedAt = answer.IsDenied ? null : time.GetTimestamp();
            return;
        }

        // A short timeout of one caller says nothing about the queue.
        if (asking.IsCompleted || (timeout >= Overdue && !cancellationToken.IsCancellationRequested))
            _context.Contention.Avoid(place.Queue, time);
        else
            place.Waited = time.GetElapsedTime(began);
        asking.Abandon();
    }

    private void Release(Place place, bool isAbandoned)
    {
        if (!place.TryRelease())
            return;
        _context.Contention.CountClaim(place.Keys, -1);
        if (place.IsAsked)
            _context
                .AskQueue(place.Queue, new(place.Id, [], _context.Clock.Last) { IsAbandoned = isAbandoned })
                .Abandon();
        var end = place.GrantedAt switch
        {
            null => ClaimEnd.Denied,
            { } since when _context.Time.GetElapsedTime(since) >= KeyQueue.LongestHold => ClaimEnd.Lapsed,
            _ => isAbandoned ? ClaimEnd.Abandoned : ClaimEnd.Released,
        };
        TransactionInstruments.ClaimEnded(place.Keyspace, end, place.Waited);
    }

    /// <summary>The keys of a claim that have the same queue.</summary>
    private sealed class Place(RangeId queue, string keyspace, TransactionId id, ClaimedKey[] keys)
    {
        private int _isReleased;

        public RangeId Queue => queue;
        public string Keyspace => keyspace;
        public TransactionId Id => id;
        public ClaimedKey[] Keys => keys;
        public bool IsAsked { get; set; }
        public TimeSpan? Waited { get; set; }
        public long? GrantedAt { get; set; }

        public bool IsReleased => Volatile.Read(ref _isReleased) == 1;

        /// <summary>True only for the first caller.</summary>
        public bool TryRelease() => Interlocked.Exchange(ref _isReleased, 1) == 0;
    }
}
