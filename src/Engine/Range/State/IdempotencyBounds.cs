using GrainDb.Engine.Records;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.State;

/// <summary>What a replica promises for idempotency keys, and how much memory that may take.</summary>
/// <param name="Guarantee">
/// How long a key is certainly remembered, up to <see cref="TransactionLimits.IdempotencyRetention"/>.
/// </param>
/// <param name="RoomBytes">
/// The memory for the records of that time, below 4 GiB. Older records and large answers get 5/16 as much more.
/// </param>
public sealed record IdempotencyBounds(TimeSpan Guarantee, long RoomBytes)
{
    /// <summary>Ten minutes and 256 MiB.</summary>
    public static IdempotencyBounds Default { get; } = new(TimeSpan.FromMinutes(10), 256 << 20);

    /// <summary>
    /// Returns the default for a process whose heap has this limit: the room is at most a sixteenth of it, in whole
    /// MiB. A process can have three replicas of a range, and needs a multiple of the room while an index grows.
    /// </summary>
    public static IdempotencyBounds ForHeap(long heapBytes) =>
        Default with
        {
            RoomBytes = Math.Clamp((heapBytes / 16) >> 20 << 20, 1 << 20, Default.RoomBytes),
        };

    internal IdempotencyTerms TermsOf(IdempotencyStamp stamp) =>
        stamp.Lifetime > TimeSpan.Zero && stamp.Lifetime <= TransactionLimits.MaxIdempotencyLifetime
            ? new(stamp.Lifetime, IsBrief: true, stamp.Scope, RoomBytes)
            : new(Guarantee, IsBrief: false, stamp.Scope, RoomBytes);
}
