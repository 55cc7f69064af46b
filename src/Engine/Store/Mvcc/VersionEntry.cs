using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>The special properties of a version.</summary>
[Flags]
internal enum VersionFlags : byte
{
    /// <summary>A value that never expires.</summary>
    None = 0,

    /// <summary>The key was deleted.</summary>
    Tombstone = 1,

    /// <summary>The expiry is stored in the eight bytes before the value.</summary>
    Expires = 2,
}

/// <summary>
/// A version in a <see cref="LeafBlock"/>: 32 bytes without references, so that millions of them cost the runtime's
/// garbage collector nothing. The bytes of key and value are in <see cref="VersionSlabs"/>. Neighbouring versions of a
/// key share its bytes. They always stay neighbours, so the last user of the bytes can be found.
/// </summary>
internal struct VersionEntry
{
    /// <summary>The size of the expiry before a value.</summary>
    public const int ExpiryBytes = sizeof(ulong);

    public ulong Timestamp;
    public int KeyPage;
    public int KeyOffset;
    public int ValuePage;
    public int ValueOffset;
    public int ValueLength;
    public ushort KeyLength;
    public VersionFlags Flags;

    /// <summary>Whether the key was deleted.</summary>
    public readonly bool IsTombstone => (Flags & VersionFlags.Tombstone) != VersionFlags.None;

    /// <summary>Whether the value has an expiry.</summary>
    public readonly bool Expires => (Flags & VersionFlags.Expires) != VersionFlags.None;

    /// <summary>The number of bytes that the value uses in its page.</summary>
    public readonly int StoredValueBytes => Expires ? ValueLength + ExpiryBytes : ValueLength;

    /// <summary>Whether both entries refer to the same bytes for their keys.</summary>
    public readonly bool SharesKeyWith(in VersionEntry other) =>
        KeyPage == other.KeyPage && KeyOffset == other.KeyOffset;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly ReadOnlySpan<byte> Key(VersionSlabs slabs) => slabs.Keys.Span(KeyPage, KeyOffset, KeyLength);

    /// <summary>Returns the expiry; zero if there is none.</summary>
    public readonly ulong ExpiresAt(VersionSlabs slabs) =>
        Expires
            ? BinaryPrimitives.ReadUInt64LittleEndian(
                slabs.Values.Span(ValuePage, ValueOffset - ExpiryBytes, ExpiryBytes)
            )
            : 0;

    /// <summary>
    /// Whether a reader at <paramref name="at"/> finds a value in this version, if it is the newest one up to that
    /// time.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly bool IsLiveAt(VersionSlabs slabs, ulong at) =>
        Flags == VersionFlags.None || (!IsTombstone && ExpiresAt(slabs) > at);

    public readonly MvccVersion ToVersion(VersionSlabs slabs) =>
        new(
            new Timestamp(Timestamp),
            IsTombstone,
            new Timestamp(ExpiresAt(slabs)),
            slabs.Values.Memory(ValuePage, ValueOffset, ValueLength)
        );

    public void StoreKey(VersionSlabs slabs, ReadOnlySpan<byte> key)
    {
        key.CopyTo(slabs.Keys.Allocate(key.Length, out KeyPage, out KeyOffset));
        KeyLength = (ushort)key.Length;
    }

    /// <summary>Uses the bytes of a neighbour with the same key.</summary>
    public void ShareKey(in VersionEntry neighbour)
    {
        KeyPage = neighbour.KeyPage;
        KeyOffset = neighbour.KeyOffset;
        KeyLength = neighbour.KeyLength;
    }

    /// <summary>Stores a value in the slabs, with its expiry if it has one.</summary>
    public void StoreValue(VersionSlabs slabs, ReadOnlySpan<byte> value, ulong expiresAt)
    {
        ValueLength = value.Length;
        if (expiresAt == 0)
        {
            value.CopyTo(slabs.Values.Allocate(value.Length, out ValuePage, out ValueOffset));
            return;
        }

        Flags |= VersionFlags.Expires;
        var destination = slabs.Values.Allocate(value.Length + ExpiryBytes, out ValuePage, out ValueOffset);
        BinaryPrimitives.WriteUInt64LittleEndian(destination, expiresAt);
        value.CopyTo(destination[ExpiryBytes..]);
        ValueOffset += ExpiryBytes;
    }
}
