using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using GrainDb.Shared.Writes;

namespace GrainDb.Api.Transactions;

/// <summary>Converts a <see cref="WriteFrame"/> to packed writes, which share its memory.</summary>
internal static class WriteFrames
{
    public static bool IsMediaType(string? contentType) =>
        contentType is not null
        && contentType.Split(';')[0].Trim().Equals(WriteFrame.MediaType, StringComparison.OrdinalIgnoreCase);

    /// <exception cref="GrainDbException">The frame is malformed or too large. A refusal names the row.</exception>
    public static PackedWrites Parse(ReadOnlyMemory<byte> frame, int maxValueBytes)
    {
        var rest = frame;
        var version = Take(ref rest, 1, "version")[0];
        if (version != WriteFrame.Version)
            throw PackedIndex.Malformed($"its version is {version}, and this node reads only {WriteFrame.Version}");
        rest = WithoutChecksum(frame)[1..];
        var flags = Take(ref rest, 1, "flags")[0];
        if (flags is not (0 or WriteFrame.RequiresAbsence))
            throw PackedIndex.Malformed($"its flags are {flags}; they must be 0 or {WriteFrame.RequiresAbsence}");
        var keyspace = TakeText(ref rest, "keyspace");
        var mediaTypes = new string[Take(ref rest, 1, "number of media types")[0]];
        for (var i = 0; i < mediaTypes.Length; i++)
            mediaTypes[i] = MediaType.Check(TakeText(ref rest, "media types"));
        var count = BinaryPrimitives.ReadUInt32LittleEndian(Take(ref rest, sizeof(uint), "number of rows"));
        PackedIndex.CheckCount(count);

        var rows = new PackedWrites(keyspace, mediaTypes, rest, (int)count) { RequiresAbsence = flags != 0 };
        CheckSizes(rows, maxValueBytes);
        KeyAddress.RefuseSystem(KeyAddress.CheckKeyspace(keyspace));
        return rows;
    }

    private static ReadOnlyMemory<byte> WithoutChecksum(ReadOnlyMemory<byte> frame)
    {
        if (frame.Length <= WriteFrame.ChecksumBytes)
            throw PackedIndex.Malformed($"it has only {frame.Length} bytes");
        var content = frame[..^WriteFrame.ChecksumBytes];
        return Crc32.HashToUInt32(content.Span) == BinaryPrimitives.ReadUInt32LittleEndian(frame.Span[content.Length..])
            ? content
            : throw PackedIndex.Malformed(
                "its last four bytes are not the CRC-32 of all others. It may be cut off, or sent as text"
            );
    }

    private static void CheckSizes(PackedWrites rows, int maxValueBytes)
    {
        foreach (var write in rows.Extremes)
        {
            if (write.Key.Length > KeyLimits.MaxKeyBytes)
                throw TooLarge(
                    ErrorCode.KeyTooLarge,
                    $"The key of row {RowOf(write)}",
                    write.Key.Length,
                    KeyLimits.MaxKeyBytes
                );
            if (write.Value.Length > maxValueBytes)
                throw TooLarge(
                    ErrorCode.ValueTooLarge,
                    $"The value of row {RowOf(write)}",
                    write.Value.Length,
                    maxValueBytes
                );
        }

        if (rows.DataBytes > TransactionLimits.MaxBytes)
            throw TooLarge(
                ErrorCode.TransactionTooLarge,
                "The sum of the keys and values",
                rows.DataBytes,
                TransactionLimits.MaxBytes
            );

        int RowOf(KeyWrite write) => rows.IndexOf(write.Key.Span);

        static GrainDbException TooLarge(ErrorCode code, string what, int bytes, int limit) =>
            BadInput.Of(code, $"{what} has {bytes} bytes; the limit is {limit}.");
    }

    private static string TakeText(ref ReadOnlyMemory<byte> rest, string what)
    {
        var text = Take(ref rest, Take(ref rest, 1, what)[0], what);
        return Ascii.IsValid(text)
            ? Encoding.ASCII.GetString(text)
            : throw PackedIndex.Malformed($"there are bytes other than ASCII in its {what}");
    }

    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlyMemory<byte> rest, int bytes, string what)
    {
        if (rest.Length < bytes)
            throw PackedIndex.Malformed($"it ends within its {what}");
        var taken = rest.Span[..bytes];
        rest = rest[bytes..];
        return taken;
    }
}
