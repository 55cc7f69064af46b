using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Recovery;

namespace GrainDb.Engine.Runs;

/// <summary>Reads what a store has of the keys of a gap, which may be another replica's. All members block.</summary>
internal static class GapReading
{
    /// <summary>Adds the versions of a <see cref="GapPage"/>, and returns the first key of the next one.</summary>
    /// <param name="cursor">Over all versions of the replica that is asked.</param>
    /// <param name="request">The page.</param>
    /// <param name="givenUp">What that replica has not erased yet.</param>
    /// <param name="into">Gets the versions.</param>
    public static byte[]? ReadPage(VersionCursor cursor, GapRequest request, KeyGap[] givenUp, List<MvccRow> into)
    {
        var (gap, threshold, bytes) = (request.Gap, request.Threshold, 0L);
        cursor.Seek(request.From, Timestamp.Max);
        for (var examined = 0; cursor.IsValid && !gap.EndsBefore(cursor.Key); examined++)
        {
            var key = cursor.Key.ToArray();
            if (examined == MvccLimits.MaxExaminedPerSlice || bytes >= VersionBlock.TargetBytes)
                return key;
            for (var isWanted = gap.MayHave(key); isWanted && cursor.IsAt(key); cursor.Next())
            {
                var head = cursor.Head;
                isWanted = head.Timestamp > threshold;
                if (givenUp.Take(key, head.Timestamp) || !(isWanted || head.IsLiveAt(threshold)))
                    break;
                if (gap.Spans(key, head.Timestamp))
                {
                    into.Add(cursor.Copy());
                    bytes += cursor.Payload;
                }
                else if (!isWanted && gap.OldestOf(key) <= threshold)
                {
                    into.Add(new(key, head));
                    bytes += key.Length;
                }
            }

            if (cursor.IsAt(key))
                cursor.NextKey();
        }

        return null;
    }

    /// <summary>
    /// Returns the versions that fill a page's part of the gap. The peer may have collected a tombstone of the gap,
    /// while an older layer here still has the value that it hid. Such a key gets a new tombstone.
    /// </summary>
    public static List<MvccRow> Fill(StoreView view, GapRequest request, GapPage page)
    {
        var (gap, threshold, theirs) = (request.Gap, request.Threshold, VersionBlock.Decode(page.Versions));
        var fill = theirs.Where(row => gap.Spans(row.Key.Span, row.Version.Timestamp)).ToList();
        if (gap.Oldest > threshold)
            return fill;
        var live = theirs
            .Where(row => row.Version.Timestamp <= threshold)
            .Select(row => row.Key)
            .ToHashSet(KeyComparer.Instance);
        foreach (var (key, own) in Newest(view, gap, request.From, page.Next, threshold))
        {
            var at = gap.NewestOf(key.Span) is var newest && newest < threshold ? newest : threshold;
            if (own.IsLiveAt(threshold) && own.Timestamp < at && gap.Spans(key.Span, at) && !live.Contains(key))
                fill.Add(Tombstone(key, at));
        }

        return fill;
    }

    /// <summary>
    /// Returns the versions that fill a gap of one key if it has only garbage; otherwise null. The keys of a wider gap
    /// are unknown.
    /// </summary>
    public static List<MvccRow>? FillIfGarbage(StoreView view, KeyGap gap, Timestamp threshold)
    {
        if (!gap.FirstKey.AsSpan().SequenceEqual(gap.LastKey))
            return null;
        var newest = gap.NewestOf(gap.LastKey);
        if (Newest(view, gap, gap.FirstKey, end: null, threshold).Any(row => row.Version.Timestamp > newest))
            return [];
        return !gap.ExpiresAt.IsZero && Timestamp.Later(gap.ExpiresAt, newest) <= threshold
            ? [Tombstone(gap.LastKey, newest)]
            : null;
    }

    /// <summary>Counts the keys whose newest known value goes if the gap is given up.</summary>
    public static long CountOlderKeys(StoreView view, KeyGap gap) =>
        Newest(view, gap, gap.FirstKey, end: null, Timestamp.Max)
            .LongCount(row => row.Version.IsLiveAt(view.Threshold) && gap.Takes(row.Key.Span, row.Version.Timestamp));

    /// <summary>
    /// For each key that the gap may have: the newest readable version up to a time, without its value.
    /// </summary>
    private static IEnumerable<MvccRow> Newest(StoreView view, KeyGap gap, byte[] start, byte[]? end, Timestamp upTo)
    {
        using var cursor = view.NewWalkPastDamage(static _ => { });
        for (cursor.Seek(start, upTo); cursor.IsBefore(end) && !gap.EndsBefore(cursor.Key); )
        {
            if (!cursor.SkipTo(upTo))
                continue;
            if (gap.MayHave(cursor.Key))
                yield return new(cursor.Key.ToArray(), cursor.Head);
            cursor.NextKey();
        }
    }

    private static MvccRow Tombstone(ReadOnlyMemory<byte> key, Timestamp at) =>
        new(key, new(at, IsTombstone: true, ExpiresAt: default, Value: default));
}
