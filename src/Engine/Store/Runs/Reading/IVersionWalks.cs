using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Runs;

/// <summary>
/// The reads that walk over many versions, with the meaning that they have in <see cref="MvccStore"/>.
/// <see cref="TableWalks"/> does them under the gate, and <see cref="StoreView"/> outside.
/// </summary>
internal interface IVersionWalks
{
    /// <summary>The live version of a key; null if it has none.</summary>
    MvccVersion? Get(ReadOnlySpan<byte> key, Timestamp at);

    MvccScanResult Scan(ScanSlice slice, List<MvccRow> into);

    /// <summary>
    /// The versions of an interval of keys and of time, by key and then newest first. Of a value there may be only its
    /// origin, or nothing.
    /// </summary>
    List<MvccRow> Between(byte[] start, byte[]? end, Timestamp after, Timestamp upTo, int limit, bool withOrigins);

    /// <summary>It may end one version after it has <see cref="KeyLimits.MaxScanPageBytes"/>.</summary>
    void History(ReadOnlySpan<byte> key, Timestamp upTo, int limit, List<MvccVersion> into, bool changesOnly);

    ChangeCursor? Export(RangeExport request, byte[]? end, int maxBytes, List<MvccRow> into);

    ChangeCursor? Changes(ChangeCursor from, byte[]? end, ChangeSelection selection);

    /// <summary>
    /// Does a slice of the walk that fills the store's window of expiries. Returns whether more remain.
    /// </summary>
    bool FillExpiries();
}
