using System.Buffers.Binary;
using System.Text;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Records;

/// <summary>
/// The bytes that a version stores: its origin (the transaction that wrote it, if one did), its writer (the API key, if
/// there was one), its lease, its media type and its value. A tombstone has only origin and writer.
/// <code>
/// u8 code      254: prepared and committed by a transaction; 253: committed by a transaction of only this range;
///              any other code: no origin
/// 16           only with 253 and 254: the transaction (big-endian)
/// u64          only with 254: the prepare timestamp, little-endian
///
/// u8 code      252: a writer follows; any other code: no writer
/// u64          only with 252: the id of the API key, little-endian
///
/// u8 code      251: a lease follows; any other code: no lease, the media type begins here
/// u8 length    only with 251
/// ASCII        only with 251: the digest of the lease
///
/// u8 code      0: no media type; 1..n: one of the well-known ones below; 255: written out
/// u8 length    only with code 255
/// ASCII        only with code 255
/// value
/// </code>
/// </summary>
internal static class StoredValue
{
    /// <summary>The most bytes of an origin.</summary>
    public const int MaxOriginBytes = 1 + TransactionId.Bytes + sizeof(ulong);

    private const byte SpelledOut = byte.MaxValue;
    private const byte Prepared = 254;
    private const byte CommittedAlone = 253;
    private const byte HasWriter = 252;
    private const byte HasLease = 251;
    private const int WriterBytes = 1 + sizeof(ulong);

    /// <summary>The codes are stored, so only append new ones.</summary>
    private static readonly string[] WellKnown =
    [
        "",
        "application/octet-stream",
        "application/json",
        "text/plain",
        "text/plain; charset=utf-8",
        "application/json; charset=utf-8",
        "application/x-www-form-urlencoded",
        "text/html",
        "application/xml",
        "image/png",
        "image/jpeg",
    ];

    /// <summary>The number of bytes that the media type takes.</summary>
    public static int HeaderLength(string contentType)
    {
        return Array.IndexOf(WellKnown, contentType) >= 0 ? 1 : 2 + contentType.Length;
    }

    /// <summary>Writes the media type.</summary>
    /// <returns>The number of written bytes.</returns>
    public static int WriteHeader(string contentType, Span<byte> destination)
    {
        var code = Array.IndexOf(WellKnown, contentType);
        if (code >= 0)
        {
            destination[0] = (byte)code;
            return 1;
        }

        destination[0] = SpelledOut;
        destination[1] = (byte)contentType.Length;
        return 2 + Encoding.ASCII.GetBytes(contentType, destination[2..]);
    }

    /// <summary>The number of bytes that a write stores, without an origin.</summary>
    internal static int LengthOf(KeyWrite write) =>
        (write.Writer == 0 ? 0 : WriterBytes)
        + (write.LeaseDigest is { } lease ? 2 + lease.Length : 0)
        + (write.Kind == WriteKind.Delete ? 0 : HeaderLength(write.ContentType) + write.Value.Length);

    /// <summary>Writes the <see cref="LengthOf"/> bytes that a write stores.</summary>
    internal static void Write(KeyWrite write, Span<byte> destination)
    {
        if (write.Writer != 0)
        {
            destination[0] = HasWriter;
            BinaryPrimitives.WriteUInt64LittleEndian(destination[1..], write.Writer);
            destination = destination[WriterBytes..];
        }

        if (write.LeaseDigest is { } lease)
        {
            destination[0] = HasLease;
            destination[1] = (byte)lease.Length;
            destination = destination[(2 + Encoding.ASCII.GetBytes(lease, destination[2..]))..];
        }

        if (write.Kind != WriteKind.Delete)
            write.Value.Span.CopyTo(destination[WriteHeader(write.ContentType, destination)..]);
    }

    /// <summary>Returns the id of the API key that wrote a version; zero for none.</summary>
    /// <exception cref="InvalidDataException">The origin or the writer is truncated.</exception>
    internal static ulong ReadWriter(ReadOnlySpan<byte> stored)
    {
        stored = stored[OriginLength(stored)..];
        return WriterLength(stored) == 0 ? 0 : BinaryPrimitives.ReadUInt64LittleEndian(stored[1..]);
    }

