using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// The reads that walk over many versions, with the meaning that they have in <see cref="MvccStore"/>.
/// <see cref="TableWalks"/> does them for a table alone, and <see cref="StoreView"/> for a store with layers.
/// <see cref="VersionReads"/> has those that need only <see cref="NewWalk"/>.
/// </summary>
internal interface IVersionWalks
{
    /// <summary>The GC threshold. Nobody may read below it.</summary>
    Timestamp Threshold { get; }

    /// <summary>The live version of a key; null if it has none.</summary>
    MvccVersion? Get(ReadOnlySpan<byte> key, Timestamp at);

    /// <summary>A walk over all versions, also those below the GC threshold that are still there.</summary>
    /// <param name="mode">A mode that allows the disk.</param>
    /// <param name="isWanted">The walk may skip versions whose summary is not wanted; null to skip none.</param>
    VersionWalk NewWalk(ReadMode mode, Func<VersionSummary, bool>? isWanted = null);

    /// <summary>Reads the live rows of a slice. It skips and extends the <see cref="EmptyIntervals"/>.</summary>
    /// <param name="slice">What to read.</param>
    /// <param name="sink">Gets the rows; null to count them only.</param>
    MvccScanResult Scan(ScanSlice slice, IRowSink? sink);

    /// <summary>
    /// The versions of an interval of keys and of time, by key and then newest first. Of a value there may be only its
    /// origin, or nothing.
    /// </summary>
    List<MvccRow> Between(byte[] start, byte[]? end, Timestamp after, Timestamp upTo, int limit, bool withOrigins);

    ChangeCursor? Changes(ChangeCursor from, byte[]? end, ChangeSelection selection);

    /// <summary>
    /// Does a slice of the walk that fills the store's window of expiries. Returns whether more remain.
    /// </summary>
    bool FillExpiries();
}
