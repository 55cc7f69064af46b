using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>
/// Finds the records of a damaged segment that still pass their checks, also behind the damage. Pure.
/// <para>
/// A user's value can look like a record, because only frames have the segment's salt. So a record counts only in a
/// place that a frame vouches for: in an unbroken row of records from a frame's beginning, or up to its end.
/// </para>
/// </summary>
internal static class SoundRecords
{
    /// <summary>Returns them in the order of the file. Their LSNs may have gaps.</summary>
    /// <param name="segment">The whole file.</param>
    /// <param name="salt">That of the segment that the file's name stands for.</param>
    /// <param name="hasHeader">Whether the header is sound. If not, only a frame proves whose file this is.</param>
    public static List<WalRecord> Find(ReadOnlyMemory<byte> segment, ulong salt, bool hasHeader)
    {
        var found = new List<WalRecord>();
        var dataEnd = segment.Span.LastIndexOfAnyExcept((byte)0) + 1;
        for (var next = hasHeader ? SegmentHeader.Bytes : FindFrame(SegmentHeader.Bytes); next is { } position; )
        {
            var start = position + BatchFrame.Bytes;
            if (start > segment.Length)
                break;
            if (!BatchFrame.TryDecode(segment.Span[position..], salt, out var frame))
            {
                // The damage may have spared the frame's records. They end at the next frame, which is no record.
                var stop = start + ReadRow(segment[start..], found);
                next = FindFrame(stop);
                continue;
            }

            var records = segment.Slice(start, Math.Min(frame.RecordBytes, segment.Length - start));
            var sound = ReadRow(records, found);
            found.AddRange(FindLastRow(records[sound..], frame));
            next = start + frame.RecordBytes;
        }

        return found;

        int? FindFrame(int from) => SegmentScan.FindFrame(segment.Span, from, dataEnd, salt, Lsn.Zero);
    }

    /// <summary>Reads sound records with consecutive LSNs, and returns the number of their bytes.</summary>
    private static int ReadRow(ReadOnlyMemory<byte> bytes, List<WalRecord> into)
    {
        var read = 0;
        while (
            WalRecordCodec.TryDecode(bytes[read..], out var record, out var size, out _)
            && (read == 0 || record.Lsn == into[^1].Lsn.Next)
        )
        {
            into.Add(record);
            read += size;
        }

        return read;
    }

    /// <summary>Returns the longest row of records that ends where its frame does, and with its last LSN.</summary>
    /// <param name="rest">The frame's bytes from its first damaged record on.</param>
    /// <param name="frame">The frame's header.</param>
    private static List<WalRecord> FindLastRow(ReadOnlyMemory<byte> rest, BatchFrame frame)
    {
        var row = new List<WalRecord>();
        for (var offset = 0; offset + WalRecordCodec.HeaderBytes <= rest.Length; offset += WalRecordCodec.Alignment)
        {
            // The LSN comes first, because a checksum at every offset would take quadratic time.
            var lsn = WalRecordCodec.LsnOf(rest.Span[offset..]);
            if (lsn <= frame.FirstLsn || lsn >= frame.NextLsn)
                continue;
            var read = ReadRow(rest[offset..], row);
            if (offset + read == rest.Length && row[^1].Lsn.Next == frame.NextLsn)
                return row;
            row.Clear();
            offset += Math.Max(0, read - WalRecordCodec.Alignment);
        }

        return row;
    }
}
