using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Shared;

namespace GrainDb.Api.Queries;

/// <summary>
/// A <see cref="QueryPosition"/> as <see cref="OpaqueText"/> of these fields, big-endian:
/// <code>
/// offset  bytes  field
///      0      1  kind: 0x51, and a bit for each flag of the position
///      1      8  hash of the query without its limit, its bounds, its defaults and its types
///      9      8  read timestamp
///     17      8  snapshot of the entries; zero for a scan
///     25     16  id of the index; zero for a scan
///     41      2  only if it is lenient: the marks of its entries
///  41, 43     n  resume key
/// </code>
/// </summary>
internal static class QueryCursor
{
    private const byte Kind = 0x51,
        After040 = 2,
        Sorted = 4,
        Narrow = 8,
        Lenient = 0x20;
    private const int HeaderLength = 41;
    private const int MaxResumeKey = 2 * KeyLimits.MaxKeyBytes;

    /// <summary>
    /// Cursors of 0.4.0 lack <see cref="After040"/>, and are positions in other plans. Those of 0.5.0 have
    /// <see cref="Narrow"/> if their index still lacked entries, so that their pages can miss values.
    /// </summary>
    private static Failure OfEarlierRelease =>
        Failure.NotApplied(
            ErrorCode.SnapshotTooOld,
            "a node of 0.4.0 or 0.5.0 began this query, and further pages could miss values; "
                + "start again without a cursor"
        );

    /// <summary>Null after the last page.</summary>
    public static string? Format(QueryPosition? position, QueryRequest query)
    {
        if (position is null)
            return null;
        Span<byte> header = stackalloc byte[HeaderLength];
        header[0] = (byte)(Kind | After040 | (position.IsSorted ? Sorted : 0));
        byte[] marks = position.LenientMarks is { } bits ? [(byte)(bits >> 8), (byte)bits] : [];
        header[0] |= marks is [] ? default : Lenient;
        Hash(query).CopyTo(header[1..]);
        BinaryPrimitives.WriteUInt64BigEndian(header[9..], position.ReadTimestamp.Value);
        BinaryPrimitives.WriteUInt64BigEndian(header[17..], position.EntriesAt.Value);
        position.Index.ToByteArray(bigEndian: true).CopyTo(header[25..]);
        return OpaqueText.Format([.. header, .. marks, .. position.ResumeKey]);
    }

    public static QueryPosition Parse(string text, QueryRequest query)
    {
        if (
            !OpaqueText.TryParse(text, HeaderLength, HeaderLength + MaxResumeKey, out var body)
            || (body[0] & ~(After040 | Sorted | Narrow | Lenient)) != Kind
            || body.Length < LengthOfHeader(body[0])
        )
            throw ScanCursor.Malformed();
        if ((body[0] & (After040 | Narrow)) != After040)
            throw new GrainDbException(OfEarlierRelease);
        if (!body[1..9].SequenceEqual(Hash(query)))
            throw BadInput.Request(
                "The cursor belongs to another query. Repeat the prefix, conditions and order of the first page, "
                    + "or start again without a cursor."
            );
        return new(
            new(BinaryPrimitives.ReadUInt64BigEndian(body[9..])),
            body[LengthOfHeader(body[0])..].ToArray(),
            new(body[25..HeaderLength], bigEndian: true),
            new(BinaryPrimitives.ReadUInt64BigEndian(body[17..]))
        )
        {
            IsSorted = (body[0] & Sorted) != 0,
            LenientMarks = (body[0] & Lenient) == 0 ? null : BinaryPrimitives.ReadUInt16BigEndian(body[HeaderLength..]),
        };
    }

    private static int LengthOfHeader(byte kind) => HeaderLength + ((kind & Lenient) == 0 ? 0 : sizeof(ushort));

    private static byte[] Hash(QueryRequest query)
    {
        var text = new StringBuilder($"{query.Keyspace} {query.KeysOnly} {query.CountOnly} {query.AsOf} ");
        text.AppendJoin(' ', Convert.ToHexString(query.Prefix), Convert.ToHexString(query.Suffix));
        byte[]?[] parts = [query.Where, query.OrderBy, query.GroupBy, query.Sum];
        foreach (var json in parts.Take((query.GroupBy ?? query.Sum) is null ? 2 : parts.Length))
        {
            using var document = json is null ? null : JsonDocument.Parse(StrictQuery.Of(json));
            Append(text, document?.RootElement ?? default);
        }

        return SHA256.HashData(Encoding.UTF8.GetBytes(text.ToString()))[..8];
    }

    /// <summary>
    /// Leaves out white space and the order of members, which a client may write differently each time.
    /// </summary>
    private static void Append(StringBuilder text, JsonElement json)
    {
        text.Append('(');
        if (json.ValueKind == JsonValueKind.Object)
        {
            foreach (var member in json.EnumerateObject().OrderBy(NameOf, StringComparer.Ordinal))
                Append(text.Append(NameOf(member)), MayMove(NameOf(member)) ? default : member.Value);
        }
        else if (json.ValueKind == JsonValueKind.Array)
        {
            foreach (var element in json.EnumerateArray())
                Append(text, element);
        }
        else if (json.ValueKind != JsonValueKind.Undefined)
            text.Append(json.GetRawText());
        text.Append(')');
    }

    /// <summary>
    /// These can come from a clock, as in "the last seven days". Ranks may not move: a position has a rank's number,
    /// which would then stand for another name.
    /// </summary>
    private static bool MayMove(string member) => member is "lt" or "lte" or "gt" or "gte" or "defaults";

    private static string NameOf(JsonProperty member) =>
        Encoding.UTF8.GetString(JsonMarshal.GetRawUtf8PropertyName(member));
}
