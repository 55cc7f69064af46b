using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Grains.Sagas.Indexing;

/// <summary>
/// Reads one page of sagas as nodes of 0.7.0 do, so that any node can continue a list during the upgrade. It goes
/// keyspace by keyspace and bucket by bucket, first through the live sagas and then the ended ones. So a saga that ends
/// during the listing is found at least once.
/// </summary>
/// <param name="query">The filter and the size of the page.</param>
internal sealed class UnorderedSagasPage(SagaQuery query)
{
    /// <summary>The parts of one keyspace's index. A cursor counts the parts of all keyspaces.</summary>
    public const int Parts = SagaKeys.Buckets * 2;

    /// <summary>The number of index rows that one page examines, even if its filter matches few of them.</summary>
    private const int MaxExamined = 5_000;

    /// <summary>The most rows of a part that is read ahead.</summary>
    private const int MaxAhead = 100;

    private readonly SagaSelection _selection = new(query);

    public async Task<SagaPage> ReadAsync(
        IReadOnlyList<SagaListReader> keyspaces,
        SagaCursor place,
        Func<string, bool> isRemote
    )
    {
        var (found, examined) = (new List<SagaSummary>(), 0);
        (SagaListReader? Reader, Dictionary<int, ScanResult> Parts) ahead = (null, []);
        while (place.Part < Parts * keyspaces.Count)
        {
            if (!IsWanted(place.Part))
            {
                place = new SagaCursor(place.Part + 1, null);
                continue;
            }

            if (found.Count >= query.Limit || examined >= MaxExamined)
                return new SagaPage { Items = found, Cursor = place.ToString() };
            var reader = keyspaces[place.Part / Parts];
            var room = Math.Min(query.Limit - found.Count, MaxExamined - examined);
            if (ahead.Reader != reader)
                ahead = (reader, isRemote(reader.Keyspace) ? await ReadAheadAsync(reader, place) : []);
            if (!ahead.Parts.Remove(place.Part, out var page) || page.ResumeKey is not null || page.Items.Count > room)
            {
                if (!HasEnded(place.Part))
                    ahead.Parts.Remove(place.Part + 1); // the ended sagas of a bucket must be read after its live ones
                page = await ScanAsync(reader, place, room);
            }

            var entries = page.Items.Select(item => SagaIndexRow.Decode(item.Value.Span));
            found.AddRange(entries.Where(_selection.Matches).Select(SagaViews.ToSummary));
            examined += Math.Max(page.Items.Count, 1);
            place = new SagaCursor(page.ResumeKey is null ? place.Part + 1 : place.Part, page.ResumeKey);
        }

        return new SagaPage { Items = found };
    }

    private static bool HasEnded(int part) => part % 2 == 1;

    private bool IsWanted(int part) => _selection.Includes(HasEnded(part));

    /// <summary>
    /// Reads the remaining parts of a keyspace in another region in two round trips instead of 32: all live parts, then
    /// all ended ones.
    /// </summary>
    private async Task<Dictionary<int, ScanResult>> ReadAheadAsync(SagaListReader reader, SagaCursor from)
    {
        var pages = new Dictionary<int, ScanResult>();
        var parts = Enumerable.Range(from.Part, Parts - (from.Part % Parts)).Where(IsWanted);
        foreach (var wave in parts.GroupBy(HasEnded).OrderBy(wave => wave.Key))
        {
            var limit = Math.Min(query.Limit, MaxAhead);
            var read = await Task.WhenAll(
                wave.Select(part => ScanAsync(reader, part == from.Part ? from : new(part, null), limit))
            );
            foreach (var (part, page) in wave.Zip(read))
                pages[part] = page;
        }

        return pages;
    }

    private static Task<ScanResult> ScanAsync(SagaListReader reader, SagaCursor place, int limit)
    {
        var prefix = SagaKeys.IndexOf(SagaKeys.BucketName(place.Part % Parts / 2), HasEnded(place.Part));
        return reader.ScanAsync(
            SagaListReader.QueryOf(prefix, Timestamp.Zero, limit) with
            {
                ResumeKey = place.Resume,
            }
        );
    }
}
