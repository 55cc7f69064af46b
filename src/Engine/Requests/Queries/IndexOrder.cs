using GrainDb.Engine.Filters;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Engine.Queries;

/// <summary>
/// How the entries of an index give the order of a query. A position is one head, the sort key of each field of the
/// order, and the user's key. Only the first field can differ from the index: by its default and its ranks, for which a
/// source replaces the beginning of its entries, and by its direction. Pure.
/// </summary>
/// <remarks>
/// The query brings the ranks. If the index had them, a new name in an enum would need a new build, while the old and
/// the new program both run. The price is that a page scans the mostly empty intervals between the names, so its cost
/// grows with the size of the enum.
/// </remarks>
internal sealed class IndexOrder
{
    /// <summary>A name and its number are sources of their own, and so are the entries between two of them.</summary>
    private const int MaxRankedIntervals = 16_384;

    /// <summary>A value with ranks mostly has three sources: its number, and its name in two spellings.</summary>
    private const int SourcesOfRank = 4;

    private readonly Ordering[] _order;
    private readonly byte[] _head;

    private IndexOrder(Ordering[] order, byte[] head) => (_order, _head) = (order, head);

    /// <summary>The sources by ascending positions. Those whose positions overlap come together.</summary>
    public List<List<EntrySource>> Stages { get; } = [];

    /// <summary>The bytes of a position before the fields of the order.</summary>
    public int HeadLength => _head.Length;

    /// <summary>The direction of the keys, and of all fields but perhaps the first.</summary>
    public bool IsDescending => _order[^1].IsDescending;

    /// <summary>
    /// Whether the first field has the other direction. The positions with one value of it are a group, and each group
    /// lies in one stage.
    /// </summary>
    public bool IsMixed => _order[0].IsDescending != IsDescending;

    /// <summary>Whether an index with the fields of an order has that order.</summary>
    public static bool CanHave(ParsedQuery query) =>
        query.Order.Skip(1).All(each => each.Ranks is null && each.IsDescending == query.Order[^1].IsDescending)
        && (query.MayMixDirections || query.Order[0].IsDescending == query.Order[^1].IsDescending);

    /// <summary>Null if the index does not have the order, or if that takes too many sources.</summary>
    /// <param name="stored">The fields of the index.</param>
    /// <param name="equal">So many of them have single values.</param>
    /// <param name="heads">The beginnings of entries that those values give.</param>
    /// <param name="intervals">The entries that can match.</param>
    /// <param name="marks">Those of the lenient entries that can match too.</param>
    public static IndexOrder? Of(
        ParsedQuery query,
        EntryFields stored,
        int equal,
        List<byte[]> heads,
        List<EntryInterval> intervals,
        byte[] marks
    )
    {
        var (order, leading) = (query.Order, stored.Fields.Length - query.Order.Length);
        if (order is [] || leading < 0 || leading > equal || !CanHave(query) || !EndsWith(stored, order))
            return null;
        if (intervals.Count * order[0].Ranks?.Keys.Count > MaxRankedIntervals)
            return null;
        var found = new IndexOrder(order, heads is [var lowest, ..] ? HeadOf(lowest, leading) : []);
        if (!found.TryStage(found.SourcesOf(intervals, stored.Fields[leading], leading), isNarrow: equal > leading))
            return null;
        if (marks is not [])
            found.AddLenientSources(marks, leading);
        return found;
    }

    public byte[] PositionOf(ReadOnlySpan<byte> key, Document document)
    {
        Span<byte> values = stackalloc byte[_order.Length * SortKey.MaxEntryBytes];
        var length = 0;
        foreach (var each in _order)
            length += each.WriteKey(document, values[length..]);
        return [.. _head, .. values[..length], .. key];
    }

    /// <summary>
    /// The positions of a mixed order that have the same first field as this one. Both bounds begin with that field, so
    /// a resume key between them still tells its group. No sort key of a further field begins with 255.
    /// </summary>
    /// <exception cref="GrainDbException">It is from a cursor that no node has written.</exception>
    public EntryInterval GroupOf(byte[] position)
    {
        byte[] padded = [.. position.AsSpan(Math.Min(_head.Length, position.Length)), .. new byte[SortKey.Overhead]];
        var length = _head.Length + SortKey.LengthOf(padded);
        return length <= position.Length
            ? new(position[..length], [.. position.AsSpan(0, length), byte.MaxValue])
            : throw new GrainDbException(QueryStore.IndexGone);
    }

    private static bool EndsWith(EntryFields stored, Ordering[] order) =>
        stored
            .Fields[^order.Length..]
            .Select(
                (field, place) =>
                    order[place].Field.ReadsLike(field)
                    && (place == 0 || !FieldBounds.DifferingGaps(field, order[place].Field).Any())
            )
            .All(fits => fits);

