using GrainDb.Engine.Records;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// The state of a key as bytes, in files and on the wire. Equal states have equal bytes. See
/// docs/formats/eventual-records.md.
/// <code>
/// u8      format version, 1
/// vector  context (VersionVectorCodec)
/// varint  siblings
/// each:   varint actor, as its index in the context · varint counter · u8 flags (1 tombstone, 2 expires)
///         u64 timestamp · u64 expires at (flag 2) · varint length, bytes
/// </code>
/// </summary>
internal static class DottedSetCodec
{
    private const byte Format = 1;
    private const byte TombstoneFlag = 1;
    private const byte ExpiresFlag = 2;
    private const int LeastSiblingBytes = 12;

    /// <summary>Encodes a state.</summary>
    public static byte[] Encode(DottedSet set)
    {
        var writer = PayloadWriter.OfThread(set.StoredBytes);
        writer.Byte(Format);
        VersionVectorCodec.Write(writer, set.Context);
        writer.Varint((ulong)set.Siblings.Count);
        var index = 0;
        foreach (var sibling in set.Siblings)
        {
            while (set.Context.Entries[index].Actor != sibling.Dot.Actor)
                index++;
            writer.Varint((ulong)index);
            writer.Varint(sibling.Dot.Counter);
            writer.Byte(
                (byte)((sibling.IsTombstone ? TombstoneFlag : 0) | (sibling.ExpiresAt.IsZero ? 0 : ExpiresFlag))
            );
            writer.Timestamp(sibling.Timestamp);
            if (!sibling.ExpiresAt.IsZero)
                writer.Timestamp(sibling.ExpiresAt);
            writer.Sized(sibling.Stored.Span);
        }

        return writer.ToArray();
    }

    /// <summary>Decodes a state. The values share the memory of <paramref name="bytes"/>.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a valid state.</exception>
    public static DottedSet Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new PayloadReader(bytes, "state of an eventual key");
        reader.Version(Format);
        var context = VersionVectorCodec.Read(reader);
        var siblings = new Sibling[reader.Count(LeastSiblingBytes)];
        for (var index = 0; index < siblings.Length; index++)
            siblings[index] = ReadSibling(reader, context);
        reader.End();
        return DottedSet.Of(context, siblings);
    }

    private static Sibling ReadSibling(PayloadReader reader, VersionVector context)
    {
        var actor = reader.Varint();
        if (actor >= (ulong)context.Count)
            throw reader.Bad("a sibling's actor is not in the context");
        var dot = new Dot(context.Entries[(int)actor].Actor, reader.Varint());
        var flags = reader.Byte();
        if (dot.Counter == 0 || (flags & ~(TombstoneFlag | ExpiresFlag)) != 0)
            throw reader.Bad("a sibling has no counter or has unknown flags");
        var timestamp = reader.Timestamp();
        var expires = (flags & ExpiresFlag) != 0 ? reader.Timestamp() : Timestamp.Zero;
        if ((flags & ExpiresFlag) != 0 && expires.IsZero)
            throw reader.Bad("a sibling's expiry is zero");
        return new(dot, timestamp, (flags & TombstoneFlag) != 0, expires, reader.Sized());
    }
}
