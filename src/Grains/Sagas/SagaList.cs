using System.Text.Json;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// Lists sagas from the index, keyspace by keyspace and bucket by bucket, first the live ones and then the ended ones.
/// So a saga that ends during the listing is found at least once. A page that needs an unreachable region is refused.
/// </summary>
internal sealed class SagaList(IKeyValueStore keys, SagaHomes homes, TimeProvider time)
{
    /// <summary>The number of index rows that one page examines, even if its filter matches few of them.</summary>
    private const int MaxExamined = 5_000;

    /// <summary>The parts of one keyspace's index. A cursor counts the parts of all keyspaces.</summary>
    private const int Parts = SagaKeys.Buckets * 2;

    /// <summary>The most rows of a part that is read ahead.</summary>
    private const int MaxAhead = 100;

    public async Task<SagaPage> ListAsync(SagaQuery query, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var budget = new TimeBudget(time, timeout);
        var maps = homes.Keyspaces;
        string[] keyspaces = query.Region is null
            ? [.. maps.Select(map => map.Keyspace.Name).Prepend(SystemKeyspaces.Sagas).Distinct(StringComparer.Ordinal)]
            : [homes.KeyspaceIn(query.Region)];
        if (!SagaCursor.TryParse(query.Cursor, out var place) || place.Part >= Parts * keyspaces.Length)
            return SagaPage.Failed(SagaCursor.Invalid);
        if ((FindUnknownStatus(query) ?? homes.CheckRegion(query.Region)) is { } invalid)
            return SagaPage.Failed(invalid);
        var (found, examined) = (new List<SagaSummary>(), 0);
        (string? Keyspace, Dictionary<int, ScanResult> Parts) ahead = (null, []);
        while (place.Part < Parts * keyspaces.Length)
        {
            if (!IsWanted(query, place.Part))
            {
                place = new SagaCursor(place.Part + 1, null);
                continue;
            }

            if (found.Count >= query.Limit || examined >= MaxExamined)
                return new SagaPage { Items = found, Cursor = place.ToString() };
            var (keyspace, room) = (
                keyspaces[place.Part / Parts],
                Math.Min(query.Limit - found.Count, MaxExamined - examined)
            );
            if (ahead.Keyspace != keyspace)
                ahead = (
                    keyspace,
                    maps.Any(map => map.Keyspace.Name == keyspace && homes.IsRemote(map))
                        ? await ReadAheadAsync(keyspace, query, place, budget.Left, cancellationToken)
                        : []
                );
            if (
                !ahead.Parts.Remove(place.Part, out var page)
                || (page.Failure is null && (page.ResumeKey is not null || page.Items.Count > room))
            )
            {
                if (!HasEnded(place.Part))
                    ahead.Parts.Remove(place.Part + 1); // the ended sagas of a bucket must be read after its live ones
                page = await ScanAsync(keyspace, place, room, budget.Left, cancellationToken);
            }

            if ((CheckPage(page, keyspace) ?? Collect(query, page, found)) is { } failure)
                return SagaPage.Failed(failure);
            examined += Math.Max(page.Items.Count, 1);
            place = page.ResumeKey is { } resume
                ? place with
                {
                    Resume = resume,
                }
                : new SagaCursor(place.Part + 1, null);
        }

        return new SagaPage { Items = found };
    }

    private static string[] Names { get; } = [.. Enum.GetValues<SagaStatus>().Select(SagaJson.NameOf)];

    private static string[] EndedNames { get; } =
    [.. new[] { SagaStatus.Completed, SagaStatus.Compensated, SagaStatus.ClosedManually }.Select(SagaJson.NameOf)];

    private static bool Matches(SagaQuery query, SagaIndexRow row) =>
        (query.Statuses.Count == 0 || query.Statuses.Contains(SagaJson.NameOf(row.Status), StringComparer.Ordinal))
        && (query.Definition is null || row.Definition == query.Definition)
        && (query.Step is null || row.Step == query.Step)
        && (query.StartedBefore is null || row.StartedAt < query.StartedBefore);

    private static SagaIndexRow? Decode(ScanItem item)
    {
        try
        {
            return SagaIndexRow.Decode(item.Value.Span);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static bool HasEnded(int part) => part % 2 == 1;

    private static bool IsWanted(SagaQuery query, int part) =>
        query.Statuses.Count == 0 || query.Statuses.Any(status => EndedNames.Contains(status) == HasEnded(part));

    private static Failure? FindUnknownStatus(SagaQuery query) =>
        query.Statuses.FirstOrDefault(status => !Names.Contains(status)) is { } unknown
            ? Failure.NotApplied(
                ErrorCode.InvalidRequest,
                $"'{unknown}' is not a status; valid ones are {string.Join(", ", Names)}"
            )
            : null;

    private static Failure? CheckPage(ScanResult page, string keyspace) =>
        page.Failure switch
        {
            null => null,
            { Code: ErrorCode.RegionUnreachable } cutOff => cutOff with
            {
                Detail = $"{cutOff.Detail}; GET /v1/sagas?region=… lists the sagas of one region",
            },
            var failure => SagaRows.ToUnavailable(failure, keyspace),
        };

    private static Failure? Collect(SagaQuery query, ScanResult page, List<SagaSummary> into)
    {
        foreach (var item in page.Items)
        {
            if (Decode(item) is not { } row)
                return Failure.NotApplied(ErrorCode.Internal, "this version cannot read a row of the saga index");
            if (Matches(query, row))
                into.Add(SagaViews.ToSummary(row));
        }

        return null;
    }

    /// <summary>
    /// Reads the remaining parts of a keyspace in another region in two round trips instead of 32: all live parts, then
    /// all ended ones.
    /// </summary>
    private async Task<Dictionary<int, ScanResult>> ReadAheadAsync(
        string keyspace,
        SagaQuery query,
        SagaCursor from,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var pages = new Dictionary<int, ScanResult>();
        var parts = Enumerable.Range(from.Part, Parts - (from.Part % Parts)).Where(part => IsWanted(query, part));
        foreach (var wave in parts.GroupBy(HasEnded).OrderBy(wave => wave.Key))
        {
            var limit = Math.Min(query.Limit, MaxAhead);
            var read = await Task.WhenAll(
                wave.Select(part =>
                    ScanAsync(keyspace, part == from.Part ? from : new(part, null), limit, timeout, cancellationToken)
                        .AsTask()
                )
            );
            foreach (var (part, page) in wave.Zip(read))
                pages[part] = page;
        }

        return pages;
    }

    private ValueTask<ScanResult> ScanAsync(
        string keyspace,
        SagaCursor place,
        int limit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var prefix = SagaKeys.IndexOf(SagaKeys.BucketName(place.Part % Parts / 2), HasEnded(place.Part));
        return keys.ScanAsync(
            keyspace,
            new ScanQuery(
                prefix,
                ScanQuery.EndOfPrefix(prefix),
                Timestamp.Zero,
                limit,
                Reverse: false,
                KeysOnly: false,
                place.Resume
            ),
            default,
            timeout,
            cancellationToken
        );
    }
}
