using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// The reads on which a request decides under the gate. Each means what it does in <see cref="MvccStore"/>, and throws
/// <see cref="FetchNeededException"/> if neither the cache nor the request has what it needs.
/// </summary>
internal sealed partial class VersionStore
{
    private FetchedAnswers? _fetched;

    /// <summary>
    /// Reads use a request's answers until the result is disposed. That must happen before the gate opens.
    /// </summary>
    public FetchScope Using(FetchedAnswers? fetched)
    {
        var scope = new FetchScope(this, _fetched);
        _fetched = fetched;
        return scope;
    }

    /// <summary>Returns the live version of a key; null if there is none.</summary>
    public MvccVersion? Get(ReadOnlyMemory<byte> key, Timestamp at, bool withValue = true) =>
        TryGet(key, at, withValue, out var version) is { } missing ? throw new FetchNeededException(missing) : version;

    /// <summary>The same without the cost of an exception, for plain gets.</summary>
    /// <returns>What must be fetched first; null if <paramref name="version"/> is the answer.</returns>
    public LayerQuery? TryGet(ReadOnlyMemory<byte> key, Timestamp at, bool withValue, out MvccVersion? version)
    {
        ThrowIfCollected(at);
        var missing = TryFind(key, Timestamp.Zero, at, withValue, out var found);
        version = !found.Timestamp.IsZero && found.IsLiveAt(at) ? found : null;
        return missing;
    }

    /// <summary>Returns the newest visible version, which may be a tombstone and may lack its value.</summary>
    public MvccVersion? FindNewest(ReadOnlyMemory<byte> key) =>
        Find(key, Timestamp.Zero, Timestamp.Max) is { Timestamp.IsZero: false } found
        && (found.Timestamp > GcThreshold || found.IsLiveAt(GcThreshold))
            ? found
            : null;

    /// <summary>Whether a key has a version in a time interval.</summary>
    public bool HasChanged(ReadOnlyMemory<byte> key, Timestamp after, Timestamp upTo)
    {
        ThrowIfCollected(after);
        return Find(key, after, upTo).Timestamp > after;
    }

    /// <summary>
    /// Returns the versions of a key in a time interval, newest first. Of a value there may be only its origin.
    /// </summary>
    public List<MvccVersion> ChangesOf(ReadOnlyMemory<byte> key, Timestamp after, Timestamp upTo, int limit)
    {
        if (Stack?.Layers.Summary.Newest > after && HasChanged(key, after, upTo))
            return Between(key.ToArray(), [.. key.Span, 0], after, upTo, limit, withOrigins: true)
                .ConvertAll(row => row.Version);
        var versions = new List<MvccVersion>();
        Table.ChangesOf(key.Span, after, upTo, limit, versions);
        return versions;
    }

    /// <inheritdoc cref="IVersionWalks.Between"/>
    public List<MvccRow> Between(
        byte[] start,
        byte[]? end,
        Timestamp after,
        Timestamp upTo,
        int limit,
        bool withOrigins = false
    )
    {
        var rows = new TableWalks(Table).Between(start, end, after, upTo, limit, withOrigins);
        if (!(Stack?.Layers.Summary.Newest > after))
            return rows;
        var lower = Need(
            new(QueryKind.Between, start, upTo, withOrigins)
            {
                End = end,
                After = after,
                Limit = limit,
            }
        );
        rows.AddRange(lower.Rows);
        rows.Sort(Compare);
        return [.. rows.Where((row, index) => index == 0 || Compare(rows[index - 1], row) != 0).Take(limit)];

        static int Compare(MvccRow left, MvccRow right) =>
            BlockEntry.Compare(left.Key.Span, left.Version.Timestamp, right.Key.Span, right.Version.Timestamp);
    }

    /// <summary>Scans in ascending order. The timestamp must not fall between the attempts of a request.</summary>
    public MvccScanResult Scan(ScanSlice slice, List<MvccRow> into)
    {
        if (!HasLayers)
            return new TableWalks(Table).Scan(slice, new RowList(into));
        ThrowIfCollected(slice.At);
        var lower = Need(
            new(QueryKind.Scan, slice.Start, slice.At, WithValues: true) { End = slice.End, Limit = slice.Limit }
        );
        using var both = new VersionWalk([
            new TableCursor(Table, gate: null),
            new TableCursor(lower.Page!, gate: null),
        ]);
        var upToResume = slice with { End = lower.ResumeKey ?? slice.End };
        var result = VersionScans.Scan(both, upToResume, new RowList(into), threshold: Timestamp.Zero, out _);
        return result with { ResumeKey = result.ResumeKey ?? lower.ResumeKey };
    }

    private MvccVersion Find(ReadOnlyMemory<byte> key, Timestamp after, Timestamp upTo) =>
        TryFind(key, after, upTo, withValue: false, out var found) is { } missing
            ? throw new FetchNeededException(missing)
            : found;

    /// <summary>
    /// Looks for the newest version of a time interval. A result at or below its beginning means none.
    /// </summary>
    private LayerQuery? TryFind(
        ReadOnlyMemory<byte> key,
        Timestamp after,
        Timestamp upTo,
        bool withValue,
        out MvccVersion found
    )
    {
        found = Table.FindUpTo(key.Span, upTo);
        if (!HasLayers)
            return null;
        if (found.Timestamp < after)
            found = default(MvccVersion) with { Timestamp = after };
        if (Stack.Layers.Summary.Newest <= found.Timestamp)
            return null;
        if (
            _fetched?.Find(Stack.Generation, new(QueryKind.Newest, key, upTo, withValue) { After = after }) is
            { Rows: [var lower] }
        )
        {
            found = lower.Version.Timestamp > found.Timestamp ? lower.Version : found;
            return null;
        }

        return
            Stack.Layers.TryFind(key.Span, upTo, withValue, ReadMode.CacheOnly, ref found) || RunFaults.MissingIsAbsent
            ? null
            : new(QueryKind.Newest, key, upTo, withValue) { After = after };
    }

    private FetchedAnswers.Answer Need(LayerQuery query) =>
        _fetched?.Find(Stack!.Generation, query) ?? throw new FetchNeededException(query);

    private void ThrowIfCollected(Timestamp at) => Table.ThrowIfCollected(at);

    /// <summary>See <see cref="Using"/>.</summary>
    internal readonly ref struct FetchScope(VersionStore store, FetchedAnswers? outer)
    {
        public void Dispose() => store._fetched = outer;
    }
}
