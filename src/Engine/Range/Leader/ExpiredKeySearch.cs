using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Looks for a key that a snapshot shows, although it has expired since. It searches the whole interval of a scan and
/// not only its first page, because the later pages are reads of the past, which nothing checks.
/// </summary>
/// <param name="scan">The first page, before it has read anything.</param>
/// <param name="at">The snapshot.</param>
/// <param name="now">The present.</param>
internal sealed class ExpiredKeySearch(ScanPage scan, Timestamp at, Timestamp now) : IRowSink
{
    private readonly byte[]? _end = scan.End;
    private byte[]? _next = scan.Start;

    public bool HasFound { get; private set; }

    public bool HasEnded => HasFound || _next is null;

    public void ReadSlice(IVersionWalks store, int rows) =>
        _next = store.Scan(new(_next!, _end, at, rows, MaxBytes: int.MaxValue, IsKeysOnly: true), this).ResumeKey;

    bool IRowSink.TryTake(in MvccRow row, RowMemory memory)
    {
        HasFound |= !row.Version.ExpiresAt.IsZero && row.Version.ExpiresAt <= now && scan.Passes(row.Key);
        return true;
    }
}
