using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>Scans through a cursor, with the results of <see cref="MvccStore.Scan"/>.</summary>
internal static class VersionScans
{
    public static MvccScanResult Scan(VersionCursor cursor, ScanSlice slice, List<MvccRow> into) =>
        Scan(cursor, slice, into, threshold: Timestamp.Zero, out _);

    /// <summary>Also counts the keys that it steps over although they are garbage at a threshold.</summary>
    public static MvccScanResult Scan(
        VersionCursor cursor,
        ScanSlice slice,
        List<MvccRow> into,
        Timestamp threshold,
        out int garbage
    )
    {
        garbage = 0;
        var (rows, bytes, examined, bound) = (0, 0L, 0, slice.End);
        if (!slice.IsReverse)
            cursor.Seek(slice.Start, Timestamp.Max);
        for (; TryNextKey(cursor, slice, bound, out var key); examined++)
        {
            if (rows >= slice.Limit || bytes >= slice.MaxBytes || examined >= MvccLimits.MaxExaminedPerSlice)
                return new(slice.IsReverse ? bound : key.ToArray(), rows, bytes, examined);
            if (slice.IsReverse)
                cursor.Seek(bound = key.ToArray(), Timestamp.Max);
            if (cursor.Timestamp <= slice.At && !cursor.Head.IsLiveAt(slice.At))
                slice.Finder?.PassDead();
            else
                slice.Finder?.PassOther(key);
            cursor.SkipTo(key.Span, slice.At);
            if (!cursor.IsAt(key.Span))
                continue;
            if (cursor.Head.IsLiveAt(slice.At))
            {
                if (slice.Borrows)
                    into.Add(new(key, slice.IsKeysOnly ? cursor.Head : cursor.Read()));
                else
                    into.Add(slice.IsKeysOnly ? new(key.ToArray(), cursor.Head) : Copy(cursor));
                rows++;
                bytes += key.Length + into[^1].Version.Value.Length;
            }
            else
            {
                garbage += cursor.Timestamp <= threshold && !cursor.Head.IsLiveAt(threshold) ? 1 : 0;
                slice.Dead?.Add(new(key.ToArray(), cursor.Head));
            }

            if (!slice.IsReverse)
                cursor.SkipTo(key.Span, Timestamp.Zero);
        }

        return new(null, rows, bytes, examined);
    }

    /// <summary>
    /// The cursor's row. It must not keep its block in memory, because answers are limited by their own bytes.
    /// </summary>
    public static MvccRow Copy(VersionCursor cursor) =>
        cursor.Entry.IsApart ? new(cursor.Key.ToArray(), cursor.Read()) : Copy(new MvccRow(cursor.Key, cursor.Read()));

    /// <summary>The same for a row of a slice that <see cref="ScanSlice.Borrows"/>.</summary>
    public static MvccRow Copy(MvccRow row)
    {
        byte[] both = [.. row.Key.Span, .. row.Version.Value.Span];
        return new(both.AsMemory(0, row.Key.Length), row.Version with { Value = both.AsMemory(row.Key.Length) });
    }

    private static bool TryNextKey(VersionCursor cursor, ScanSlice slice, byte[]? bound, out ReadOnlyMemory<byte> key)
    {
        key = cursor.Key;
        if (!slice.IsReverse)
            return cursor.IsBefore(bound);
        var before = cursor.KeyBefore(bound);
        key = before;
        return before is not null && key.Span.SequenceCompareTo(slice.Start) >= 0;
    }
}

/// <summary>The arguments of <see cref="MvccStore.Scan"/>.</summary>
internal readonly record struct ScanSlice(
    byte[] Start,
    byte[]? End,
    Timestamp At,
    int Limit,
    int MaxBytes,
    bool IsReverse = false,
    bool IsKeysOnly = false
)
{
    /// <summary>Whether the rows may lie in their blocks. The caller then copies those that it keeps.</summary>
    public bool Borrows { get; init; }

    /// <summary>Whether the scan has come so far that it will probably not return to these blocks.</summary>
    public bool IsOfLongScan { get; init; }

    /// <summary>Receives the deleted and expired versions that decide their keys; null if nobody needs them.</summary>
    public List<MvccRow>? Dead { get; init; }

    /// <summary>Hears of each key that the scan passes; null if nobody learns from the scan.</summary>
    public DeadKeyFinder? Finder { get; init; }
}
