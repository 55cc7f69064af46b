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
    private readonly QueryRequest _request = query.Request;

    /// <param name="readPart">Gives the digest of a part of the matches: of the first, or from a position on.</param>
    /// <param name="isBounded">Whether the number of keys is bounded, and not only the time.</param>
    /// <returns>Null if there are too many keys.</returns>
    /// <exception cref="GrainDbException">The keys cannot be read.</exception>
    public async Task<QueryResult?> ReadAsync(Func<QueryPosition?, Task<QueryResult>> readPart, bool isBounded)
    {
        var (best, figures) = (Digest.Of(query.Filter)!, default(QueryFigures));
        var first = await readPart(null);
        for (var part = first; ; part = await readPart(part.Next))
        {
            _ = best.TryMerge(part.Page.Digest ?? []);
            figures = figures.Plus(part.Page.Figures);
            if (isBounded && figures.Examined > QueryLimits.MaxExaminedKeys)
                return null;
            if (part.Next is null)
                break;
            if (budget.IsOver)
                throw new GrainDbException(
                    Failure.NotApplied(
                        ErrorCode.Unavailable,
                        $"the time was over after {figures.Keys} keys of an order without a usable index"
                    )
                );
        }

        var (positions, at) = (best.ToRows(), first.Page.ReadTimestamp);
        var items = await ReadRowsAsync([.. positions.Take(_request.Limit)], at);
        return new(
            first.Page with
            {
                Items = items,
                Digest = null,
                Figures = figures with { Matched = items.Count },
            },
            items.Count == positions.Length
                ? null
                : new(at, positions[items.Count].SortKey, Guid.Empty, Timestamp.Zero) { IsSorted = true },
            first.Index
        );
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
