using GrainDb.Engine.Filters;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>
/// One page of an order that no index has. It passes all matches, keeps the best positions from the cursor on, and
/// then reads their rows.
/// </summary>
internal sealed class SortedPage(
    ParsedQuery query,
    IndexContext context,
    TimeBudget budget,
    CancellationToken cancellationToken
)
{
    /// <summary>
    /// With fewer keys than this part of the limit, the time has gone into waiting for a range. No index would help,
    /// but a repetition can.
    /// </summary>
    private const int FewKeysDivisor = 10;

    private readonly QueryRequest _request = query.Request;
    private readonly Digest _best = Digest.Of(query.Filter)!;
    private QueryFigures _figures;

    /// <summary>How near the work so far has come to a limit.</summary>
    public SortLoad Load { get; private set; }

    /// <summary>Once a list has begun, it is read to its end.</summary>
    private bool IsBounded => _request.From is null;

    private Failure OutOfTime =>
        Failure.NotApplied(
            ErrorCode.Unavailable,
            $"the time was over after {_figures.Keys} keys of an order without a usable index"
        );

    /// <param name="readPart">Gives the digest of a part of the matches: of the first, or from a position on.</param>
    /// <param name="hasOtherWay">Whether another index fits. It may be far shorter than a way with many keys.</param>
    /// <returns>Null if the order needs an index, or should take the other way. <see cref="Load"/> tells why.</returns>
    /// <exception cref="GrainDbException">The keys cannot be read.</exception>
    public async Task<QueryResult?> ReadAsync(Func<QueryPosition?, Task<QueryResult>> readPart, bool hasOtherWay)
    {
        var first = await readPart(null);
        for (var part = first; ; )
        {
            Add(part.Page);
            if (Load == SortLoad.TooManyMatches || (hasOtherWay && _figures.Examined > context.MaxSortedMatches))
                return null;
            if (part.Next is null)
                return await ToPageAsync(first);
            try
            {
                part = budget.IsOver ? throw new GrainDbException(OutOfTime) : await readPart(part.Next);
            }
            catch (GrainDbException late)
                when (late.Failure.Code == ErrorCode.Unavailable && IsBounded && Load == SortLoad.MuchTime)
            {
                // The time mostly ends within a call to a range, which then looks unavailable.
                Load = SortLoad.TooMuchTime;
                return null;
            }
        }
    }

    private void Add(ScanResult part)
    {
        _ = _best.TryMerge(part.Digest ?? []);
        _figures = _figures.Plus(part.Figures);
        var limit = context.MaxSortedMatches;
        if (IsBounded && _figures.Matched > limit)
            Load = SortLoad.TooManyMatches;
        else if (budget.Elapsed > budget.Left && _figures.Keys >= limit / FewKeysDivisor)
            Load = SortLoad.MuchTime;
        else if (_figures.Matched > limit / 2)
            Load = SortLoad.ManyMatches;
    }

    private async Task<QueryResult> ToPageAsync(QueryResult first)
    {
        var (positions, at) = (_best.ToRows(), first.Page.ReadTimestamp);
        var items = await ReadRowsAsync([.. positions.Take(_request.Limit)], at);
        return new(
            first.Page with
            {
                Items = items,
                Digest = null,
                Figures = _figures with { Matched = items.Count },
            },
            items.Count == positions.Length
                ? null
                : new(at, positions[items.Count].SortKey, Guid.Empty, Timestamp.Zero) { IsSorted = true },
            first.Index
        )
        {
            MayHaveCutTexts = Array.Exists(positions, each => LongTies.MayBeCut(each.SortKey.Length, each.KeyLength)),
        };
    }

    private async Task<List<ScanItem>> ReadRowsAsync(DigestRow[] positions, Timestamp at)
    {
        var items = new List<ScanItem>();
        for (var bytes = 0; items.Count < positions.Length; )
        {
            var keys = positions
                .Skip(items.Count)
                .Select(ReadOnlyMemory<byte> (each) => each.SortKey.AsMemory(^each.KeyLength));
            foreach (
                var found in await context.Lookups.ReadSomeAsync(
                    _request.Keyspace,
                    keys,
                    at,
                    query.Nearest,
                    budget.Left,
                    cancellationToken
                )
            )
            {
                var row = found ?? throw new GrainDbException(QueryStore.KeyspaceGone);
                items.Add(_request.KeysOnly ? RowSieve.WithoutValue(row) : row);
                bytes += row.Key.Length + items[^1].Value.Length;
                if (bytes >= KeyLimits.MaxScanPageBytes)
                    return items;
            }
        }

        return items;
    }
}

/// <summary>The work of a <see cref="SortedPage"/>, against its limits.</summary>
internal enum SortLoad
{
    /// <summary>Below half of both limits.</summary>
    Light,

    /// <summary>More than half of the matches that it may sort.</summary>
    ManyMatches,

    /// <summary>Its keys have taken more than half of its time.</summary>
    MuchTime,

    /// <summary>It has given up, and so would any other way that sorts.</summary>
    TooManyMatches,

    /// <summary>It has given up, because its keys took all of its time.</summary>
    TooMuchTime,
}
