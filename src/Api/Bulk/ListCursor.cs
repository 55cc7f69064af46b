using System.Buffers.Binary;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Api.Bulk;

/// <summary>
/// The position where the next page of a listing begins, as <see cref="OpaqueText"/> of these fields, big-endian:
/// <code>
/// offset  bytes  field
///      0      1  version, 1
///      1      8  hash of the listing: the keyspace, its creation, and the prefix
///      9      4  index of the partition
///     13      n  the last key that was examined there
/// </code>
/// That key can lie outside the prefix, so an API key with scopes gets a <see cref="Access.SealedCursor"/>.
/// </summary>
internal static class ListCursor
{
    private const byte Version = 1;
    private const int HeaderLength = 13;

    /// <summary>A later keyspace of the same name has another hash, because it may have other partitions.</summary>
    public static ulong Hash(KeyspaceDescriptor keyspace, byte[] prefix) =>
        ScanCursor.Hash($"list/{keyspace.Name}/{keyspace.CreatedAt}", ScanQueries.Of(prefix, start: null, end: null));

    public static string Format(ulong hash, ListPosition position)
    {
        var bytes = new byte[HeaderLength + position.After.Length];
        bytes[0] = Version;
        BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(1), hash);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(9), position.Partition);
        position.After.CopyTo(bytes.AsMemory(HeaderLength));
        return OpaqueText.Format(bytes);
    }

    /// <exception cref="GrainDbException">The cursor is invalid, or belongs to another listing.</exception>
    public static ListPosition Parse(string text, ulong hash)
    {
        const int MaxLength = HeaderLength + KeyLimits.MaxKeyBytes;
        if (!OpaqueText.TryParse(text, HeaderLength, MaxLength, out var body) || body[0] != Version)
            throw ScanCursor.Malformed();
        if (BinaryPrimitives.ReadUInt64BigEndian(body[1..]) != hash)
            throw BadInput.Request(
                "The cursor belongs to another listing, or to a keyspace that was deleted since. "
                    + "Repeat the keyspace and the prefix of the first page."
            );
        return new(BinaryPrimitives.ReadInt32BigEndian(body[9..]), body[HeaderLength..].ToArray());
    }
}
