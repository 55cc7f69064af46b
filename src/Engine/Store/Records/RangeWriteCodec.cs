using System.Buffers;
using System.Buffers.Binary;
using GrainDb.Interfaces.Keys;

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
        var tombstone = write.Kind == WriteKind.Delete;
        var expiresAt = ExpiresAt(write, commit);
        var stored = StoredValue.LengthOf(write);
        var length = 1 + 2 + write.Key.Length + (expiresAt.IsZero ? 0 : 8) + (stored == 0 ? 0 : 4 + stored);
        var span = output.GetSpan(length);
        span[0] = (byte)(
            (tombstone ? Tombstone : 0) | (expiresAt.IsZero ? 0 : Expires) | (tombstone && stored > 0 ? StoresBytes : 0)
        );
        BinaryPrimitives.WriteUInt16LittleEndian(span[1..], checked((ushort)write.Key.Length));
        write.Key.Span.CopyTo(span[3..]);
        var at = 3 + write.Key.Length;
        if (!expiresAt.IsZero)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(span[at..], expiresAt.Value);
            at += 8;
        }

        if (stored > 0)
        {
            BinaryPrimitives.WriteInt32LittleEndian(span[at..], stored);
            StoredValue.Write(write, span[(at + 4)..]);
        }

        output.Advance(length);
    }
}
