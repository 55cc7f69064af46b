using System.Buffers.Binary;
using System.IO.Hashing;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Records;

/// <summary>
/// Converts packed writes to their <see cref="RoutingKey"/>s. With hash partitioning these have another order than the
/// user's keys. Pure.
/// </summary>
internal static class PackedRouting
{
    /// <summary>Returns the rows with the lowest and the highest routing key. A range that has both has all.</summary>
    public static TransactWrite[] Ends(KeyspacePartitioning partitioning, PackedWrites rows)
    {
        if (partitioning == KeyspacePartitioning.Range)
            return [rows[0], rows[rows.Count - 1]];
        var places = Places(rows);
        return [rows[places.Min().Row], rows[places.Max().Row]];
    }

    /// <summary>Returns the rows as a range takes them: with routing keys, and in their order.</summary>
    public static PackedWrites ToRange(KeyspacePartitioning partitioning, PackedWrites rows)
    {
        if (partitioning == KeyspacePartitioning.Range)
            return rows with { Keyspace = "" };
        var places = Places(rows);
        Array.Sort(places);
        var bytes = GC.AllocateUninitializedArray<byte>(rows.Bytes.Length + (rows.Count * RoutingKey.HashBytes));
        Span<byte> key = stackalloc byte[RoutingKey.HashBytes + KeyLimits.MaxKeyBytes];
        var at = 0;
        foreach (var (hash, index) in places)
        {
            var row = rows.RowAt(index);
            BinaryPrimitives.WriteUInt64BigEndian(key, hash);
            row.Key.CopyTo(key[RoutingKey.HashBytes..]);
            var routed = row with { Key = key[..(RoutingKey.HashBytes + row.Key.Length)] };
            routed.Write(bytes.AsSpan(at));
            at += routed.Length;
        }

        return new("", rows.MediaTypes, bytes, rows.Count)
        {
            Writer = rows.Writer,
            RequiresAbsence = rows.RequiresAbsence,
        };
    }

    /// <summary>Returns the indexes that some rows of a range had in the user's request, in ascending order.</summary>
    public static List<int> ToUserIndexes(KeyspacePartitioning partitioning, PackedWrites routed, List<int> indexes)
    {
        if (partitioning == KeyspacePartitioning.Range || indexes.Count == 0)
            return indexes;
        var keys = routed.Keys.Select(key => RoutingKey.ToUserKey(partitioning, key)).ToList();
        var sorted = keys.Order(KeyComparer.Instance).ToList();
        return [.. indexes.Select(index => sorted.BinarySearch(keys[index], KeyComparer.Instance)).Order()];
    }

    /// <summary>The places sort as the routing keys do, because rows of equal hashes have ascending keys.</summary>
    private static (ulong Hash, int Row)[] Places(PackedWrites rows)
    {
        var places = new (ulong, int)[rows.Count];
        for (var i = 0; i < places.Length; i++)
            places[i] = (XxHash3.HashToUInt64(rows.RowAt(i).Key), i);
        return places;
    }
}
