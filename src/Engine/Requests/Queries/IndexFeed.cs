using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Queries;

/// <summary>
/// The changes of an index's keys, range by range, by one view of the catalog. An indexer needs no order between keys,
/// so nothing merges them. A request for the changes of a range fails if its bounds have changed.
/// </summary>
/// <remarks>
/// Its calls are no letters. Those would need as many messages, but each would wait for a thread to send its envelope
/// and for another to open it, and none could reach a far node.
/// </remarks>
internal sealed class IndexFeed
{
    /// <summary>The bounds of the answers of all ranges together, in batches and in bytes.</summary>
    private const int MaxBatches = 16,
        MaxBytes = 16 << 20;

    private const int MinAnswerBytes = 16 << 10;

    private static readonly TimeSpan RangeWait = TimeSpan.FromSeconds(1);

    private readonly CatalogIndex _index;
    private readonly IndexContext _context;
    private readonly RangeChanges _template;

    /// <param name="context">Its node.</param>
    /// <param name="hold">The ranges keep the versions from here on, where a successor would begin.</param>
    public IndexFeed(CatalogIndex index, IndexContext context, Timestamp hold)
    {
        (_index, _context) = (index, context);
        Map = context.Catalog.Current!.FindActive(index.Keyspace) ?? throw new GrainDbException(Changed);
        var keys = ScanOf(index, Timestamp.Zero, limit: 1, resumeKey: null);
        var (start, end) = ScanBounds.Of(keys, Map.Keyspace.Partitioning);
        Ranges = [.. Map.Ranges.Take(Map.IndexOf(start)..(Map.LastIndexBelow(end) + 1))];
        var isFiltered = Map.Keyspace.Partitioning == KeyspacePartitioning.Hash && !keys.Start.IsEmpty;
        _template = new()
        {
            After = default,
            Generation = default,
            Start = start,
            End = end,
            Filter = isFiltered ? new(keys.Start, keys.End) : null,
            MaxChanges = context.Sizes.Transaction * Math.Max(1, MaxBatches / Ranges.Length),
            MaxBytes = Math.Max(MinAnswerBytes, MaxBytes / Ranges.Length),
            Feed = index.Id,
            Hold = hold,
            WithExpiries = true,
            IsOfIndexer = true,
        };
    }

    public KeyspaceMap Map { get; }

    public RangeDescriptor[] Ranges { get; }

    /// <summary>The inclusive start of the index's routing keys.</summary>
    public byte[] Start => _template.Start;

    /// <summary>Their exclusive end; null for none.</summary>
    public byte[]? End => _template.End;

    /// <summary>The router does not repeat this code.</summary>
    private static Failure Changed => Failure.NotApplied(ErrorCode.PlanOutdated, "the ranges have changed");

    public static ScanQuery ScanOf(CatalogIndex index, Timestamp at, int limit, byte[]? resumeKey) =>
        new(
            index.Definition.Prefix,
            ScanQuery.EndOfPrefix(index.Definition.Prefix),
            at,
            limit,
            Reverse: false,
            KeysOnly: false,
            resumeKey
        );

    /// <summary>How far an answer reaches. It can end among the expiries just above its resolved timestamp.</summary>
    public static Timestamp ReachOf(RangeChangesResult answer) =>
        answer.Changes is [.., var last] ? Timestamp.Later(answer.Resolved, last.Version) : answer.Resolved;

    /// <summary>Asks for the changes after a position, and waits a moment for those up to a timestamp.</summary>
    public async Task<RangeChangesResult> AskAsync(
        RangeDescriptor range,
        Timestamp after,
        ReadOnlyMemory<byte> expiredKey,
        Timestamp atLeast,
        CancellationToken stopping
    )
    {
        var request = _template with { After = after, ExpiredKey = expiredKey, AtLeast = atLeast };
        var first = await AskAsync(range, request, IndexContext.CallTimeout, stopping);

        // The router leaves a silent leader for its successor, but not during a call that waits. So that one is short.
        return first.Changes is [] && first.Resolved < atLeast
            ? await AskAsync(
                range,
                request with
                {
                    After = Timestamp.Later(after, first.Resolved),
                    ExpiredKey = first.Resolved > after ? default : expiredKey,
                    Wait = RangeWait,
                },
                3 * RangeWait,
                stopping
            )
            : first;
    }

    /// <summary>
    /// Asks the range that has the start of a part for a difference, whichever range that is by now. It waits a moment
    /// until that range knows all commits up to the later timestamp.
    /// </summary>
    public async Task<RangeChangesResult> AskAsync(
        KeyPart part,
        Timestamp after,
        Timestamp upTo,
        WantedDifference wanted,
        CancellationToken stopping
    )
    {
        var request = _template with
        {
            After = after,
            AtLeast = upTo,
            Start = part.Start,
            End = part.End,
            MaxChanges = _context.Sizes.Transaction,
            MaxBytes = int.MaxValue,
            Difference = wanted,
        };
        var first = await AskAsync(Find, request, IndexContext.CallTimeout, stopping);
        return first.Difference is null
            ? await AskAsync(Find, request with { Wait = RangeWait }, 3 * RangeWait, stopping)
            : first;

        RangeDescriptor? Find(CatalogSnapshot view) => view.FindActive(_index.Keyspace)?.Find(part.Start);
    }

