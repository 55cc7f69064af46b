namespace GrainDb.Engine.Mvcc;

/// <summary>The result of one slice of a scan.</summary>
/// <param name="ResumeKey">
/// Null if the interval is finished, otherwise the bound of the next slice: its inclusive start, or its exclusive end
/// for a reverse scan. A slice can end without rows if it examined many invisible entries.
/// </param>
/// <param name="Rows">The number of rows.</param>
/// <param name="Bytes">The size of their keys and values; only of the keys if only keys were requested.</param>
/// <param name="Examined">The cost of the slice: the keys that it has passed, or a table's versions in reverse.</param>
internal readonly record struct MvccScanResult(byte[]? ResumeKey, int Rows, long Bytes, int Examined)
{
    /// <summary>Whether the interval is finished.</summary>
    public bool IsComplete => ResumeKey is null;
}
