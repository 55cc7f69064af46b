using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// A part of a scan. It ends at the end of its interval or at a limit, also at
/// <see cref="MvccLimits.MaxExaminedPerSlice"/>.
/// </summary>
/// <param name="Start">The inclusive start.</param>
/// <param name="End">The exclusive end; null for none.</param>
/// <param name="At">The snapshot.</param>
/// <param name="Limit">The most rows; at least 1.</param>
/// <param name="MaxBytes">It ends with the row that reaches so many bytes of keys and values; at least 1.</param>
/// <param name="IsReverse">Whether the keys descend.</param>
/// <param name="IsKeysOnly">Whether to leave out the values.</param>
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
    /// <summary>Whether the scan has come so far that it will probably not return to these blocks.</summary>
    public bool IsOfLongScan { get; init; }

    /// <summary>Receives the deleted and expired versions that decide their keys; null if nobody needs them.</summary>
    public List<MvccRow>? Dead { get; init; }

    /// <summary>Hears of each key that the scan passes; null if nobody learns from the scan.</summary>
    public DeadKeyFinder? Finder { get; init; }

    /// <summary>The <see cref="MvccScanResult.ResumeKey"/> with which the next slice begins at a key.</summary>
    public byte[] ResumeKeyAt(ReadOnlySpan<byte> key) => IsReverse ? [.. key, 0] : key.ToArray();
}
