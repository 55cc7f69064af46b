using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Asks the ranges for the entries that come and go between the snapshot <c>done</c> and a later one. It asks by key,
/// so a split fails nothing. Meanwhile it has all ranges keep the versions from which a successor would begin.
/// </summary>
internal sealed class DifferenceReader(
    CatalogIndex index,
    IndexContext context,
    ProgressRow row,
    Timestamp done,
    CancellationToken stopping
)
{
    private const int RangesAtOnce = 32;

    /// <summary>The bounds of the first pages of all ranges together, and of each.</summary>
    private const int MaxFirstBytes = 16 << 20,
        MinFirstBytes = 16 << 10;

    /// <summary>A range forgets a hold after a minute.</summary>
    private static readonly TimeSpan HoldEvery = TimeSpan.FromSeconds(10);

    private readonly IndexFeed _feed = new(index, context, hold: row.Stale?.Since ?? row.Done);
    private TimeBudget _held = new(context.Time, HoldEvery);

    /// <summary>The keys that have entries, cut at the bounds of ranges and where a widening has come to.</summary>
    public List<KeyPart> BuiltParts() => PartsBelow(row.Built);

    /// <summary>The keys that the build has still to pass.</summary>
    public KeyPart UnbuiltPart() => new(Max(_feed.Start, row.Built!), _feed.End);

    /// <summary>An answer has no page if its range cannot tell yet what is committed up to that timestamp.</summary>
    public async Task<List<RangeChangesResult>> ReadFirstPagesAsync(List<KeyPart> parts, Timestamp upTo)
    {
        var answers = new List<RangeChangesResult>(parts.Count);
        var share = Math.Max(MinFirstBytes, MaxFirstBytes / Math.Max(1, parts.Count));
        foreach (var some in parts.Chunk(RangesAtOnce))
            answers.AddRange(await Task.WhenAll(some.Select(part => AskAsync(part, upTo, share, isOfBuild: false))));
        return answers;
    }

    /// <summary>The page at the start of a part. It is read in the background, so nobody has to await it.</summary>
    public Task<DifferencePage> BeginPage(KeyPart part, Timestamp upTo, bool isOfBuild)
    {
        var reading = ReadAsync();
        reading.Abandon();
        return reading;

        async Task<DifferencePage> ReadAsync()
        {
            if (_held.IsOver)
                await HoldAsync();
            return PageOf(await AskAsync(part, upTo, int.MaxValue, isOfBuild), upTo);
        }
    }

    /// <summary>The first page of the deletions of stale entries.</summary>
    public async Task<DifferencePage> ReadStaleAsync(StaleKeys stale)
    {
        var wanted = Wanted(row.EntriesAt(stale.Start), int.MaxValue) with { Stale = stale, IsOfSweep = true };
        return PageOf(await _feed.AskAsync(new(stale.Start, stale.End), done, done, wanted, stopping), done);
    }

    /// <summary>Renews the holds of all ranges, by asking for the empty difference.</summary>
    public async Task HoldAsync()
    {
        _held = new(context.Time, HoldEvery);
        await ReadFirstPagesAsync(PartsBelow(null), done);
    }

    private static DifferencePage PageOf(RangeChangesResult answer, Timestamp upTo) =>
        answer.Difference
        ?? throw new GrainDbException(
            Failure.NotApplied(ErrorCode.Unavailable, $"a transaction from before {upTo} is undecided")
        );

    private static byte[] Max(byte[] one, byte[] other) => one.SequenceCompareTo(other) >= 0 ? one : other;

    private List<KeyPart> PartsBelow(byte[]? limit)
    {
        var end = limit is not null && ProgressRow.IsBelow(limit, _feed.End) ? limit : _feed.End;
        var cuts = _feed.Ranges.Select(range => range.End).Append(row.NarrowFrom).Append(row.StrictFrom);
        var parts = new List<KeyPart>();
        var start = _feed.Start;
        foreach (var cut in cuts.OfType<byte[]>().Order(ByteOrder.Instance))
        {
            if (!ProgressRow.IsBelow(start, cut) || !ProgressRow.IsBelow(cut, end))
                continue;
            parts.Add(new(start, cut));
            start = cut;
        }

        if (ProgressRow.IsBelow(start, end))
            parts.Add(new(start, end));
        return parts;
    }

    private Task<RangeChangesResult> AskAsync(KeyPart part, Timestamp upTo, int maxBytes, bool isOfBuild)
    {
        var set = row.EntriesAt(part.Start);
        if (IndexFaults.StepIgnoresWidening && row.StrictFrom is not null && !isOfBuild)
            set = EntrySet.Wide;
        var wanted = Wanted(set, maxBytes) with
        {
            IsOfBuild = isOfBuild,

            // Only then do all keys have the same set of entries, until they are swept.
            MayPass = row.NextKey is null,
            Stale = row.Stale?.Within(part.Start, part.End),
        };
        return _feed.AskAsync(part, done, upTo, wanted, stopping);
    }

    private WantedDifference Wanted(EntrySet set, int maxBytes) =>
        new(index.Definition.Fields, index.Definition.Suffix, (int)set, Math.Min(maxBytes, context.Sizes.PageBytes));
}

/// <summary>Routing keys that all have the same set of entries.</summary>
/// <param name="Start">Inclusive.</param>
/// <param name="End">Exclusive; null for none.</param>
internal sealed record KeyPart(byte[] Start, byte[]? End);
