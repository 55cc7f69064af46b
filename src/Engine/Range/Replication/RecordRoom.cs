using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Replication;

/// <summary>Which records may use the reserve of a full disk.</summary>
internal static class RecordRoom
{
    /// <summary>A follower may take so many bytes of any records before one that it needs.</summary>
    private const int PrecedingBytes = 4096;

    /// <summary>For a leader's batch. Nobody has it yet, so it can still be refused.</summary>
    /// <param name="mayUseReserve">Whether each of its records was proposed with that permission.</param>
    public static LogRoom OfOwn(WalBatch batch, bool mayUseReserve) =>
        Of(batch.Bytes, mayHaveOthers: false) ?? (mayUseReserve ? LogRoom.Awaited : LogRoom.Unreserved);

    /// <summary>For a follower. One that was away may lack several first records of leaders, and little else.</summary>
    public static LogRoom OfSent(ReadOnlyMemory<byte> records, bool isAwaited) =>
        Of(records, mayHaveOthers: records.Length <= PrecedingBytes) ?? (isAwaited ? LogRoom.Awaited : LogRoom.Sent);

    private static LogRoom? Of(ReadOnlyMemory<byte> records, bool mayHaveOthers)
    {
        LogRoom? room = null;
        for (; !records.IsEmpty; records = records[LogWindow.SizeOf(records)..])
        {
            var type = WalRecordCodec.TypeOf(records.Span);
            if (type == RangeRecordType.LeaderStart)
                room = LogRoom.LeaderStart;
            else if (type == RangeRecordType.GcThreshold)
                room ??= LogRoom.Threshold;
            else if (mayHaveOthers)
                room = null;
            else
                return null;
        }

        return room;
    }
}
