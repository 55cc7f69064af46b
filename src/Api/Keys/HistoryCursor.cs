using System.Buffers.Binary;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Api.Keys;

/// <summary>
/// The position where the next page of a key's history begins. It is the <see cref="OpaqueText"/> of these fields,
/// big-endian:
/// <code>
/// u8 version, 2 · 8 bytes hash of keyspace and key · u64 the oldest version of the previous page
/// </code>
/// </summary>
internal static class HistoryCursor
{
    private const byte Version = 2;
    private const int Length = 17;

    public static string Format(string keyspace, byte[] key, Timestamp oldest)
    {
        Span<byte> bytes = stackalloc byte[Length];
        bytes[0] = Version;
        BinaryPrimitives.WriteUInt64BigEndian(bytes[1..], Hash(keyspace, key));
        BinaryPrimitives.WriteUInt64BigEndian(bytes[9..], oldest.Value);
        return OpaqueText.Format(bytes);
    }

    /// <exception cref="GrainDbException">It is invalid, or belongs to another key.</exception>
    public static Timestamp Parse(string text, string keyspace, byte[] key)
    {
        if (!OpaqueText.TryParse(text, Length, Length, out var body) || body[0] != Version)
            throw BadInput.Request("The cursor is invalid; use the cursor of the previous page.");
        return BinaryPrimitives.ReadUInt64BigEndian(body[1..]) == Hash(keyspace, key)
            ? new Timestamp(BinaryPrimitives.ReadUInt64BigEndian(body[9..]))
            : throw BadInput.Request(
                "The cursor belongs to the history of another key. "
                    + "Use it only with the key of the request that returned it."
            );
    }

    private static ulong Hash(string keyspace, byte[] key) =>
        ScanCursor.Hash(
            keyspace,
            new ScanQuery(key, End: null, Timestamp.Zero, Limit: 1, Reverse: false, KeysOnly: false, ResumeKey: null)
        );
}
