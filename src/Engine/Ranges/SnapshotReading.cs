using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Ranges;

/// <summary>Reads a store at a timestamp, for leaders and followers. The caller holds the replica's gate.</summary>
internal static class SnapshotReading
{
    /// <summary>After this many slices other work gets a turn.</summary>
    public const int SlicesPerTurn = 8;

    /// <summary>The most rows that are read while the gate is held.</summary>
    private const int ScanSliceRows = 512;

    /// <summary>A page ends after this many examined versions, visible or not.</summary>
    private const int MaxExaminedVersions = 500_000;

    public static ReadResult Get(MvccStore store, ReadOnlyMemory<byte> key, Timestamp at, ServedBy servedBy)
    {
        if (!store.TryGet(key.Span, at, out var version))
            return new ReadResult { ReadTimestamp = at, ServedBy = servedBy };
        var (contentType, value) = StoredValue.Read(version.Value);
        return new ReadResult
        {
            Found = true,
            Version = version.Timestamp,
            ContentType = contentType,
            Value = value,
            ReadTimestamp = at,
            ServedBy = servedBy,
            ExpiresAt = version.ExpiresAt,
        };
    }

    /// <summary>Adds a slice of rows to the page.</summary>
    /// <returns>Whether another slice is needed.</returns>
    public static bool ScanSlice(MvccStore store, ScanPage page, Timestamp at)
    {
        var rows = page.BeginSlice(ScanSliceRows);
        var resume = store.Scan(
            page.Start,
            page.End,
            page.End is not null,
            at,
            page.SliceLimit,
            page.BytesLeft,
            page.Request.Reverse,
            page.Request.KeysOnly,
            rows
        );
        return page.EndSlice(resume.ResumeKey, resume.Examined, MaxExaminedVersions);
    }
}
