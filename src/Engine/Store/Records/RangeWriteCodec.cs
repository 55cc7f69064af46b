using System.Buffers;
using System.Buffers.Binary;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Records;

/// <summary>
/// Payload of a <see cref="RangeRecordType.Write"/> record. Little-endian. The commit timestamp is the record's
/// timestamp.
/// <code>
/// u16 count
/// count ×  u8  flags     1 tombstone, 2 expires, 4 the tombstone has stored bytes
///          u16 key length, key
///          u64 expires at      only with flag 2
///          u32 stored length, stored bytes (<see cref="StoredValue"/>); absent for a tombstone without flag 4
/// </code>
/// </summary>
internal static class RangeWriteCodec
{
    private const byte Tombstone = 1;
    private const byte Expires = 2;
    private const byte StoresBytes = 4;

    /// <summary>A decoded write. It shares the payload's memory.</summary>
    /// <param name="Key">The routing key.</param>
    /// <param name="IsTombstone">Whether the write deletes the key.</param>
    /// <param name="ExpiresAt">The expiry; zero for none.</param>
    /// <param name="Stored">The stored value (<see cref="StoredValue"/>); for a tombstone its writer, or empty.</param>
    public readonly record struct Entry(
        ReadOnlyMemory<byte> Key,
        bool IsTombstone,
        Timestamp ExpiresAt,
        ReadOnlyMemory<byte> Stored
    );

    /// <summary>Appends the payload of a commit.</summary>
    public static void Encode(ReadOnlySpan<KeyWrite> writes, Timestamp commit, IBufferWriter<byte> output)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(output.GetSpan(2), checked((ushort)writes.Length));
        output.Advance(2);
        foreach (var write in writes)
            EncodeOne(write, commit, output);
    }

    /// <summary>
    /// Appends the same bytes as <see cref="Encode"/> would for the same rows. The origin, writer and lease of a stored
    /// value never come from a row, so a client cannot forge them.
    /// </summary>
    public static void EncodePacked(PackedWrites rows, Timestamp commit, IBufferWriter<byte> output)
    {
        var deletion = new KeyWrite(default, WriteKind.Delete, default, "", WriteCondition.None, TimeToLive: null)
        {
            Writer = rows.Writer,
        };
        var deletionHead = StoredBytes(deletion);
        var putHeads = Array.ConvertAll(rows.MediaTypes, type =>
            StoredBytes(deletion with { Kind = WriteKind.Put, ContentType = type })
        );

        var length = sizeof(ushort);
        for (var i = 0; i < rows.Count; i++)
        {
            var row = rows.RowAt(i);
            var stored = (row.IsDeletion ? deletionHead : putHeads[row.MediaType]).Length + row.Value.Length;
            length += LengthOf(row.Key, expires: row.TimeToLive is not null, stored);
        }

        var span = output.GetSpan(length);
        BinaryPrimitives.WriteUInt16LittleEndian(span, checked((ushort)rows.Count));
        var at = sizeof(ushort);
        for (var i = 0; i < rows.Count; i++)
        {
            var row = rows.RowAt(i);
            var head = row.IsDeletion ? deletionHead : putHeads[row.MediaType];
            var expiresAt = row.TimeToLive is { } life ? commit.Add(TimeSpan.FromMilliseconds((long)life)) : default;
            at += WriteHead(row.Key, row.IsDeletion, expiresAt, head.Length + row.Value.Length, span[at..]);
            head.CopyTo(span[at..]);
            row.Value.CopyTo(span[(at + head.Length)..]);
            at += head.Length + row.Value.Length;
        }

        output.Advance(at);

        static byte[] StoredBytes(KeyWrite write)
        {
            var stored = new byte[StoredValue.LengthOf(write)];
            StoredValue.Write(write, stored);
            return stored;
        }
    }

    /// <summary>Returns the expiry of a put that commits at <paramref name="commit"/>; zero for none.</summary>
    public static Timestamp ExpiresAt(KeyWrite write, Timestamp commit)
    {
        if (write.Kind != WriteKind.Put)
            return Timestamp.Zero;
        return !write.ExpiresAt.IsZero ? write.ExpiresAt
            : write.TimeToLive is { } timeToLive ? commit.Add(timeToLive)
            : Timestamp.Zero;
    }

    /// <summary>Decodes a payload.</summary>
    /// <exception cref="InvalidDataException">The payload is truncated or too long.</exception>
    public static IEnumerable<Entry> Decode(ReadOnlyMemory<byte> payload) =>
        Decode(new PayloadReader(payload, "write record"));

    /// <summary>Decodes the writes at the end of a payload.</summary>
    internal static IEnumerable<Entry> Decode(PayloadReader reader)
    {
        var count = reader.UInt16();
        for (var i = 0; i < count; i++)
        {
            var flags = reader.Byte();
            var key = reader.Bytes(reader.UInt16());
            var expiresAt = (flags & Expires) != 0 ? new Timestamp(reader.UInt64()) : Timestamp.Zero;
            var tombstone = (flags & Tombstone) != 0;
            yield return new(
                key,
                tombstone,
                expiresAt,
                tombstone && (flags & StoresBytes) == 0 ? default : reader.Bytes(reader.Int32())
            );
        }

        reader.End();
    }

    private static void EncodeOne(KeyWrite write, Timestamp commit, IBufferWriter<byte> output)
    {
        var expiresAt = ExpiresAt(write, commit);
        var stored = StoredValue.LengthOf(write);
        var span = output.GetSpan(LengthOf(write.Key.Span, expires: !expiresAt.IsZero, stored));
        var at = WriteHead(write.Key.Span, write.Kind == WriteKind.Delete, expiresAt, stored, span);
        StoredValue.Write(write, span[at..]);
        output.Advance(at + stored);
    }

    private static int LengthOf(ReadOnlySpan<byte> key, bool expires, int stored) =>
        1 + 2 + key.Length + (expires ? 8 : 0) + (stored == 0 ? 0 : 4 + stored);

    /// <summary>Writes all of a write that comes before its stored bytes, and returns the length of that.</summary>
    private static int WriteHead(
        ReadOnlySpan<byte> key,
        bool tombstone,
        Timestamp expiresAt,
        int stored,
        Span<byte> span
    )
    {
        span[0] = (byte)(
            (tombstone ? Tombstone : 0) | (expiresAt.IsZero ? 0 : Expires) | (tombstone && stored > 0 ? StoresBytes : 0)
        );
        BinaryPrimitives.WriteUInt16LittleEndian(span[1..], checked((ushort)key.Length));
        key.CopyTo(span[3..]);
        var at = 3 + key.Length;
        if (!expiresAt.IsZero)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(span[at..], expiresAt.Value);
            at += 8;
        }

        if (stored == 0)
            return at;
        BinaryPrimitives.WriteInt32LittleEndian(span[at..], stored);
        return at + 4;
    }
}
