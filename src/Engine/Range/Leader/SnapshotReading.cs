using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Ranges;

/// <summary>Reads a store at a timestamp, for leaders and followers.</summary>
internal static class SnapshotReading
{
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
}
