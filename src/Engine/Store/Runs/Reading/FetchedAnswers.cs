using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// What one request has fetched. It keeps answers and not blocks, so the request ends however small the cache is. They
/// hold until the next table is frozen: flushes and merges change no visible content.
/// </summary>
internal sealed class FetchedAnswers
{
    /// <summary>The most that one request may keep: twice what a transaction may write.</summary>
    public const int MaxBytes = 32 << 20;

    /// <summary>A request that so many flushes have overtaken is too slow to ever end.</summary>
    public const int MaxRestarts = 16;

    private const int RowBytes = 64;
    private const int ScanBytes = 1 << 20;

    private readonly Dictionary<LayerQuery, Answer> _answers = [];
    private object? _generation;
    private Timestamp _newest;

    public long Bytes { get; private set; }

    public int Restarts { get; private set; } = -1;

    /// <summary>Null if the query was not fetched from these layers.</summary>
    public Answer? Find(object generation, LayerQuery query) =>
        generation == _generation || RunFaults.StaleFetch ? _answers.GetValueOrDefault(NameOf(query)) : null;

    /// <summary>Answers the first query, and as many of the others as are cheap to keep. Blocks.</summary>
    public void Fetch(StoreView view, object generation, IEnumerable<LayerQuery> queries)
    {
        if (generation != _generation)
        {
            _answers.Clear();
            (_generation, _newest, Bytes) = (generation, view.Layers.Summary.Newest, 0);
            Restarts++;
        }

        foreach (var query in queries)
        {
            var name = NameOf(query);
            if (_answers.ContainsKey(name))
                continue;
            var answer = _answers[name] = Ask(view, query);
            foreach (var (key, version) in answer.Rows)
                Bytes += RowBytes + key.Length + version.Value.Length;
            Bytes += answer.Page?.PayloadBytes ?? 0;
            if (Bytes > MaxBytes / 2)
                return;
        }
    }

    /// <summary>Each attempt draws a later timestamp, and above the layers all timestamps have one answer.</summary>
    private LayerQuery NameOf(LayerQuery query) =>
        query with
        {
            UpTo = query.UpTo >= _newest ? Timestamp.Max : query.UpTo,
            Limit = query.Kind == QueryKind.Scan ? 0 : query.Limit,
        };

    private static Answer Ask(StoreView view, LayerQuery query)
    {
        switch (query.Kind)
        {
            case QueryKind.Newest:
                var version = default(MvccVersion) with { Timestamp = query.After };
                view.Layers.TryFind(query.Key.Span, query.UpTo, query.WithValues, ReadMode.ThroughCache, ref version);
                var value =
                    !query.WithValues ? default
                    : version.Value.Length < RunSizes.Default.BlockBytes ? version.Value.ToArray()
                    : version.Value;
                return new([new(query.Key, version with { Value = value })]);
            case QueryKind.Between:
                return new(
                    view.Between(query.Key.ToArray(), query.End, query.After, query.UpTo, query.Limit, query.WithValues)
                );
            default:
                return Scan(view, query);
        }
    }

    /// <summary>
    /// The page leaves out what the active table hides. It has a deleted key only if the table may have an older
    /// version of it.
    /// </summary>
    private static Answer Scan(StoreView view, LayerQuery query)
    {
        var (rows, dead) = (new List<MvccRow>(), new List<MvccRow>());
        var slice = new ScanSlice(query.Key.ToArray(), query.End, query.UpTo, query.Limit, ScanBytes) { Dead = dead };
        var result = view.ScanUnchecked(slice, new RowList(rows));
        var hiding = dead.Where(row =>
            row.Version.Timestamp > view.OldestInTable && row.Version.Timestamp <= view.Layers.Summary.Newest
        );
        return new([], result.ResumeKey, MvccStore.Of(rows.Concat(hiding)));
    }

    /// <param name="Rows">The versions. One at the beginning of the query's time stands for none.</param>
    /// <param name="ResumeKey">Where the page of a scan ends; null at the end of its interval.</param>
    /// <param name="Page">The rows of a scan as a table.</param>
    internal sealed record Answer(List<MvccRow> Rows, byte[]? ResumeKey = null, MvccStore? Page = null);
}
