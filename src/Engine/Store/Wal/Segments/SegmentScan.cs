using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>
/// Reads a whole segment, and finds how far it is valid and what follows. This is the pure part of recovery, also used
/// by the offline tools. <see cref="LogRecovery"/> decides whether damage is a torn tail or corruption, because that
/// depends on the segment's place in the log.
/// </summary>
internal sealed class SegmentScan
{
    private SegmentScan(SegmentHeader header)
    {
        Header = header;
        LastLsn = new(header.FirstLsn.Value - 1);
        LastEpoch = header.PreviousEpoch;
        LargestTimestamp = header.PreviousTimestamp;
        Index = new();
    }

    public SegmentHeader Header { get; }

    /// <summary>Offset after the last valid frame.</summary>
    public int End { get; private set; } = SegmentHeader.Bytes;

    /// <summary>Offset of the last valid frame; <see cref="End"/> if there is none.</summary>
    public int LastFrame { get; private set; } = SegmentHeader.Bytes;

    public Lsn LastLsn { get; private set; }

    public Epoch LastEpoch { get; private set; }

    /// <summary>The largest timestamp up to <see cref="LastLsn"/>, including earlier segments.</summary>
    public Timestamp LargestTimestamp { get; private set; }

    public long Records { get; private set; }

    public long Batches { get; private set; }

    /// <summary>Whether the last valid frame is a seal. Then another segment must follow.</summary>
    public bool Sealed { get; private set; }

    /// <summary>Whether the last valid frame is a close mark.</summary>
    public bool Closed { get; private set; }

    /// <summary>Positions inside the segment for readers.</summary>
    public SegmentIndex Index { get; }

    /// <summary>
    /// Offset of the damage that ended the reading; null if it ended at zeros or at the end of the file.
    /// </summary>
    public int? ProblemOffset { get; private set; }

    /// <summary>The damage; empty if there is none.</summary>
    public string Problem { get; private set; } = "";

    /// <summary>Offset after the last byte that is not zero, at least <see cref="End"/>.</summary>
    public int DataEnd { get; private set; }

    /// <summary>
    /// Whether no crash can explain the damage: a valid frame is out of order or longer than the file.
    /// </summary>
    public bool IsCorrupt { get; private set; }

    /// <summary>Offset of a valid frame with later records after <see cref="End"/>, which proves corruption.</summary>
    public int? LaterFrame { get; private set; }

    /// <summary>The number of bytes after <see cref="End"/> that belong to no valid frame and are not zero.</summary>
    public int TailBytes => DataEnd - End;

    public static SegmentScan Run(ReadOnlyMemory<byte> bytes, SegmentHeader header)
    {
        var scan = new SegmentScan(header);
        var searchFrom = scan.ReadFrames(bytes.Span, header.Salt());
        scan.DataEnd = Math.Max(scan.End, bytes.Span.LastIndexOfAnyExcept((byte)0) + 1);
        if (!scan.Sealed)
            scan.LaterFrame = FindFrame(bytes.Span, searchFrom, scan.DataEnd, header.Salt(), scan.LastLsn.Next);
        return scan;
    }

    /// <summary>
    /// Reads frames up to the first invalid one. Returns the offset at which the search for later frames begins.
    /// </summary>
    private int ReadFrames(ReadOnlySpan<byte> bytes, ulong salt)
    {
        while (!Sealed)
        {
            var rest = bytes[End..];
            if (rest.Length < BatchFrame.Bytes || !rest[..BatchFrame.Bytes].ContainsAnyExcept((byte)0))
                break;
            if (!BatchFrame.TryDecode(rest, salt, out var frame))
                return Damaged(End, "batch header is damaged", End + WalRecordCodec.Alignment);
            IsCorrupt = frame.FirstLsn != LastLsn.Next || frame.RecordBytes > rest.Length - BatchFrame.Bytes;
            if (frame.FirstLsn != LastLsn.Next)
                return Damaged(End, $"the batch begins at LSN {frame.FirstLsn} instead of {LastLsn.Next}", End);
            if (IsCorrupt)
                return Damaged(End, "the batch is longer than the segment", End);
            var batchEnd = End + BatchFrame.Bytes + frame.RecordBytes;
            if (!ReadRecords(bytes[..batchEnd], frame))
                return batchEnd;
            Index.Add(frame.FirstLsn, End);
            LastFrame = End;
            End = batchEnd;
            Sealed = frame.Kind == BatchFrameKind.Seal;
            Closed = frame.Kind == BatchFrameKind.Close;
        }

        return End;
    }

    /// <summary>Accepts all records of a batch or none, because a batch is only acknowledged as a whole.</summary>
    [MethodImpl(Compiled.AtOnce)]
    private bool ReadRecords(ReadOnlySpan<byte> bytes, BatchFrame frame)
    {
        var offset = End + BatchFrame.Bytes;
        var (lsn, epoch, timestamp) = (LastLsn, LastEpoch, LargestTimestamp);
        for (var i = 0; i < frame.Records; i++)
        {
            var record = bytes[offset..];
            if (!WalRecordCodec.TryVerify(record, out var size, out var problem))
                return Bad(offset, problem);
            if (WalRecordCodec.LsnOf(record) != lsn.Next)
                return Bad(offset, $"the record has LSN {WalRecordCodec.LsnOf(record)} instead of {lsn.Next}");
            if (WalRecordCodec.EpochOf(record) < epoch)
                return Bad(
                    offset,
                    $"the record's epoch {WalRecordCodec.EpochOf(record)} is below the previous one, {epoch}"
                );
            lsn = lsn.Next;
            epoch = WalRecordCodec.EpochOf(record);
            timestamp = Timestamp.Later(timestamp, WalRecordCodec.TimestampOf(record));
            offset += size;
        }

        if (offset != bytes.Length)
            return Bad(offset, "the records end before their batch");
        (LastLsn, LastEpoch, LargestTimestamp) = (lsn, epoch, timestamp);
        Records += frame.Records;
        if (frame.Kind == BatchFrameKind.Batch)
            Batches++;
        return true;
    }

    private bool Bad(int offset, string problem)
    {
        (ProblemOffset, Problem) = (offset, problem);
        return false;
    }

    private int Damaged(int offset, string problem, int searchFrom)
    {
        (ProblemOffset, Problem) = (offset, problem);
        return searchFrom;
    }

    /// <summary>The offset of the first valid frame from an offset on; null if there is none.</summary>
    public static int? FindFrame(ReadOnlySpan<byte> bytes, int from, int dataEnd, ulong salt, Lsn atLeast)
    {
        var end = Math.Min(dataEnd, bytes.Length - BatchFrame.Bytes + 1);
        for (var offset = from; offset < end; offset += WalRecordCodec.Alignment)
        {
            // Compute the checksum only if there is a marker.
            if (
                (BatchFrameKind)BinaryPrimitives.ReadUInt32LittleEndian(bytes[offset..])
                is not (BatchFrameKind.Batch or BatchFrameKind.Close or BatchFrameKind.Seal)
            )
                continue;
            if (BatchFrame.TryDecode(bytes[offset..], salt, out var frame) && frame.FirstLsn >= atLeast)
                return offset;
        }

        return null;
    }
}
