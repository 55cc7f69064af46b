using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Grains.Sagas.Indexing;

/// <summary>
/// Reads one page of sagas, newest first, by merging the wanted groups of all buckets. It keeps the newest matches, and
/// reads on in each part that may still have a newer one.
/// <para>
/// Each bucket is read at one moment, so a saga that changes its group is found once. The cursor is a
/// <see cref="SagaKeys.Position"/>, which never changes for a saga, so no saga is on two pages.
/// </para>
/// </summary>
/// <param name="query">The filter and the size of the page.</param>
/// <param name="cursor">Where the page before ended; null for the first page.</param>
/// <param name="catalog">Tells which marks of buckets are valid.</param>
/// <param name="budget">The time of the request.</param>
internal sealed class NewestSagasPage(SagaQuery query, string? cursor, CatalogSnapshot? catalog, TimeBudget budget)
{
    /// <summary>A page that has read so many sagas ends, even if its filter has not filled it.</summary>
    private const int MaxExamined = 100_000;

    /// <summary>Up to so many ids of a bucket with the wanted prefix are read and sorted, and no others.</summary>
    private const int MaxSortedIds = 500;

    private const string AfterAllPositions = "~";

    private readonly SagaSelection _selection = new(query);
    private readonly string _from = query.StartedSince is { } since ? SagaKeys.Position(since, "") : "";
    private readonly string _before = Least(
        cursor ?? AfterAllPositions,
        query.StartedBefore is { } before ? SagaKeys.Position(before, "") : AfterAllPositions
    );

    // Newest first. One more than the page takes, which tells that there is a next page.
    private List<(string Position, SagaIndexRow Entry)> _newest = [];

    /// <returns>
    /// Null if this is the first page, and buckets without a valid mark have too many sagas to sort them in time.
    /// </returns>
    public async Task<SagaPage?> ReadAsync(IEnumerable<SagaListReader> keyspaces)
    {
        if (!IsBefore(_from, _before))
            return new SagaPage();
        var buckets = await Task.WhenAll(
            keyspaces.SelectMany(reader => SagaKeys.BucketNames.Select(bucket => OpenAsync(reader, bucket)))
        );
        var parts = buckets.SelectMany(bucket => bucket).ToList();
        var examined = 0;
        while (true)
        {
            var oldest = _newest.Count > query.Limit ? _newest[^1].Position : "";
            var open = parts.FindAll(part => IsBefore(oldest, part.Reached));
            if (open.Count == 0)
                return PageOf(_newest, _newest.Count > query.Limit ? _newest[query.Limit - 1].Position : null);

            var isSpent = examined >= MaxExamined || budget.Elapsed >= budget.Left;
            if (isSpent && cursor is null && examined > 0 && open.Exists(part => part.IsById))
                return null;

            // All sagas from this position on have been read, so a short page can end there.
            var reached = open.Select(part => part.Reached).Max(StringComparer.Ordinal)!;
            if (isSpent && IsBefore(reached, _before))
                return PageOf(_newest.FindAll(saga => !IsBefore(saga.Position, reached)), reached);

            var read = await Task.WhenAll(open.Select(part => part.ReadAsync()));
            examined += read.Sum(entries => entries.Length);
            Keep(read.SelectMany(entries => entries));
        }
    }

    private static bool IsBefore(string position, string other) => string.CompareOrdinal(position, other) < 0;

    private static string Least(string position, string other) => IsBefore(position, other) ? position : other;

    private SagaPage PageOf(List<(string Position, SagaIndexRow Entry)> sagas, string? end) =>
        new()
        {
            Items = [.. sagas.Take(query.Limit).Select(saga => SagaViews.ToSummary(saga.Entry))],
            Cursor = end is null ? null : new SagaCursor(SagaCursor.ByStart, Encoding.UTF8.GetBytes(end)).ToString(),
        };

    private void Keep(IEnumerable<SagaIndexRow> entries) =>
        _newest = [
            .. entries
                .Where(_selection.Matches)
                .Select(entry => (Position: SagaKeys.Position(entry.StartedAt, entry.Id), Entry: entry))
                .Where(saga => IsBefore(saga.Position, _before))
                .Concat(_newest)
                .OrderByDescending(saga => saga.Position, StringComparer.Ordinal)
                .Take(query.Limit + 1),
        ];

    /// <summary>Chooses the scans of a bucket. The read of its mark fixes their moment.</summary>
    private async Task<List<SagaListPart>> OpenAsync(SagaListReader reader, char bucket)
    {
        var mark = await reader.ScanAsync(SagaListReader.QueryOf(SagaKeys.Indexed(bucket), Timestamp.Zero, limit: 1));
        var isIndexed =
            mark.Items is [var row]
            && catalog?.FindActive(reader.Keyspace) is { } map
            && row.Value.Span.SequenceEqual(SagaIndexMark.Of(map.Keyspace));
        var byId = new List<ScanQuery>();
        bool[] kinds = [false, true];
        foreach (var hasEnded in kinds.Where(_selection.Includes))
        {
            var prefix = SagaKeys.IndexOf(bucket, hasEnded, query.Prefix ?? "");
            byId.Add(SagaListReader.QueryOf(prefix, mark.ReadTimestamp, SagaListPart.MaxRowsPerRead));
        }

        if (!isIndexed || (query.Prefix is [_, ..] && await AreFewAsync(reader, byId)))
            return byId.ConvertAll(scan => new SagaListPart(reader, scan, group: null, _before));

        // Twice a bucket's share of the page, so that one read is usually enough.
        var limit = (2 * query.Limit / SagaKeys.Buckets) + 4;
        return
        [
            .. _selection.Groups.Select(group =>
            {
                var scan = new ScanQuery(
                    SagaKeys.ListOf(bucket, group, _from),
                    SagaKeys.ListOf(bucket, group, _before),
                    mark.ReadTimestamp,
                    limit,
                    Reverse: true,
                    KeysOnly: false,
                    ResumeKey: null
                );
                return new SagaListPart(reader, scan, group, _before);
            }),
        ];
    }

    private static async Task<bool> AreFewAsync(SagaListReader reader, List<ScanQuery> scans)
    {
        var pages = await Task.WhenAll(
            scans.Select(scan => reader.ScanAsync(scan with { Limit = MaxSortedIds, KeysOnly = true }))
        );
        return pages.All(page => page.ResumeKey is null);
    }
}
