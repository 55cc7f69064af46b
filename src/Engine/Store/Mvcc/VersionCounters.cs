namespace GrainDb.Engine.Mvcc;

/// <summary>Counts what is in memory, including garbage that the collector has not reached yet.</summary>
internal sealed class VersionCounters
{
    public long Keys;
    public long LiveKeys;
    public long Versions;
    public long Tombstones;
    public long Expiring;
    public long PayloadBytes;

    /// <summary>Whether a pass of the collector might remove anything.</summary>
    public bool MayHoldGarbage => Versions > Keys || Tombstones > 0 || Expiring > 0;

    /// <summary>
    /// Counts an added or, with <paramref name="sign"/> -1, a removed version. The caller counts the key.
    /// </summary>
    public void CountVersion(in VersionEntry entry, int sign)
    {
        Versions += sign;
        PayloadBytes += sign * entry.ValueLength;
        if (entry.IsTombstone)
            Tombstones += sign;
        if (entry.Expires)
            Expiring += sign;
    }
}
