using System.Buffers.Binary;
using System.Globalization;
using System.IO.Hashing;
using System.Text;
using GrainDb.Client.Core.Backend;
using GrainDb.Shared.Rows;

namespace GrainDb.Client.Wire;

/// <summary>
/// A page in the <see cref="RowFormat"/>. The whole frame is checked before any row is read, so a program never sees a
/// part of a damaged page. What a program keeps shares no memory with the frame, because a single key would
/// otherwise keep megabytes alive.
/// </summary>
internal sealed class RowFrame
{
    private readonly ReadOnlyMemory<byte> _rows;

    private RowFrame(ReadOnlyMemory<byte> members, ReadOnlyMemory<byte> rows, Key? lastKey)
    {
        Members = members;
        _rows = rows;
        LastKey = lastKey;
    }

    /// <summary>Null for a page without rows.</summary>
    public Key? LastKey { get; }

    /// <summary>The page as a JSON object without <c>items</c>.</summary>
    public ReadOnlyMemory<byte> Members { get; }

    /// <exception cref="InvalidDataException">The frame is damaged or cut off.</exception>
    public static RowFrame Open(ReadOnlyMemory<byte> frame)
    {
        if (frame.Length < RowFormat.PrefixBytes + RowFormat.ChecksumBytes)
            throw new InvalidDataException($"It has only {frame.Length} bytes.");
        var content = frame[..^RowFormat.ChecksumBytes];
        if (Crc32.HashToUInt32(content.Span) != BinaryPrimitives.ReadUInt32LittleEndian(frame.Span[content.Length..]))
            throw new InvalidDataException($"Its {frame.Length} bytes do not match their checksum.");

        var count = BinaryPrimitives.ReadUInt32LittleEndian(content.Span);
        var memberBytes = BinaryPrimitives.ReadUInt32LittleEndian(content.Span[sizeof(uint)..]);
        content = content[RowFormat.PrefixBytes..];
        if (memberBytes > content.Length || content.Span[..(int)memberBytes] is not [(byte)'{', .., (byte)'}'])
            throw new InvalidDataException("It does not begin with a JSON object.");
        var rows = content[(int)memberBytes..];
        if (CountRows(rows.Span, out var lastRowBytes) is var found && found != count)
            throw new InvalidDataException($"It announces {count} rows, and has {found}.");
        var last = rows[^lastRowBytes..];
        return new(
            content[..(int)memberBytes],
            rows,
            last.IsEmpty ? default(Key?) : new Key(Row.Take(ref last).Key.ToArray())
        );
    }

    public IEnumerable<StoredRow> ReadRows(bool keepsBytes)
    {
        var mediaType = "";
        for (var rest = _rows; !rest.IsEmpty; )
        {
            var row = Row.Take(ref rest);
            // Most rows have the media type of the row before, and can share its string.
            if (!Ascii.Equals(row.MediaType, mediaType))
                mediaType = Encoding.ASCII.GetString(row.MediaType);
            yield return ToStoredRow(row, mediaType, keepsBytes);
        }
    }

    private static StoredRow ToStoredRow(Row row, string mediaType, bool keepsBytes) =>
        new(
            new(row.Key.ToArray()),
            new(keepsBytes ? row.Value.ToArray() : row.Value, mediaType),
            row.Head.Version == 0 ? "" : row.Head.Version.ToString("x16", CultureInfo.InvariantCulture),
            row.Head.ExpiresAt == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds((long)row.Head.ExpiresAt),
            row.Lease.IsEmpty ? null : Encoding.ASCII.GetString(row.Lease)
        );

    /// <exception cref="InvalidDataException">A row is not whole, or could not become an entry.</exception>
    private static int CountRows(ReadOnlySpan<byte> rows, out int lastRowBytes)
    {
        lastRowBytes = 0;
        var count = 0;
        for (; !rows.IsEmpty; count++)
        {
            if (rows.Length < RowHead.Bytes || (RowHead.Read(rows) is var head && head.RowBytes > rows.Length))
                throw new InvalidDataException($"It ends inside a row, after {count} whole ones.");
            if (head.KeyBytes == 0 || head.ExpiresAt > RowHead.LastExpiry)
                throw new InvalidDataException($"Its row {count + 1} has no key, or an expiry after the year 9999.");
            lastRowBytes = (int)head.RowBytes;
            rows = rows[lastRowBytes..];
        }

        return count;
    }

    /// <summary>One row of a frame that has been checked.</summary>
    private readonly record struct Row(RowHead Head, ReadOnlyMemory<byte> Bytes)
    {
        public ReadOnlySpan<byte> MediaType => Bytes.Span.Slice(RowHead.Bytes, Head.MediaTypeBytes);

        public ReadOnlySpan<byte> Lease => Bytes.Span.Slice(RowHead.Bytes + Head.MediaTypeBytes, Head.LeaseBytes);

        public ReadOnlySpan<byte> Key =>
            Bytes.Span.Slice(RowHead.Bytes + Head.MediaTypeBytes + Head.LeaseBytes, (int)Head.KeyBytes);

        public ReadOnlyMemory<byte> Value => Bytes[^(int)Head.ValueBytes..];

        /// <summary>Removes the first row from <paramref name="rows"/>.</summary>
        public static Row Take(ref ReadOnlyMemory<byte> rows)
        {
            var head = RowHead.Read(rows.Span);
            var row = new Row(head, rows[..(int)head.RowBytes]);
            rows = rows[row.Bytes.Length..];
            return row;
        }
    }
}
