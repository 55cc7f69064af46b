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

/// <summary>A coordinator's place in a <see cref="KeyQueue"/>. Disposing it releases the keys. Thread-safe.</summary>
internal sealed class Claim : IDisposable
{
    /// <summary>The queue ends a wait before this.</summary>
    private static readonly TimeSpan Timeout = KeyQueue.LongestWait + TimeSpan.FromMilliseconds(250);

    private readonly CoordinatorContext _context;
    private readonly RangeId _queue;
    private readonly RangeClaim _request;
    private int _isReleased;
    private long _grantedAt;

    private Claim(CoordinatorContext context, RangeId queue, ClaimedKey[] keys) =>
        (_context, _queue, _request) = (context, queue, new(context.NewId(), keys, context.Clock.Last));

    public bool HasWaited { get; private set; }

    public bool HasLapsed => _context.Time.GetElapsedTime(_grantedAt) >= KeyQueue.LongestHold;

    /// <summary>Cryptographic, so that nobody finds a key in their own scope that delays one outside it.</summary>
    public static ulong HashOf(ConflictKey key)
    {
        Span<byte> digest = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData([.. Encoding.UTF8.GetBytes(key.Keyspace), 0, .. key.Key.Span], digest);
        return BinaryPrimitives.ReadUInt64LittleEndian(digest);
    }

    /// <summary>Waits for some keys, for at most half of a request's time. Only its token fails it.</summary>
    /// <returns>Null if no queue is there for them.</returns>
    public static async Task<Claim?> TakeAsync(
        CoordinatorContext context,
        IEnumerable<(ConflictKey Name, bool IsShared)> wanted,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var keys = wanted
            .Where(key => MayClaim(context, key.Name.Keyspace))
            .Take(TransactionLimits.MaxClaimedKeys)
            .ToList();
        if (keys.Count == 0)
            return null;
        var first = keys.Select(key => key.Name)
            .OrderBy(key => key.Keyspace, StringComparer.Ordinal)
            .ThenBy(key => key.Key, KeyComparer.Instance)
            .First();
        if (context.QueueOf(first) is not { } queue || context.Contention.IsAvoided(queue, context.Time))
            return null;
        var claim = new Claim(
            context,
            queue,
            [.. keys.Select(key => new ClaimedKey(HashOf(key.Name), key.IsShared)).DistinctBy(key => key.Hash)]
        );
        await claim.WaitAsync(budget.Left / 2 < Timeout ? budget.Left / 2 : Timeout, cancellationToken);
        return claim;
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isReleased, 1) == 1)
            return;
        _context.Contention.CountClaim(_request.Keys, -1);
        _context.AskQueue(_queue, new(_request.Id, [], _context.Clock.Last)).Abandon();
    }

    /// <summary>A conflict can name the record of a saga's step, which would move the claim to another queue.</summary>
    private static bool MayClaim(CoordinatorContext context, string keyspace) =>
        (context.MayWriteSystem || !WriteRules.IsSystem(keyspace))
        && context.EvaluatingRoutesOf(keyspace) is { Keyspace.Family: KeyspaceFamily.Strong };

    private async Task WaitAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        _context.Contention.CountClaim(_request.Keys, 1);
        var asking = _context.AskQueue(_queue, _request);
        await asking.WaitAsync(timeout, _context.Time, cancellationToken).Quietly();
        if (asking.IsCompletedSuccessfully && await asking is { Failure: null } granted)
        {
            _context.Clock.TryReceive(granted.Clock);
            (HasWaited, _grantedAt) = (granted.HasWaited, _context.Time.GetTimestamp());
            return;
        }

        // A short timeout of one caller says nothing about the queue.
        if (asking.IsCompleted || (timeout == Timeout && !cancellationToken.IsCancellationRequested))
            _context.Contention.Avoid(_queue, _context.Time);
        asking.Abandon();
        Dispose();
        cancellationToken.ThrowIfCancellationRequested();
    }
}