    /// <summary>
    /// Returns all changes after a timestamp and up to a present one, which has every acknowledged write. Returns null
    /// if the answers of the ranges do not prove that.
    /// </summary>
    public async Task<(List<RangeChange> Changes, Timestamp Present)?> FindAllSinceAsync(
        Timestamp after,
        TimeSpan timeout
    )
    {
        var request = _template with
        {
            After = after,
            MaxChanges = LaterChanges.MaxKeys / Ranges.Length,
            MaxBytes = LaterChanges.MaxBytes / Ranges.Length,
            Feed = Guid.Empty,
            WantsFew = true,
        };
        var budget = new TimeBudget(_context.Time, timeout);
        var groups = GroupByNode();
        var ofGroups = await Task.WhenAll(groups.Select(group => AskTogetherAsync(group, request, budget)));
        var answers = ofGroups.SelectMany(group => group).ToArray();
        if (!Array.TrueForAll(answers, HasAllAcknowledged))
            return null;
        var present = Timestamp.Later(after, answers.Min(each => each.Resolved));
        var changes = answers.SelectMany(each => each.Changes).ToList();
        if (!changes.Exists(change => change.Version > present))
            return (changes, present);

        // The newest change may be acknowledged, and the ranges that are behind it can still get one below it.
        present = changes.Max(change => change.Version);
        var rests = await Task.WhenAll(
            groups
                .SelectMany(group => group)
                .Zip(answers, (range, answer) => FindRestAsync(range, request, answer.Resolved, present, budget))
        );
        return Array.Exists(rests, rest => rest is null)
            ? null
            : ([.. changes, .. rests.SelectMany(rest => rest!)], present);
    }

    private static bool HasAllAcknowledged(RangeChangesResult answer) =>
        (answer.HadNoIntents || IndexFaults.QuietPastIntent) && answer is not { Changes.Count: > 0, IsWhole: false };

    /// <summary>
    /// Waits until a range has reached a timestamp, which takes at most the commits that are under way. Returns its
    /// changes from its earlier answer up to there; null if it does not get there.
    /// </summary>
    private async Task<List<RangeChange>?> FindRestAsync(
        RangeDescriptor range,
        RangeChanges request,
        Timestamp reached,
        Timestamp upTo,
        TimeBudget budget
    )
    {
        var changes = new List<RangeChange>();
        for (reached = Timestamp.Later(reached, request.After); reached < upTo; )
        {
            var rest = request with { After = reached, AtLeast = upTo, Wait = budget.Left / 2 };
            var answer = await AskAsync(range, rest, budget.Left, CancellationToken.None);
            if (!HasAllAcknowledged(answer) || answer.Resolved <= reached)
                return null;
            changes.AddRange(answer.Changes.Where(change => change.Version <= upTo));
            reached = answer.Resolved;
        }

        return changes;
    }

    /// <summary>
    /// Groups the ranges that another node seems to lead. Each other range is a group of its own. Those come last, so
    /// that the calls are on their way while this node asks its own leaders.
    /// </summary>
    private List<RangeDescriptor[]> GroupByNode()
    {
        if (Ranges.Length == 1 || !_context.MayAskRangesTogether)
            return [.. Ranges.Chunk(1)];
        var byNode = Ranges.ToLookup(_context.Router.GuessOtherLeader, StringComparer.Ordinal);
        return
        [
            .. byNode.Where(group => group.Key is not null).Select(group => group.ToArray()),
            .. byNode[null].Chunk(1),
        ];
    }

    /// <summary>
    /// Asks the leader of the first range, which asks the others on its node. A range for which that brings no answer
    /// gets a call of its own, because the router knows what to do after each failure.
    /// </summary>
    private async Task<RangeChangesResult[]> AskTogetherAsync(
        RangeDescriptor[] ranges,
        RangeChanges request,
        TimeBudget budget
    )
    {
        if (ranges is [var only])
            return [await AskAsync(only, request, budget.Left, CancellationToken.None)];
        var others = ranges[1..];
        var named = Array.ConvertAll(others, range => new AskedRange(range.Id, range.Generation));
        var first = await AskAsync(ranges[0], request with { Others = named }, budget.Left, CancellationToken.None);
        var rest = others.Select(
            (range, place) =>
                first.Others?[place] is { Failure: null } answer
                    ? Task.FromResult(answer)
                    : AskAsync(range, request, budget.Left, CancellationToken.None)
        );
        return [first, .. await Task.WhenAll(rest)];
    }

    private Task<RangeChangesResult> AskAsync(
        RangeDescriptor range,
        RangeChanges request,
        TimeSpan timeout,
        CancellationToken stopping
    )
    {
        return AskAsync(FindUnchanged, request, timeout, stopping);

        RangeDescriptor? FindUnchanged(CatalogSnapshot view) =>
            view.FindRange(range.Id) is { } now
            && now.Start.AsSpan().SequenceEqual(range.Start)
            && now.End.AsSpan().SequenceEqual(range.End)
                ? now
                : null;
    }

    private async Task<RangeChangesResult> AskAsync(
        Func<CatalogSnapshot, RangeDescriptor?> find,
        RangeChanges request,
        TimeSpan timeout,
        CancellationToken stopping
    )
    {
        var answer = await _context.Router.RunAsync(
            RequestKind.Read,
            view =>
                view.Indexes.ContainsKey(_index.Entries) && find(view) is { } range
                    ? _context
                        .Router.Leader(range.Id)
                        .ChangesAsync(request with { Generation = range.Generation }, CancellationToken.None)
                    : new(RangeChangesResult.Failed(Changed)),
            timeout,
            stopping,
            view => [find(view)]
        );
        return answer.OrThrow();
    }
}
