using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Api.Keys;

/// <summary>
/// The position where the next page of a scan begins. As text it is the base64url of these fields, big-endian:
/// <code>
/// offset  bytes  field
///      0      1  version, 1
///      1      8  hash of the query: keyspace, bounds, order, keysOnly, asOf (first 8 bytes of SHA-256)
///      9      8  read timestamp of every page
///     17      n  resume key, a routing key: at most 8 + 4096 bytes; in restored history 8 more
///   17+n      4  CRC-32C of all before
/// </code>
/// A cursor is only valid for its query. It needs no protection, because a client could request the same page with
/// <c>asOf</c> and bounds. Only API keys with scopes could not; see <see cref="Access.SealedCursor"/>.
/// </summary>
/// <param name="ReadTimestamp">Snapshot of all pages.</param>
/// <param name="ResumeKey">See <see cref="ScanResult.ResumeKey"/>.</param>
internal sealed record ScanCursor(ulong QueryHash, Timestamp ReadTimestamp, byte[] ResumeKey)
{
    private const byte Version = 1;
    private const int HeaderLength = 17;

    /// <summary>A hash, a key, the zero of a position just behind it, and a restored keyspace's mark.</summary>
    private const int MaxResumeKey = 8 + KeyLimits.MaxKeyBytes + 1 + 8;

    /// <summary>Hashes a query without its limit, which can differ between pages.</summary>
    public static ulong Hash(string keyspace, ScanQuery query)
    {
        // One call of the hash function, because each call goes to the system's library and costs more than hashing.
        using var fields = new PooledBuffer();
        Append(fields, Encoding.UTF8.GetBytes(keyspace));
        Append(fields, query.Start.Span);
        Append(fields, query.End.GetValueOrDefault().Span);
        Span<byte> rest = stackalloc byte[11];
        rest[0] = query.End is null ? (byte)1 : (byte)0;
        rest[1] = query.Reverse ? (byte)1 : (byte)0;
        rest[2] = query.KeysOnly ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteUInt64BigEndian(rest[3..], query.AsOf.Value);
        fields.Write(rest);
        Span<byte> digest = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(fields.Written.Span, digest);
        return BinaryPrimitives.ReadUInt64BigEndian(digest);
    }

    public string Format()
    {
        var bytes = new byte[HeaderLength + ResumeKey.Length];
        bytes[0] = Version;
        BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(1), QueryHash);
        BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(9), ReadTimestamp.Value);
        ResumeKey.CopyTo(bytes, HeaderLength);
        return OpaqueText.Format(bytes);
    }

    /// <summary>Parses a cursor, and checks that it belongs to the query with this hash.</summary>
    /// <exception cref="GrainDbException">It is invalid, or belongs to another query.</exception>
    public static ScanCursor Parse(string text, ulong queryHash)
    {
        if (!OpaqueText.TryParse(text, HeaderLength, HeaderLength + MaxResumeKey, out var body) || body[0] != Version)
            throw Malformed();
        var cursor = new ScanCursor(
            BinaryPrimitives.ReadUInt64BigEndian(body[1..]),
            new Timestamp(BinaryPrimitives.ReadUInt64BigEndian(body[9..])),
            body[HeaderLength..].ToArray()
        );
        return cursor.QueryHash == queryHash && !cursor.ReadTimestamp.IsZero
            ? cursor
            : throw BadInput.Request(
                "The cursor belongs to another query. Repeat keyspace, prefix or bounds, reverse, "
                    + "keysOnly and asOf of the first page."
            );
    }

    /// <summary>The query of the page that begins here: at the cursor's snapshot, or in the present.</summary>
    public ScanQuery Continue(ScanQuery query, bool keepsSnapshot) =>
        query with
        {
            AsOf = keepsSnapshot ? ReadTimestamp : Timestamp.Zero,
            ResumeKey = ResumeKey,
        };

    public bool Equals(ScanCursor? other) =>
        other is not null
        && QueryHash == other.QueryHash
        && ReadTimestamp == other.ReadTimestamp
        && ResumeKey.AsSpan().SequenceEqual(other.ResumeKey);

    public override int GetHashCode() => HashCode.Combine(QueryHash, ReadTimestamp, ResumeKey.Length);

    private static void Append(PooledBuffer fields, ReadOnlySpan<byte> bytes)
    {
        // Add the length first, so that moving a byte from one field to the next changes the hash.
        Span<byte> length = stackalloc byte[4];
        BinaryPrimitives.WriteInt32BigEndian(length, bytes.Length);
        fields.Write(length);
        fields.Write(bytes);
    }

    public static GrainDbException Malformed() =>
        BadInput.Request("The cursor is invalid; use the cursor of the previous page.");
}
