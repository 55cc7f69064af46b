using GrainDb.Engine.Filters;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>
/// One page of a query by an index. It scans entries, reads their keys, and keeps the rows that have that position and
/// meet the whole query.
/// </summary>
internal sealed class IndexPage(
    ParsedQuery query,
    IndexPlan plan,
    IndexProgress pair,
    IndexContext context,
    TimeBudget budget,
    CancellationToken cancellationToken
)
{
    private const int MaxEntriesAtOnce = 2_000;

    /// <summary>Followers have a snapshot of this age, and no range has collected it.</summary>
    private static readonly TimeSpan SettledAge = TimeSpan.FromSeconds(5);

    private readonly QueryRequest _request = query.Request;
    private readonly bool _isReverse = plan.IsOrdered && query.Order[0].IsDescending;
    private readonly Digest? _digest = plan.IsOrdered ? null : Digest.Of(query.Filter);
    private readonly List<ScanItem> _items = [];
    private int _scans,
        _examined,
        _matched,
        _bytes;
    private bool _hasRefused;

    private int MaxEntries => plan.IsOrdered ? QueryLimits.MaxExaminedKeys : query.MaxKeys;

    private bool KeepsRows => _digest is null && !_request.CountOnly;

    private bool IsFull => _hasRefused || _items.Count >= _request.Limit || _bytes >= KeyLimits.MaxScanPageBytes;

    private bool IsLate => budget.Elapsed >= budget.Left;

    /// <param name="from">The resume key of the previous page; null on the first.</param>
    /// <exception cref="GrainDbException">The entries or their keys cannot be read.</exception>
    public async Task<QueryResult> ReadAsync(byte[]? from)
    {
        byte[]? resume = null;
        foreach (var sources in _isReverse ? plan.Sources.Reverse() : plan.Sources)
            resume ??= await ReadSourcesAsync(from is null ? sources : RestOf(sources, from));

        // The reads may have refreshed the view, and reached the ranges of another history.
        if (plan.Index.FindEntries(context.Catalog.Current!) is null)
            throw new GrainDbException(QueryStore.IndexGone);
        var page = new ScanResult
        {
            Items = _items,
            Digest = _digest?.ToRows(),
            ReadTimestamp = pair.Done,
            Figures = new(_examined, _examined, _matched),
            Staleness =
                _request.Consistency.Level == ReadLevel.Linearizable
                    ? null
                    : FollowerReader.AgeOf(pair.Done, context.Clock),
        };
        return new(
            page,
            resume is null ? null : new(pair.Done, resume, plan.Index.Id, pair.EntriesAt),
            plan.Index.Definition.Name
        );
    }

    private List<EntrySource> RestOf(IEnumerable<EntrySource> sources, byte[] resume) =>
        [
            .. sources
                .Select(source => source with { Positions = source.Positions.From(resume, _isReverse) })
                .Where(source => !source.Positions.IsEmpty),
        ];

    private byte[]? FirstOf(IEnumerable<byte[]> positions) =>
        _isReverse ? positions.Max(ByteOrder.Instance) : positions.Min(ByteOrder.Instance);

    /// <returns>The resume key if the page ends in these sources, else null.</returns>
    private async ValueTask<byte[]?> ReadSourcesAsync(List<EntrySource> sources)
    {
        while (sources is not [])
        {
            if (IsFull || _examined >= MaxEntries || (_scans++ > 0 && IsLate))
                return FirstOf(sources.Select(source => _isReverse ? source.Positions.End : source.Positions.Start));

            // The more entries have missed, the more are read at once.
            var wanted = KeepsRows ? _request.Limit - _matched + (_examined - _matched) : MaxEntriesAtOnce;
            var limit = Math.Min(Math.Min(wanted, MaxEntriesAtOnce), MaxEntries - _examined);
            var batch = sources is [var only] ? await ScanAsync(only, limit) : await MergeAsync(sources, limit);
            if ((await ExamineAsync(batch.Entries) ?? batch.Resume) is not { } resume)
                break;
            sources = RestOf(sources, resume);

            // Short intervals are read together. Behind a long one, the others would be scanned again and again.
            for (; !plan.IsOrdered && sources.Count > 1; sources = sources[1..])
            {
                if (await ReadSourcesAsync(sources[..1]) is { } end)
                    return end;
            }
        }

        return null;
    }

    private async Task<Batch> ScanAsync(EntrySource source, int limit)
    {
        var (start, end) = source.Entries;
        var scan = new ScanQuery(start, end, pair.EntriesAt, limit, _isReverse, KeysOnly: true, ResumeKey: null);
        var page = await context.Keys.ScanAsync(
            plan.Index.Entries,
            scan,
            query.Nearest,
            budget.Left,
            cancellationToken
        );
        return new(
            [
                .. page.OrThrow()
                    .Items.Select(item => new Entry(
                        source.PositionOf(item.Key.Span),
                        plan.Index.Layout.KeyOf(item.Key)
                    )),
            ],
            page.ResumeKey is { } resume ? source.PositionOf(resume) : null
        );
    }

    /// <summary>The positions are complete only as far as every source was read.</summary>
    private async Task<Batch> MergeAsync(List<EntrySource> sources, int limit)
    {
        var share = Math.Min(limit, MaxEntriesAtOnce / sources.Count);
        var batches = await Task.WhenAll(sources.Select(source => ScanAsync(source, share)));
        var resume = FirstOf(batches.Select(batch => batch.Resume).OfType<byte[]>());
        var entries = batches
            .SelectMany(batch => batch.Entries)
            .Where(entry => resume is null || entry.Position.SequenceCompareTo(resume) >= 0 == _isReverse)
            .DistinctBy(entry => entry.Position, ByteOrder.Instance)
            .OrderBy(entry => entry.Position, ByteOrder.Instance)
            .ToList();
        if (_isReverse)
            entries.Reverse();
        return entries.Count > limit ? new(entries[..limit], ResumeAt(entries[limit])) : new(entries, resume);
    }

    private byte[] ResumeAt(Entry entry) => _isReverse ? [.. entry.Position, 0] : entry.Position;

    /// <returns>The resume key if the page ends among these entries, else null.</returns>
    private async ValueTask<byte[]?> ExamineAsync(List<Entry> entries)
    {
        var at = Timestamp.Later(pair.UnchangedSince, pair.Done.Add(-SettledAge));
        ScanItem?[] rows = [];
        for (int next = 0, row = 0; next < entries.Count; next++, _examined++)
        {
            var entry = entries[next];
            if (!IsAsked(entry))
                continue;
            if (IsFull || (row > 0 && row == rows.Length && IsLate))
                return ResumeAt(entry);
            if (row == rows.Length)
            {
                var keys = entries.Skip(next).Where(IsAsked).Select(each => each.Key);
                rows = await context.Lookups.ReadSomeAsync(
                    _request.Keyspace,
                    keys,
                    at,
                    query.Nearest,
                    budget.Left,
                    cancellationToken
                );
                row = 0;
            }

            Examine(entry, rows[row++]);
            if (_hasRefused)
                return ResumeAt(entry);
        }

        return null;
    }

    private bool IsAsked(Entry entry) =>
        entry.Key.Span.StartsWith(_request.Prefix) && entry.Key.Span.EndsWith(_request.Suffix);

    /// <summary>Only valid JSON has entries, so the value needs no validation.</summary>
    private void Examine(Entry entry, ScanItem? found)
    {
        if (
            found is not { } row
            || !query.Where.Holds(row.Value.Span)
            || !entry.Position.SequenceEqual(plan.PositionOf(row.Key.Span, row.Value.Span))
        )
            return;
        _hasRefused = _digest is not null && _digest.Consider(row.Key.Span, row.Value.Span) && !_digest.TryKeep();
        _matched += _hasRefused ? 0 : 1;
        if (!KeepsRows)
            return;
        _items.Add(_request.KeysOnly ? RowSieve.WithoutValue(row) : row);
        _bytes += row.Key.Length + _items[^1].Value.Length;
    }

    private sealed record Entry(byte[] Position, ReadOnlyMemory<byte> Key);

    private sealed record Batch(List<Entry> Entries, byte[]? Resume);
}
