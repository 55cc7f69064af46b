using System.Buffers.Binary;
using System.IO.Hashing;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Records;

/// <summary>
/// Converts between users' keys and routing keys. With <c>range</c> partitioning they are equal. With <c>hash</c>
/// partitioning the routing key begins with the 8 bytes of the key's XxHash3-64 (big-endian), so that an interval of
/// routing keys is an interval of hashes.
/// </summary>
internal static class RoutingKey
{
    /// <summary>The number of hash bytes before the key.</summary>
    public const int HashBytes = 8;

    /// <summary>Returns the routing key of a user's key.</summary>
    public static ReadOnlyMemory<byte> Of(KeyspacePartitioning partitioning, ReadOnlyMemory<byte> key)
    {
        if (partitioning == KeyspacePartitioning.Range)
            return key;
        var routing = new byte[HashBytes + key.Length];
        BinaryPrimitives.WriteUInt64BigEndian(routing, XxHash3.HashToUInt64(key.Span));
        key.CopyTo(routing.AsMemory(HashBytes));
        return routing;
    }

    /// <summary>Returns the user's key of a routing key.</summary>
    public static ReadOnlyMemory<byte> ToUserKey(KeyspacePartitioning partitioning, ReadOnlyMemory<byte> routingKey) =>
        partitioning == KeyspacePartitioning.Range ? routingKey : routingKey[HashBytes..];

    /// <inheritdoc cref="ToUserKey(KeyspacePartitioning, ReadOnlyMemory{byte})"/>
    public static ReadOnlySpan<byte> ToUserKey(KeyspacePartitioning partitioning, ReadOnlySpan<byte> routingKey) =>
        partitioning == KeyspacePartitioning.Range ? routingKey : routingKey[HashBytes..];

    /// <summary>
    /// Returns the start of partition <paramref name="index"/>, if the hash space is divided into
    /// <paramref name="count"/> equal partitions; empty for the first one.
    /// </summary>
    public static byte[] PartitionStart(int index, int count)
    {
        if (index == 0)
            return [];
        var start = new byte[HashBytes];
        BinaryPrimitives.WriteUInt64BigEndian(start, (ulong)(((UInt128)index << 64) / (uint)count));
        return start;
    }
}
