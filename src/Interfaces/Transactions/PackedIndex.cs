using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Shared.Writes;

namespace GrainDb.Interfaces.Transactions;

/// <summary>What one pass over the rows of <see cref="PackedWrites"/> finds. That pass also validates them.</summary>
/// <param name="Starts">The offset of each row.</param>
/// <param name="LongestKey">The index of the row with the longest key.</param>
/// <param name="LongestValue">The index of the row with the longest value.</param>
/// <param name="DataBytes">The bytes of all keys and values.</param>
internal sealed record PackedIndex(int[] Starts, int LongestKey, int LongestValue, int DataBytes)
{
    private static readonly ulong ShortestLife = (ulong)KeyLimits.MinTimeToLive.TotalMilliseconds;
    private static readonly ulong LongestLife = (ulong)KeyLimits.MaxTimeToLive.TotalMilliseconds;

    /// <exception cref="GrainDbException">The rows are malformed, or too many.</exception>
    public static PackedIndex Of(ReadOnlySpan<byte> rows, long count, int mediaTypes)
    {
        CheckCount(count);
        var starts = new int[count];
        var longestKey = (Row: 0, Bytes: 0);
        var longestValue = (Row: 0, Bytes: 0);
        var dataBytes = 0;
        var at = 0;
        ReadOnlySpan<byte> previousKey = [];
        for (var i = 0; i < starts.Length; i++)
        {
            if (FrameRow.Check(rows[at..]) is { } broken)
                throw Malformed($"row {i} {broken}");
            var row = FrameRow.Read(rows[at..]);
            if (Check(row, previousKey, mediaTypes) is { } wrong)
                throw Malformed($"row {i} {wrong}");
            if (row.Key.Length > longestKey.Bytes)
                longestKey = (i, row.Key.Length);
            if (row.Value.Length > longestValue.Bytes)
                longestValue = (i, row.Value.Length);
            starts[i] = at;
            at += row.Length;
            dataBytes += row.Key.Length + row.Value.Length;
            previousKey = row.Key;
        }

        if (at < rows.Length)
            throw Malformed($"{rows.Length - at} bytes follow the last of its {count} rows");
        return new(starts, longestKey.Row, longestValue.Row, dataBytes);
    }

    public static void CheckCount(long count)
    {
        if (count == 0)
            throw Malformed("it has no rows");
        if (count > WriteFrame.MaxRows)
            throw new GrainDbException(
                Failure.NotApplied(
                    Errors.ErrorCode.TransactionTooLarge,
                    $"The frame of writes has {count} rows; the limit is {WriteFrame.MaxRows}."
                )
            );
    }

    public static GrainDbException Malformed(string why) =>
        new(Failure.NotApplied(Errors.ErrorCode.InvalidRequest, $"The frame of writes is malformed: {why}."));

    private static string? Check(FrameRow row, ReadOnlySpan<byte> previousKey, int mediaTypes)
    {
        if (row.Key.IsEmpty)
            return "has an empty key";
        if (row.Key.SequenceCompareTo(previousKey) <= 0)
            return "has a key that is not above the one before; sort the keys by their bytes, and send each once";
        if (row.IsDeletion)
            return row is { Value.IsEmpty: true, MediaType: 0 } ? null : "is a deletion with a value or a media type";
        if (row.MediaType >= mediaTypes)
            return $"has the media type of index {row.MediaType}, and the frame lists {mediaTypes}";
        if (row.TimeToLive < ShortestLife || row.TimeToLive > LongestLife)
            return $"has a time to live of {row.TimeToLive} ms; it must be from {ShortestLife} to {LongestLife}";
        return null;
    }
}
