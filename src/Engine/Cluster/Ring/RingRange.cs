using System.Buffers.Binary;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Ring;

/// <summary>A range, as the placement needs it.</summary>
/// <param name="Id">The range.</param>
/// <param name="Token">
/// The range's position on the ring: <see cref="TokenOf"/>, or another evenly distributed value that never changes for
/// the range.
/// </param>
/// <param name="Replicas">The nodes that hold the range now, with the primary first. Empty for a new range.</param>
internal sealed record RingRange(RangeId Id, ulong Token, IReadOnlyList<string> Replicas)
{
    /// <summary>Number of keys; null if unknown.</summary>
    public long? Keys { get; init; }

    /// <summary>Number of bytes; null if unknown.</summary>
    public long? Bytes { get; init; }

    /// <summary>
    /// Returns the token of a range, computed from what never changes during its life. With hash partitioning it is the
    /// first 8 bytes of the range's start, rotated by the keyspace's own token. So the ranges of a keyspace are evenly
    /// spaced, but those of different keyspaces do not all begin on the same node. With range partitioning keys have no
    /// position on the ring, and the token is a hash of the keyspace and the start.
    /// </summary>
    /// <param name="keyspace">Name of the keyspace.</param>
    /// <param name="partitioning">The keyspace's partitioning.</param>
    /// <param name="start">
    /// The range's first routing key; empty for the first range. With hash partitioning it may be any routing key, and
    /// the result is that key's position on the ring.
    /// </param>
    public static ulong TokenOf(string keyspace, KeyspacePartitioning partitioning, ReadOnlySpan<byte> start)
    {
        var rotation = HashRing.Token(keyspace);
        Span<byte> place = stackalloc byte[2 * sizeof(ulong)];
        place.Clear();
        if (partitioning == KeyspacePartitioning.Hash)
        {
            start[..Math.Min(start.Length, sizeof(ulong))].CopyTo(place);
            return unchecked(BinaryPrimitives.ReadUInt64BigEndian(place) + rotation);
        }

        BinaryPrimitives.WriteUInt64BigEndian(place, rotation);
        BinaryPrimitives.WriteUInt64BigEndian(place[sizeof(ulong)..], HashRing.Token(start));
        return HashRing.Token(place);
    }
}

/// <summary>The replicas that a range should have.</summary>
/// <param name="Replicas">Distinct nodes: the primary first, then the followers in ring order.</param>
internal sealed record RangeAssignment(RangeId Range, IReadOnlyList<string> Replicas);
