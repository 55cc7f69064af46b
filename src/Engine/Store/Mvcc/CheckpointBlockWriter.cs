using System.Buffers;
using System.Buffers.Binary;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>Writes a block of <see cref="CheckpointBlockFormat"/>, beginning at a position of the tree.</summary>
internal static class CheckpointBlockWriter
{
    /// <summary>
    /// Writes versions until the next one might exceed <paramref name="maxBytes"/>, but at least one if there is one.
    /// Returns whether more remain.
    /// </summary>
    public static bool Write(
        VersionSlabs slabs,
        TreePosition from,
        MvccCheckpointCursor cursor,
        IBufferWriter<byte> output,
        int maxBytes
    )
    {
        var (count, next) = Measure(from, maxBytes);
        WriteHeader(cursor.GcThreshold, cursor.Decided, count, output);

        ReadOnlySpan<byte> key = [];
        var timestamp = 0UL;
        var position = from;
        for (var index = 0; index < count; index++)
        {
            ref var entry = ref position.Entry;
            WriteEntry(entry.Key(slabs), entry.ToVersion(slabs), key, isFirst: index == 0, timestamp, output);
            key = entry.Key(slabs);
            timestamp = entry.Timestamp;
            position = Next(position);
        }

        cursor.Advance(count == 0 ? null : new Separator(key.ToArray(), timestamp), count, complete: next.Leaf is null);
        return next.Leaf is not null;
    }

    /// <summary>Returns one block with versions that are in order.</summary>
    public static byte[] Encode(List<MvccRow> rows, Timestamp gcThreshold)
    {
        var output = new ArrayBufferWriter<byte>(
            CheckpointBlockFormat.HeaderBytes
                + rows.Sum(row =>
                    CheckpointBlockFormat.MaxEntryOverheadBytes + row.Key.Length + row.Version.Value.Length
                )
        );
        WriteHeader(gcThreshold, decided: Timestamp.Zero, rows.Count, output);
        for (var index = 0; index < rows.Count; index++)
        {
            var previous = index == 0 ? default : rows[index - 1];
            WriteEntry(
                rows[index].Key.Span,
                rows[index].Version,
                previous.Key.Span,
                isFirst: index == 0,
                previous.Version.Timestamp.Value,
                output
            );
        }

        return output.WrittenSpan.ToArray();
    }

    private static void WriteHeader(Timestamp gcThreshold, Timestamp decided, int count, IBufferWriter<byte> output)
    {
        var header = output.GetSpan(CheckpointBlockFormat.HeaderBytes);
        header[0] = CheckpointBlockFormat.Version;
        BinaryPrimitives.WriteUInt64LittleEndian(header[1..], gcThreshold.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(header[9..], decided.Value);
        BinaryPrimitives.WriteInt32LittleEndian(header[17..], count);
        output.Advance(CheckpointBlockFormat.HeaderBytes);
    }

    // The number of entries comes first in the block, so the entries are measured before they are written. The measure
    // ignores that keys may share bytes.
    private static (int Count, TreePosition Next) Measure(TreePosition from, int maxBytes)
    {
        var bytes = (long)CheckpointBlockFormat.HeaderBytes;
        var count = 0;
        var position = from;
        while (position.Leaf is not null)
        {
            ref var entry = ref position.Entry;
            bytes += CheckpointBlockFormat.MaxEntryOverheadBytes + entry.KeyLength + entry.ValueLength;
            if (count > 0 && bytes > maxBytes)
                break;
            count++;
            position = Next(position);
        }

        return (count, position);
    }

    private static TreePosition Next(TreePosition position)
    {
        var (leaf, index) = position;
        if (index + 1 < leaf!.Count)
            return new(leaf, index + 1);
        return leaf.Next is { } next ? new(next, 0) : TreePosition.End;
    }

    private static void WriteEntry(
        ReadOnlySpan<byte> key,
        in MvccVersion entry,
        ReadOnlySpan<byte> previousKey,
        bool isFirst,
        ulong previousTimestamp,
        IBufferWriter<byte> output
    )
    {
        var shared = key.CommonPrefixLength(previousKey);
        var sameKey = !isFirst && shared == key.Length && shared == previousKey.Length;
        var expiresAt = entry.ExpiresAt.Value;

        var span = output.GetSpan(CheckpointBlockFormat.MaxEntryOverheadBytes + key.Length + entry.Value.Length);
        var flags =
            (entry.IsTombstone ? CheckpointBlockFormat.Tombstone : 0)
            | (expiresAt != 0 ? CheckpointBlockFormat.Expires : 0)
            | (sameKey ? CheckpointBlockFormat.SameKey : 0)
            | (entry is { IsTombstone: true, Value.Length: > 0 } ? CheckpointBlockFormat.TombstoneValue : 0);
        span[0] = (byte)flags;
        var length = 1;
        if (!sameKey)
        {
            length += Varint.Write(span[length..], (ulong)shared);
            length += Varint.Write(span[length..], (ulong)(key.Length - shared));
            key[shared..].CopyTo(span[length..]);
            length += key.Length - shared;
        }

        length += Varint.Write(span[length..], Varint.Difference(entry.Timestamp.Value, previousTimestamp));
        if (expiresAt != 0)
            length += Varint.Write(span[length..], Varint.Difference(expiresAt, entry.Timestamp.Value));
        if (!entry.IsTombstone || entry.Value.Length > 0)
        {
            length += Varint.Write(span[length..], (ulong)entry.Value.Length);
            entry.Value.Span.CopyTo(span[length..]);
            length += entry.Value.Length;
        }

        output.Advance(length);
    }
}
