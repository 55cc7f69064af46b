using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Transactions;

/// <summary>
/// The results of a one-request transaction, as a range stores them with the idempotency key, so that a repetition gets
/// the same answer. The evaluating node encodes them before it proposes anything. If they do not fit, it refuses the
/// transaction with <see cref="Errors.ErrorCode.TransactionTooLarge"/>, because it could not answer a repetition. Keys
/// are the user's keys.
/// <code>
/// bytes  field (integers little-endian, lengths and counts as 7-bit groups, low first)
///     1  version, 1 to 3
///     n  number of reads, then per read
///     1    0: no such key, 1: a key, 2: an interval
///     n    of a key: one row; of an interval: number of rows, then the rows
///     n  number of writes, then per write
///     1    0: no increment, 1: an increment
///     8    of an increment: the new value
///     n  from version 2 on: number of writes or 0, then per write
///     1    1 if it deleted a key that existed, else 0
///
/// of a row: key length and key, version (8), length and UTF-8 of the media type, value length and value,
///           from version 2 on the expiry (8; 0 for never), in version 3 length and ASCII of its lease's digest
/// </code>
/// </summary>
public static class TransactAnswer
{
    /// <summary>
    /// Most writes of a one-request transaction with an idempotency key. The results of so many increments fit into an
    /// answer without reads.
    /// </summary>
    public const int MaxWrites = (TransactionLimits.MaxIdempotencyAnswerBytes - 16) / 9;

    private const byte Plain = 1;
    private const byte Detailed = 2;
    private const byte WithLeases = 3;
    private const byte NoKey = 0;
    private const byte Key = 1;
    private const byte Interval = 2;

    /// <summary>Encodes the results of a transaction.</summary>
    /// <param name="result">The results.</param>
    /// <param name="withDetails">
    /// See <see cref="TransactRequest.StoresDetails"/>. Details that do not fit are left out.
    /// </param>
    /// <param name="answer">
    /// At most <see cref="TransactionLimits.MaxIdempotencyAnswerBytes"/>; empty when it does not fit.
    /// </param>
    /// <returns>Whether it fits.</returns>
    public static bool TryEncode(TransactResult result, bool withDetails, out byte[] answer)
    {
        ArgumentNullException.ThrowIfNull(result);

        // A version has a digest only if all nodes know digests, so all can read this answer.
        return (withDetails && result.Reads.Any(HasLease) && TryEncode(result, WithLeases, out answer))
            || (withDetails && TryEncode(result, Detailed, out answer))
            || TryEncode(result, Plain, out answer);
    }

    private static bool HasLease(TransactFound read) =>
        read.Item?.LeaseDigest is not null || (read.Rows?.Any(row => row.LeaseDigest is not null) ?? false);

    private static bool TryEncode(TransactResult result, byte version, out byte[] answer)
    {
        var (reads, increments) = (result.Reads, result.Increments);
        using var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream);
        writer.Write(version);
        writer.Write7BitEncodedInt(reads.Count);
        answer = [];
        foreach (var read in reads)
        {
            if (!TryWrite(writer, read, version))
                return false;
        }

        writer.Write7BitEncodedInt(increments.Count);
        foreach (var increment in increments)
        {
            writer.Write(increment.HasValue);
            if (increment is { } value)
                writer.Write(value);
            if (!Fits(stream, 0))
                return false;
        }

        if (version >= Detailed)
        {
            writer.Write7BitEncodedInt(result.Existed.Count);
            foreach (var existed in result.Existed)
                writer.Write(existed);
        }

        if (!Fits(stream, 0))
            return false;
        answer = stream.ToArray();
        return true;
    }

    /// <summary>Decodes an answer; null if the bytes are not a valid one.</summary>
    public static TransactResult? Decode(ReadOnlyMemory<byte> answer)
    {
        using var stream = new MemoryStream(answer.ToArray(), writable: false);
        using var reader = new BinaryReader(stream);
        try
        {
            var version = reader.ReadByte();
            if (version is not (Plain or Detailed or WithLeases))
                return null;
            var result = new TransactResult
            {
                Reads = ReadMany(reader, from => ReadFound(from, version)),
                Increments = ReadMany<long?>(reader, static from => from.ReadBoolean() ? from.ReadInt64() : null),
                Existed = version >= Detailed ? ReadMany(reader, static from => from.ReadBoolean()) : [],
            };
            return stream.Position == stream.Length ? result : null;
        }
        catch (Exception exception) when (exception is EndOfStreamException or FormatException or IOException)
        {
            return null;
        }
    }

    private static bool TryWrite(BinaryWriter writer, TransactFound read, byte version)
    {
        if (read.Rows is { } rows)
        {
            writer.Write(Interval);
            writer.Write7BitEncodedInt(rows.Count);
            foreach (var row in rows)
            {
                if (!TryWrite(writer, row, version))
                    return false;
            }

            return true;
        }

        writer.Write(read.Item is null ? NoKey : Key);
        return read.Item is not { } item || TryWrite(writer, item, version);
    }

    /// <summary>Checks the size first, so that it does not copy a row that does not fit.</summary>
    private static bool TryWrite(BinaryWriter writer, ScanItem row, byte version)
    {
        if (!Fits(writer.BaseStream, (long)row.Key.Length + row.Value.Length))
            return false;
        writer.Write7BitEncodedInt(row.Key.Length);
        writer.Write(row.Key.Span);
        writer.Write(row.Version.Value);
        writer.Write(row.ContentType);
        writer.Write7BitEncodedInt(row.Value.Length);
        writer.Write(row.Value.Span);
        if (version >= Detailed)
            writer.Write(row.ExpiresAt.Value);
        if (version == WithLeases)
            writer.Write(row.LeaseDigest ?? "");
        return true;
    }

    private static bool Fits(Stream written, long more) =>
        written.Length + more <= TransactionLimits.MaxIdempotencyAnswerBytes;

    private static TransactFound ReadFound(BinaryReader reader, byte version) =>
        reader.ReadByte() switch
        {
            NoKey => new TransactFound(),
            Key => new TransactFound { Item = ReadRow(reader, version) },
            Interval => new TransactFound { Rows = ReadMany(reader, from => ReadRow(from, version)) },
            _ => throw new FormatException("not a read"),
        };

    private static ScanItem ReadRow(BinaryReader reader, byte version) =>
        new(ReadBytes(reader), new Timestamp(reader.ReadUInt64()), reader.ReadString(), ReadBytes(reader))
        {
            ExpiresAt = version >= Detailed ? new(reader.ReadUInt64()) : Timestamp.Zero,
            LeaseDigest = version == WithLeases && reader.ReadString() is { Length: > 0 } digest ? digest : null,
        };

    private static byte[] ReadBytes(BinaryReader reader)
    {
        var length = ReadCount(reader);
        var bytes = reader.ReadBytes(length);
        return bytes.Length == length ? bytes : throw new EndOfStreamException();
    }

    private static T[] ReadMany<T>(BinaryReader reader, Func<BinaryReader, T> read)
    {
        var items = new T[ReadCount(reader)];
        for (var i = 0; i < items.Length; i++)
            items[i] = read(reader);
        return items;
    }

    /// <summary>
    /// Every item takes at least one byte. So a damaged count cannot allocate more items than the answer has bytes.
    /// </summary>
    private static int ReadCount(BinaryReader reader)
    {
        var count = reader.Read7BitEncodedInt();
        return count >= 0 && count <= reader.BaseStream.Length - reader.BaseStream.Position
            ? count
            : throw new EndOfStreamException();
    }
}
