using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Api.Changes;

/// <summary>
/// A position in the feed of a keyspace and prefix, as text. It is the <see cref="OpaqueText"/> of these fields,
/// big-endian:
/// <code>
/// offset  bytes  field
///      0      1  version, 1
///      1      8  hash of keyspace and prefix (first 8 bytes of SHA-256)
///      9      8  timestamp, see FeedPosition
///     17      4  number of delivered changes at it, 0 for all
///     21      8  incarnation of the keyspace
///     29      n  only of an expiry: its routing key
/// </code>
/// A change always has the same cursor. So a reader that stores the last cursor can recognise a repeated change.
/// </summary>
internal static class FeedCursor
{
    private const byte Version = 1;
    private const int Length = 29;
    private const int MaxRoutingKeyBytes = KeyLimits.MaxKeyBytes + sizeof(ulong); // with a hash before the key

    /// <summary>Identifies a feed by its keyspace and prefix.</summary>
    public static ulong Hash(string keyspace, ReadOnlySpan<byte> prefix)
    {
        var name = Encoding.UTF8.GetBytes(keyspace);
        Span<byte> digest = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData([(byte)name.Length, .. name, .. prefix], digest);
        return BinaryPrimitives.ReadUInt64BigEndian(digest);
    }

    public static string Format(ulong hash, FeedPosition position)
    {
        var bytes = position.ExpiredKey.IsEmpty
            ? stackalloc byte[Length]
            : new byte[Length + position.ExpiredKey.Length];
        position.ExpiredKey.Span.CopyTo(bytes[Length..]);
        bytes[0] = Version;
        BinaryPrimitives.WriteUInt64BigEndian(bytes[1..], hash);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[9..], position.Timestamp.Value);
        BinaryPrimitives.WriteInt32BigEndian(bytes[17..], position.Delivered);
        BinaryPrimitives.WriteInt64BigEndian(bytes[21..], position.Incarnation);
        return OpaqueText.Format(bytes);
    }

    /// <summary>Reads a cursor, a timestamp or a time.</summary>
    public static FeedPosition Parse(string text, string name, ulong hash, TimeProvider time)
    {
        FeedPosition position;
        if (AsOf.TryParse(text, out var timestamp))
            position = new(timestamp, Delivered: 0, Incarnation: 0);
        else if (OpaqueText.TryParse(text, Length, Length + MaxRoutingKeyBytes, out var body) && body[0] == Version)
            position = Read(body, hash);
        else
            throw BadInput.Request(
                $"{name} is '{QueryParameters.Shorten(text)}'; it must be a cursor of this feed, "
                    + "a timestamp of 16 hex digits, or an RFC 3339 time with its offset (write + as %2B)."
            );
        return AsOf.IsInFuture(position.Timestamp, time)
            ? throw BadInput.Request(
                $"{name} is '{QueryParameters.Shorten(text)}', which is in the future; "
                    + "it must not be after the present."
            )
            : position;
    }

    private static FeedPosition Read(ReadOnlySpan<byte> body, ulong hash)
    {
        if (BinaryPrimitives.ReadUInt64BigEndian(body[1..]) != hash)
            throw BadInput.Request(
                "The cursor belongs to another feed. "
                    + "Use it only with the keyspace and prefix of the request that returned it."
            );
        var position = new FeedPosition(
            new Timestamp(BinaryPrimitives.ReadUInt64BigEndian(body[9..])),
            BinaryPrimitives.ReadInt32BigEndian(body[17..]),
            BinaryPrimitives.ReadInt64BigEndian(body[21..])
        )
        {
            ExpiredKey = body[Length..].ToArray(),
        };
        return position.Delivered == 0 || (position.Delivered > 0 && position.ExpiredKey.IsEmpty)
            ? position
            : throw BadInput.Request("The cursor is invalid; use one that this feed returned.");
    }
}
