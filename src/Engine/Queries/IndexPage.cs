using GrainDb.Engine.Indexes;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>
/// One page of a query by an index. It scans entries, reads their keys, and keeps the rows whose value gives that entry
/// and meets the whole query.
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
    private readonly bool _isReverse = query.Order is { IsDescending: true };
    private readonly List<ScanItem> _items = [];
    private int _entries,
        _examined,
        _matched,
        _bytes;

    /// <summary>Both snapshots are named, so the nearest replica that has them will do.</summary>
    private ReadConsistency Nearest => new(ReadLevel.Eventual, default, default, _request.Consistency.LocalOnly);

    private bool IsFull => _items.Count >= _request.Limit || _bytes >= KeyLimits.MaxScanPageBytes;

    private bool IsLate => budget.Elapsed >= budget.Left;

    /// <exception cref="GrainDbException">The entries or their keys cannot be read.</exception>
    public async Task<QueryResult> ReadAsync()
    {
        byte[]? resume = null;
        foreach (var interval in plan.Intervals)
            resume ??= await ReadAsync(
                _request.From is { } from ? interval.From(from.ResumeKey, _isReverse) : interval
            );

        // The reads may have refreshed the view, and reached the ranges of another history.
        if (plan.Index.FindEntries(context.Catalog.Current!) is null)
            throw new GrainDbException(QueryStore.IndexGone);
        var page = new ScanResult
        {
            Items = _items,
            ReadTimestamp = pair.Done,
            Figures = new(_entries, _examined, _matched),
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

    /// <returns>The resume key if the page ends in this interval, else null.</returns>
    private async ValueTask<byte[]?> ReadAsync(EntryInterval rest)
    {
        while (!rest.IsEmpty)
        {
            if (IsFull || _entries >= QueryLimits.MaxExaminedKeys || (_entries > 0 && IsLate))
                return _isReverse ? rest.End : rest.Start;

            // The more entries have missed, the more are read at once.
            var wanted = _request.CountOnly ? MaxEntriesAtOnce : _request.Limit - _matched + (_entries - _matched);
            var limit = Math.Min(Math.Min(wanted, MaxEntriesAtOnce), QueryLimits.MaxExaminedKeys - _entries);
            var scan = new ScanQuery(
                rest.Start,
                rest.End,
                pair.EntriesAt,
                limit,
                _isReverse,
                KeysOnly: true,
                ResumeKey: null
            );
            var page = await context.Keys.ScanAsync(plan.Index.Entries, scan, Nearest, budget.Left, cancellationToken);
            _entries += Math.Max(page.OrThrow().Items.Count, page.ResumeKey is null ? 0 : 1);
            if ((await ExamineAsync(page.Items) ?? page.ResumeKey) is not { } resume)
                break;
            rest = rest.From(resume, _isReverse);
        }

        return null;
    }

    /// <returns>The resume key if the page ends among these entries, else null.</returns>
    private async ValueTask<byte[]?> ExamineAsync(IReadOnlyList<ScanItem> entries)
    {
        var at = Timestamp.Later(pair.UnchangedSince, pair.Done.Add(-SettledAge));
        var found = entries
            .Select(item => (Entry: item.Key, Key: plan.Index.Layout.KeyOf(item.Key)))
            .Where(each => each.Key.Span.StartsWith(_request.Prefix) && each.Key.Span.EndsWith(_request.Suffix))
            .ToList();
        var next = 0;
        while (next < found.Count && !IsFull && (next == 0 || !IsLate))
        {
            var keys = found.Skip(next).Select(each => each.Key);
            var rows = await context.Lookups.ReadSomeAsync(
                _request.Keyspace,
                keys,
                at,
                Nearest,
                budget.Left,
                cancellationToken
            );
            for (var i = 0; i < rows.Length && !IsFull; i++)
                Examine(found[next++].Entry, rows[i]);
        }

        return next == found.Count ? null
            : _isReverse ? [.. found[next].Entry.Span, 0]
            : found[next].Entry.ToArray();
    }

    private void Examine(ReadOnlyMemory<byte> entry, ScanItem? found)
    {
        _examined++;
        if (
            found is not { } row
            || !query.Where.Matches(row.ContentType, row.Value.Span)
            || !Array.Exists(plan.Index.Layout.EntriesOf(row.Key.Span, row.Value.Span), each =>
                entry.Span.SequenceEqual(each)
            )
        )
            return;
        _matched++;
        if (_request.CountOnly)
            return;
        _items.Add(_request.KeysOnly ? row with { ContentType = "", Value = default, LeaseDigest = null } : row);
        _bytes += row.Key.Length + _items[^1].Value.Length;
    }
}
