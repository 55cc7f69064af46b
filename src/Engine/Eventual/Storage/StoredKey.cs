using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>The state of one key in memory.</summary>
/// <param name="Encoded">The state (<see cref="DottedSetCodec"/>).</param>
/// <param name="Hash">Its hash in the tree.</param>
/// <param name="Lsn">The record that brought it.</param>
/// <param name="DeadFrom">
/// From this timestamp on no value can be read; <see cref="Timestamp.Max"/> if one never expires.
/// </param>
/// <param name="Siblings">Number of siblings.</param>
internal sealed record StoredKey(byte[] Encoded, ulong Hash, Lsn Lsn, Timestamp DeadFrom, int Siblings)
{
    /// <summary>Hides the state that a key has in a lower layer.</summary>
    public static readonly StoredKey Forgotten = new([], 0, Lsn.Zero, Timestamp.Max, 0);

    public bool IsForgotten => ReferenceEquals(this, Forgotten);

    public KeySummary Summary => new(Hash, Encoded.Length, DeadFrom != Timestamp.Max, Siblings > 1);
}
