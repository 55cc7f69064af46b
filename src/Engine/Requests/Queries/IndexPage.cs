using GrainDb.Engine.Filters;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>
/// One page of a query by an index. It scans entries, reads their keys, and keeps the rows that have that position and
/// meet the whole query. It can begin before its snapshot is known (<see cref="BeginEarly"/>).
/// </summary>
internal sealed class IndexPage(
    ParsedQuery query,
    IndexPlan plan,
    IndexSnapshot snapshot,
    IndexContext context,
    TimeBudget budget,
    CancellationToken cancellationToken
)
{
    /// <summary>Followers have a snapshot of this age, and no range has collected it.</summary>
    private static readonly TimeSpan SettledAge = TimeSpan.FromSeconds(5);

    private readonly QueryRequest _request = query.Request;
    private readonly Digest? _digest = plan.IsOrdered ? null : Digest.Of(query.Filter);
    private readonly List<ScanItem> _items = [];
    private IndexSnapshot _snapshot = snapshot;
    private TimeBudget _budget = budget;

    /// <summary>Gives the resume key behind what was read early; null once the page has gone on from there.</summary>
    private Task<byte[]?>? _early;
    private int _scans,
        _examined,
        _matched,
        _bytes;
    private bool _hasRefused,
        _mayHaveCutTexts;
    private int _maxMisses;

    /// <summary>Whether the page has room and time for more, so that only its misses can have ended it.</summary>
    public bool CanGoOn => !IsFull && _examined < MaxEntries && !IsLate;

    private IndexProgress Progress => _snapshot.Progress;

    private EntryScan Entries => field ??= NewScan(isReverse: plan.Order is { IsDescending: true });

    private int MaxEntries => plan.IsOrdered ? QueryLimits.MaxExaminedKeys : query.MaxKeys;

    private bool KeepsRows => _digest is null && !_request.CountOnly;

    private int Misses => _examined - _matched;

    /// <summary>
    /// The entries of the next batch. The more entries have missed, the more are read at once, up to the next pause.
    /// </summary>
    private int Wanted =>
        Math.Min(
            Math.Min(
                KeepsRows ? _request.Limit - _matched + Math.Clamp(_maxMisses - Misses, 0, Misses) : int.MaxValue,
                MaxEntries - _examined
            ),
            EntryScan.MaxEntriesAtOnce
        );

    private bool IsFull => _hasRefused || _items.Count >= _request.Limit || _bytes >= KeyLimits.MaxScanPageBytes;

    private bool IsLate => _budget.Elapsed >= _budget.Left;

    /// <summary>
    /// Begins to read at a snapshot that may lack acknowledged writes. Its rows count only after <see cref="MoveTo"/>.
    /// </summary>
    /// <param name="from">As for the first call of <see cref="ReadAsync"/>.</param>
    /// <returns>False if the page is a count, a sum or a part of a sort, from which no key could be dropped.</returns>
    public bool BeginEarly(byte[]? from)
    {
        if (!KeepsRows)
            return false;

        // The read may be in vain, and an ordered page may take another way after so many misses.
        _maxMisses = context.MissesBeforeChange;
        _early = ReadAllSourcesAsync(from).AsTask();
        _early.Abandon();
        return true;
    }

    /// <summary>Waits for the early read, and returns whether it has succeeded.</summary>
    public async ValueTask<bool> EndEarlyAsync()
    {
        await _early!.Quietly();
        return _early!.IsCompletedSuccessfully;
    }

    /// <summary>Drops the rows of an early read that have changed up to a later snapshot, and goes on there.</summary>
    /// <param name="later">The snapshot that has this page as its <see cref="IndexSnapshot.EarlyPage"/>.</param>
    /// <param name="time">For the rest of the page.</param>
    public IndexPage MoveTo(IndexSnapshot later, TimeBudget time)
    {
        _snapshot = later;
        _budget = time;
        _matched -= _items.RemoveAll(row => later.Later.Contains(row.Key) && !IndexFaults.KeepsChangedRows);
        _bytes = _items.Sum(row => row.Key.Length + row.Value.Length);
        return this;
    }

    /// <param name="from">The resume key of the previous page; null on the first.</param>
    /// <param name="maxMisses">
    /// The page ends once so many entries have missed. A further call with its resume key then extends the same page.
    /// </param>
    /// <exception cref="GrainDbException">The entries or their keys cannot be read.</exception>
    public async Task<QueryResult> ReadAsync(byte[]? from, int maxMisses = int.MaxValue)
    {
        _maxMisses = maxMisses;
        var resume = _early is null ? await ReadAllSourcesAsync(from) : await _early;
        if (_early is not null && resume is not null && !IsFull)
            resume = await ReadAllSourcesAsync(resume);
        _early = null;

        // The reads may have refreshed the view, and reached the ranges of another history.
        if (plan.Index.FindEntries(context.Catalog.Current!) is null)
            throw new GrainDbException(QueryStore.IndexGone);
        var page = new ScanResult
        {
            Items = _items,
            Digest = _digest?.ToRows(),
            ReadTimestamp = Progress.Done,
            Figures = new(_examined, _examined, _matched),
            Staleness =
                _request.Consistency.Level == ReadLevel.Linearizable
                    ? null
                    : FollowerReader.AgeOf(Progress.Done, context.Clock),
        };
        return new(
            page,
            resume is null ? null : new(Progress.Done, resume, plan.Index.Id, Progress.EntriesAt),
            plan.Index.Definition.Name
        )
        {
            HeadLength = plan.Order?.HeadLength ?? 0,
            MayHaveCutTexts = _mayHaveCutTexts,
        };
    }

    /// <returns>The resume key; null at the end of the entries.</returns>
    private async ValueTask<byte[]?> ReadAllSourcesAsync(byte[]? from)
    {
        byte[]? resume = null;
        foreach (var sources in plan.IsOrdered && query.Order[0].IsDescending ? plan.Sources.Reverse() : plan.Sources)
            resume ??= plan.Order is { IsMixed: true } mixed
                ? await ReadGroupsAsync(mixed, sources, from)
                : await ReadSourcesAsync(from is null ? sources : Entries.RestOf(sources, from));
        return resume;
    }

    /// <returns>The resume key if the page ends in these sources, else null.</returns>
    private async ValueTask<byte[]?> ReadSourcesAsync(List<EntrySource> sources)
    {
        while (sources is not [])
        {
            if (IsFull || _examined >= MaxEntries || Misses >= _maxMisses || (_scans++ > 0 && IsLate))
                return Entries.BeginningOf(sources);
            var batch = await Entries.ReadAsync(sources, Wanted);
            if ((await ExamineAsync(batch.Entries) ?? batch.Resume) is not { } resume)
                break;
            sources = Entries.RestOf(sources, resume);

            // Short intervals are read together. Behind a long one, the others would be scanned again and again.
            for (; !plan.IsOrdered && sources.Count > 1; sources = sources[1..])
            {
                if (await ReadSourcesAsync(sources[..1]) is { } end)
                    return end;
            }
        }

        return null;
    }

    /// <summary>
    /// Reads one stage of an order whose first field has the other direction. It looks ahead in that direction. The
    /// groups that it sees in full are turned round, and the last one is read again from its other end.
    /// </summary>
    /// <returns>The resume key if the page ends in these sources, else null.</returns>
    private async ValueTask<byte[]?> ReadGroupsAsync(IndexOrder order, List<EntrySource> sources, byte[]? from)
    {
        var ahead = NewScan(!Entries.IsReverse);
        while (true)
        {
            if (from is not null)
            {
                var group = order.GroupOf(from);
                var rest = ahead.RestOf(Entries.RestOf(sources, from), Entries.Behind(group));
                if (await ReadSourcesAsync(rest) is { } end)
                    return end;
                sources = ahead.RestOf(sources, ahead.Behind(group));
            }

            if (sources is [])
                return null;
            var (entries, resume) = await ahead.ReadAsync(sources, Math.Max(1, Wanted));
            var groups = entries.GroupBy(entry => order.GroupOf(entry.Position).Start, ByteOrder.Instance).ToList();
            var whole = groups.SkipLast(resume is null ? 0 : 1).SelectMany(each => each.Reverse());
            if (await ExamineAsync([.. whole]) is { } within)
                return within;
            if (resume is null)
                return null;
            from = groups is [.., var last] ? Entries.Before(order.GroupOf(last.Key)) : null;
            if (from is null)
                sources = ahead.RestOf(sources, resume);
        }
    }

    private EntryScan NewScan(bool isReverse) =>
        new(plan.Index, isReverse, scan =>
            context.Keys.ScanAsync(
                plan.Index.Entries,
                scan with
                {
                    AsOf = Progress.EntriesAt,
                },
                query.Nearest,
                _budget.Left,
                cancellationToken
            )
        );

    /// <returns>The resume key if the page ends among these entries, else null.</returns>
    private async ValueTask<byte[]?> ExamineAsync(List<FoundEntry> entries)
    {
        var at = Timestamp.Later(Progress.UnchangedSince, Progress.Done.Add(-SettledAge));
        ScanItem?[] rows = [];
        for (int next = 0, row = 0; next < entries.Count; next++, _examined++)
        {
            var entry = entries[next];
            if (!IsAsked(entry))
                continue;
            if (IsFull || (row > 0 && row == rows.Length && IsLate))
                return Entries.ResumeAt(entry);
            if (row == rows.Length)
            {
                var keys = entries.Skip(next).Where(IsAsked).Select(each => each.Key);
                rows = await context.Lookups.ReadSomeAsync(
                    _request.Keyspace,
                    keys,
                    at,
                    query.Nearest,
                    _budget.Left,
                    cancellationToken
                );
                row = 0;
            }

            Examine(entry, rows[row++]);
            if (_hasRefused)
                return Entries.ResumeAt(entry);
        }

        return null;
    }

    /// <summary>
    /// A key that has changed later is no match, although its value may be one at an earlier snapshot.
    /// </summary>
    private bool IsAsked(FoundEntry entry) =>
        entry.Key.Span.StartsWith(_request.Prefix)
        && entry.Key.Span.EndsWith(_request.Suffix)
        && !_snapshot.Later.Contains(entry.Key);

    /// <summary>Only valid JSON has entries, so the value needs no validation.</summary>
    private void Examine(FoundEntry entry, ScanItem? found)
    {
        if (found is not { } row)
            return;
        var json = query.JsonOf(row.Value.Span);
        if (!query.Where.Holds(json) || !entry.Position.SequenceEqual(plan.PositionOf(row)))
            return;
        _mayHaveCutTexts |= plan.IsOrdered && LongTies.MayBeCut(entry.Position.Length, row.Key.Length);
        _hasRefused = _digest is not null && _digest.Consider(row.Key.Span, json) && !_digest.TryKeep();
        _matched += _hasRefused ? 0 : 1;
        if (!KeepsRows)
            return;
        _items.Add(_request.KeysOnly ? RowSieve.WithoutValue(row) : row);
        _bytes += row.Key.Length + _items[^1].Value.Length;
    }
}