    private static int WriterLength(ReadOnlySpan<byte> afterOrigin) =>
        afterOrigin is not [HasWriter, ..] ? 0
        : afterOrigin.Length >= WriterBytes ? WriterBytes
        : throw new InvalidDataException("the writer of a version is truncated");

    /// <summary>Returns the digest of the lease with which a version was put; null for none.</summary>
    /// <exception cref="InvalidDataException">The origin, the writer or the lease is truncated.</exception>
    internal static string? ReadLease(ReadOnlySpan<byte> stored)
    {
        stored = stored[OriginLength(stored)..];
        stored = stored[WriterLength(stored)..];
        return LeaseLength(stored) is > 0 and var length ? Encoding.ASCII.GetString(stored[2..length]) : null;
    }

    private static int LeaseLength(ReadOnlySpan<byte> afterWriter) =>
        afterWriter is not [HasLease, ..] ? 0
        : afterWriter.Length >= 2 && afterWriter.Length >= 2 + afterWriter[1] ? 2 + afterWriter[1]
        : throw new InvalidDataException("the lease of a version is truncated");

    /// <summary>Writes an origin of at most <see cref="MaxOriginBytes"/> bytes.</summary>
    /// <returns>The number of written bytes.</returns>
    public static int WriteOrigin(VersionOrigin origin, Span<byte> destination)
    {
        destination[0] = origin.Prepared.IsZero ? CommittedAlone : Prepared;
        origin.Transaction.Write(destination[1..]);
        if (origin.Prepared.IsZero)
            return 1 + TransactionId.Bytes;
        BinaryPrimitives.WriteUInt64LittleEndian(destination[(1 + TransactionId.Bytes)..], origin.Prepared.Value);
        return MaxOriginBytes;
    }

    /// <summary>Returns the transaction that wrote a version; null if no transaction did.</summary>
    /// <exception cref="InvalidDataException">The origin is truncated.</exception>
    public static VersionOrigin? ReadOrigin(ReadOnlySpan<byte> stored)
    {
        var length = OriginLength(stored);
        if (length == 0)
            return null;
        var prepared =
            stored[0] == Prepared
                ? new Timestamp(BinaryPrimitives.ReadUInt64LittleEndian(stored[(1 + TransactionId.Bytes)..]))
                : Timestamp.Zero;
        return new(TransactionId.Read(stored[1..]), prepared);
    }

    private static int OriginLength(ReadOnlySpan<byte> stored)
    {
        var length = stored.IsEmpty
            ? 0
            : stored[0] switch
            {
                Prepared => MaxOriginBytes,
                CommittedAlone => 1 + TransactionId.Bytes,
                _ => 0,
            };
        return length <= stored.Length
            ? length
            : throw new InvalidDataException("the origin of a version is truncated");
    }

    /// <summary>Separates stored bytes into media type and value. The value shares their memory.</summary>
    /// <exception cref="InvalidDataException">
    /// The code is unknown. A newer version of the program has written it.
    /// </exception>
    public static (string ContentType, ReadOnlyMemory<byte> Value) Read(ReadOnlyMemory<byte> stored)
    {
        var span = stored.Span;
        if (span.IsEmpty)
            return ("", stored);
        if (span[0] < WellKnown.Length)
            return (WellKnown[span[0]], stored[1..]);
        if (span[0] is Prepared or CommittedAlone or HasWriter or HasLease)
        {
            stored = stored[OriginLength(span)..];
            stored = stored[WriterLength(stored.Span)..];
            stored = stored[LeaseLength(stored.Span)..];
            span = stored.Span;
            if (span.IsEmpty)
                return ("", stored);
            if (span[0] < WellKnown.Length)
                return (WellKnown[span[0]], stored[1..]);
        }

        if (span[0] != SpelledOut)
            throw new InvalidDataException(
                $"unknown media type code {span[0]} in a stored value; "
                    + "a newer version of the program may have written it"
            );
        var length = span.Length > 1 ? span[1] : 0;
        if (span.Length < 2 + length)
            throw new InvalidDataException("the media type of a stored value is truncated");
        return (Encoding.ASCII.GetString(span.Slice(2, length)), stored[(2 + length)..]);
    }

    /// <summary>All but the user's bytes.</summary>
    internal static ReadOnlyMemory<byte> HeadOf(ReadOnlyMemory<byte> stored) => stored[..^Read(stored).Value.Length];
}