    private static byte[] HeadOf(byte[] entry, int fields) => entry[..IndexLayout.LengthOf(entry, fields)];

    private IEnumerable<EntrySource> SourcesOf(List<EntryInterval> intervals, Field stored, int leading)
    {
        var (asked, ranks) = (_order[0].Field, _order[0].Ranks);
        var named = ranks?.Keys ?? [];
        var moves = FieldBounds
            .DifferingGaps(stored, asked)
            .Select(gap => (From: stored.KeyOfMissing(gap), To: asked.KeyOfMissing(gap)))
            .Select(move => move with { To = ranks?.Find(move.To) ?? move.To })
            .Concat(named.Select(each => (From: each.Text, To: each.Number)))
            .DistinctBy(byte[] (move) => [.. move.From, .. move.To], ByteOrder.Instance)
            .ToList();

        // A number is cut out to be merged with only its own names. No entry of a name has its place where it is.
        var cuts = named
            .SelectMany(each => (byte[][])[each.Text, each.Number])
            .Distinct(ByteOrder.Instance)
            .Order(ByteOrder.Instance)
            .ToList();
        foreach (var interval in intervals)
        {
            var (head, rest) = (HeadOf(interval.Start, leading), interval);
            foreach (var cut in cuts)
            {
                if (interval.Within(EntryInterval.Of([.. head, .. cut])) is not { IsEmpty: false } value)
                    continue;
                yield return EntrySource.Of(rest with { End = value.Start }, head, _head);
                if (cut[0] == SortKey.Number)
                    yield return EntrySource.Of(value, head, _head);
                rest = rest with { Start = value.End };
            }

            if (!rest.IsEmpty)
                yield return EntrySource.Of(rest, head, _head);
            foreach (var (from, to) in moves)
            {
                if (interval.Within(EntryInterval.Of([.. head, .. from])) is { IsEmpty: false } moved)
                    yield return EntrySource.Of(moved, [.. head, .. from], [.. _head, .. to]);
            }
        }
    }

    /// <summary>
    /// Merges each source with its entries under further marks. If these have converted texts to numbers, the entries
    /// of such texts are left out, or a descending list would pass them all before its first row. That also leaves out
    /// the texts that only begin like a number, which no read takes.
    /// </summary>
    /// <param name="marks">Of <see cref="LenientEntries"/>.</param>
    /// <param name="leading">The place of the order's first field in the index.</param>
    private void AddLenientSources(byte[] marks, int leading)
    {
        var skipsTexts =
            _order[0].Field.Type is MemberType.Number or MemberType.LooseNumber
            && Array.Exists(marks, mark => LenientEntries.Converts(mark, leading));
        var (start, end) = (TextsFrom("\"+\""u8), TextsFrom("\":\""u8));
        foreach (var stage in Stages)
        {
            List<EntrySource> sources = skipsTexts ? [.. stage.SelectMany(WithoutTexts)] : [.. stage];
            stage.Clear();
            stage.AddRange(sources);
            foreach (var mark in marks)
                stage.AddRange(
                    sources.Select(each => each with { StoredHead = LenientEntries.WithMark(each.StoredHead, mark) })
                );
        }

        byte[] TextsFrom(ReadOnlySpan<byte> json) => [.. _head, .. SortKey.Of(json, Reading.Value, maxLength: 1)[..^1]];

        IEnumerable<EntrySource> WithoutTexts(EntrySource source) =>
            (
                (EntryInterval[])
                    [source.Positions.From(start, isReverse: true), source.Positions.From(end, isReverse: false)]
            )
                .Where(part => !part.IsEmpty)
                .Select(part => source with { Positions = part });
    }

    /// <summary>False if too many sources overlap.</summary>
    /// <param name="sources">All of them.</param>
    /// <param name="isNarrow">Whether each has only one value of the first field, and perhaps a part of that.</param>
    private bool TryStage(IEnumerable<EntrySource> sources, bool isNarrow)
    {
        var most = IndexPlan.MaxMergedSources * (_order[0].Ranks is null ? 1 : SourcesOfRank);
        byte[] end = [];
        foreach (
            var source in sources
                .Where(source => !source.Positions.IsEmpty)
                .OrderBy(source => source.Positions.Start, ByteOrder.Instance)
        )
        {
            var reach = IsMixed && isNarrow ? GroupOf(source.Positions.Start) : source.Positions;
            if (reach.Start.SequenceCompareTo(end) >= 0)
                Stages.Add([]);
            if (Stages[^1].Count == most)
                return false;
            Stages[^1].Add(source);
            end = reach.End.SequenceCompareTo(end) > 0 ? reach.End : end;
        }

        return true;
    }
}
