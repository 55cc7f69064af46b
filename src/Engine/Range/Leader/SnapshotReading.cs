using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Ranges;

/// <summary>Reads a store at a timestamp, for leaders and followers.</summary>
internal static class SnapshotReading
{
    /// <summary>After this many slices a read yields to other work.</summary>
    public const int SlicesPerYield = 8;

    /// <summary>The most rows that are read while the gate is held.</summary>
    private const int ScanSliceRows = 512;

    /// <returns>Null if <paramref name="missing"/> must be fetched first.</returns>
    public static ReadResult? TryGet(
        VersionStore store,
        ReadOnlyMemory<byte> key,
        Timestamp at,
        ServedBy servedBy,
        out LayerQuery? missing
    )
    {
        missing = store.TryGet(key, at, withValue: true, out var found);
        if (missing is not null)
            return null;
        if (found is not { } version)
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
            LeaseDigest = StoredValue.ReadLease(version.Value.Span),
        };
    }

    /// <summary>Adds a slice of rows to the page.</summary>
    /// <returns>Whether another slice is needed.</returns>
    public static bool ScanSlice(IVersionWalks store, ScanPage page, Timestamp at)
    {
        if (page.Request.Keys is { } keys)
            return page.LookUpSlice(store, keys, at);
        var isKeysOnly = page.Request is { KeysOnly: true, Values: null };
        var rows = page.BeginSlice(ScanSliceRows);
        var resume = store.Scan(
            new(page.Start, page.End, at, page.SliceLimit, page.BytesLeft, page.Request.Reverse, isKeysOnly),
            rows
        );
        return page.EndSlice(resume);
    }
}
