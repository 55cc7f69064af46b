using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal.Journals;

/// <summary>Where a tail belongs. Its room there is allocated.</summary>
/// <param name="Segment">The first LSN of the segment.</param>
/// <param name="Offset">The offset of the tail's frame.</param>
internal readonly record struct TailPlace(RangeId Range, Guid Replica, Lsn Segment, long Offset)
{
    /// <summary>
    /// Durably writes a tail into a log that is not open. A spill writes the same bytes, so this can be repeated, also
    /// after a spill that was torn or whose sync failed.
    /// </summary>
    /// <returns>False if the log has lost the segment.</returns>
    /// <exception cref="IOException">Also if the directory is missing.</exception>
    public bool TryWrite(IWalFileSystem files, string directory, WalBatch records)
    {
        var name = WalFileNames.Segment(Segment);
        var names = LogRecovery.SegmentNames(files.ListFiles(directory));

        // A log deletes a segment only when a later one follows it, and after the spill.
        if (!names.Contains(name))
            return names is [.., var last] && string.CompareOrdinal(last, name) > 0;

        using var file = files.Open(Path.Combine(directory, name));
        Span<byte> first = stackalloc byte[SegmentHeader.Bytes];
        if (
            !SegmentHeader.TryDecode(first[..file.Read(0, first)], out var header, out _)
            || header.Incarnation != Replica
        )
            return false;
        file.Write(Offset, FindLonger(file, header.Salt(), records) ?? records.Framed(header.Salt()));
        file.SyncData();
        return true;
    }

    /// <summary>Whether a log ends just where these records begin, in their epoch.</summary>
    public bool IsEndOf(SegmentScan last, WalBatch records) =>
        last is { Closed: false, Sealed: false, LaterFrame: null }
        && (last.Header.Incarnation, last.Header.FirstLsn, (long)last.End) == (Replica, Segment, Offset)
        && last.LastLsn.Next == WalRecordCodec.LsnOf(records.Bytes.Span)
        && last.LastEpoch == WalRecordCodec.EpochOf(records.Bytes.Span);

    /// <summary>
    /// A sound spill with more records; null if there is none. Damage to the journal's last frame looks like a torn
    /// flush, and must not cost records that the segment has.
    /// </summary>
    private byte[]? FindLonger(IWalFile file, ulong salt, WalBatch records)
    {
        var frame = new byte[BatchFrame.Bytes];
        if (
            !BatchFrame.TryDecode(frame.AsSpan(0, file.Read(Offset, frame)), salt, out var header)
            || header.Records <= records.Count
        )
            return null;
        frame = new byte[BatchFrame.Bytes + header.RecordBytes];
        _ = file.Read(Offset, frame);
        var rest = frame.AsSpan(BatchFrame.Bytes);
        while (!rest.IsEmpty && WalRecordCodec.TryVerify(rest, out var size, out _))
            rest = rest[size..];
        return rest.IsEmpty ? frame : null;
    }
}
