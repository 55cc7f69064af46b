using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Queries;

/// <summary>
/// The entries of an index among which a query finds all its matches. A row can have several of them, but only one
/// position, at which it counts. Pure.
/// </summary>
internal sealed class IndexPlan
{
    /// <summary>Each round of a page scans all sources that it merges.</summary>
    public const int MaxMergedSources = 64;

    /// <summary>A field whose values would give more intervals does not narrow the search.</summary>
    private const int MaxIntervals = 4_096;

    private readonly ParsedQuery _query;
    private readonly EntryFields _stored;

    /// <summary>Those of the <see cref="LenientEntries"/> that it reads too.</summary>
    private readonly byte[] _marks;

    private IndexPlan(ParsedQuery query, CatalogIndex index, EntryFields stored, byte[] marks)
    {
        (_query, Index, _stored, _marks) = (query, index, stored, marks);
        var (fields, equal) = (stored.Fields, 0);
        List<byte[]> heads =
        [
            [IndexLayout.EntryMark],
        ];
        for (; equal < fields.Length && Narrow(isOfValues: true) is { } values; equal++)
            heads = [.. heads.SelectMany(head => values.Select(byte[] (value) => [.. head, .. value.Start]))];

        var hasStar = fields[0].Path.HasStar;
        if (hasStar && equal > 0)
            heads.Insert(0, [IndexLayout.EntryMark, IndexLayout.LongArray]);
        var isExact = equal == fields.Length;

        // Nodes of 0.7.0 could not continue the cursor of a bound on elements, and never get a lenient one.
        var bounds = isExact || (hasStar && (equal > 0 || !query.IsLenient)) ? null : Narrow(isOfValues: false);
        Intervals = bounds is null
            ? heads.ConvertAll(head => EntryInterval.Of(isExact ? [.. head, .. query.Request.Prefix] : head))
            :
            [
                .. heads.SelectMany(head =>
                    bounds.Select(each => new EntryInterval([.. head, .. each.Start], [.. head, .. each.End]))
                ),
            ];
        if (hasStar && bounds is not null)
            Intervals.Insert(0, EntryInterval.Of([IndexLayout.EntryMark, IndexLayout.LongArray]));
        Narrowing = (2 * equal) + (bounds is null ? 0 : 1);
        PassesOtherKeys = !isExact && query.Request.Prefix.Length > index.Definition.Prefix.Length;
        Order = IndexOrder.Of(query, stored, equal, heads, Intervals, marks);
        Intervals.AddRange([.. marks.SelectMany(mark => Intervals.Select(each => each.WithMark(mark)))]);

        List<EntryInterval>? Narrow(bool isOfValues) =>
            new FieldBounds(fields[equal], isOfValues).Of(query.Where) is { } found
            && heads.Count * found.Count <= MaxIntervals
                ? found
                : null;
    }

    public CatalogIndex Index { get; }

    public List<EntryInterval> Intervals { get; }

    /// <summary>Two for each field with single values, and one for a further field with bounds.</summary>
    public int Narrowing { get; }

    /// <summary>Whether the intervals also have the entries of keys outside the query's prefix.</summary>
    public bool PassesOtherKeys { get; }

    /// <summary>Null unless its positions have the order that the query asks for.</summary>
    public IndexOrder? Order { get; }

    public bool IsOrdered => Order is not null;

    /// <inheritdoc cref="EntryFields.NeedsWideIndex"/>
    public bool NeedsWideIndex => _stored.NeedsWideIndex;

    /// <summary>The sources by ascending positions. Those whose positions overlap come together.</summary>
    public IEnumerable<List<EntrySource>> Sources =>
        Order?.Stages
        ?? Intervals
            .Select(each => new EntrySource(each, StoredHead: [], Head: []))
            .Chunk(MaxMergedSources)
            .Select(some => some.ToList());

    /// <summary>The plans of the indexes that fit, the most promising first.</summary>
    public static List<IndexPlan> AllFor(ParsedQuery query, IEnumerable<CatalogIndex> indexes) =>
        [
            .. indexes
                .Where(index => query.Request.AsOf.IsZero && query.Request.MayUse(index.Definition))
                .Where(index => index.Layout.Covers(query.Request.Prefix, query.Request.Suffix))
                .SelectMany(index =>
                    index
                        .Layout.Variants.Select(query.WithOwnTypes)
                        .Where(variant => query.Reads(variant.Fields[0]))
                        .Select(variant => new IndexPlan(query, index, variant, marks: []))
                )
                .Where(plan => plan.IsOrdered || plan.Narrowing > 0)
                .OrderByDescending(plan => (plan.IsOrdered, plan.Narrowing, plan.Index.Definition.Prefix.Length))
                .DistinctBy(plan => plan.Index),
        ];

    /// <summary>The same plan for an index that has lenient entries with these marks. Most have none.</summary>
    public IndexPlan With(int lenientMarks) =>
        _query.IsLenient && LenientEntries.MarksFor(_stored.Fields, lenientMarks) is [_, ..] marks
            ? new(_query, Index, _stored, marks)
            : this;

    /// <summary>The position of a match.</summary>
    public byte[] PositionOf(ScanItem row)
    {
        var key = row.Key.Span;
        var value = _query.JsonOf(row.Value.Span);
        var document = new Document(value, _stored.Fields[0].FollowsRefs);
        if (Order is not null)
            return Order.PositionOf(key, document);

        // The entry of a long array can stand for elements of any dialect, so all stored entries count. They also
        // do where a row can be found under several marks.
        var entries =
            _marks is not [] ? Index.Layout.EntriesOf(row, EntrySet.Lenient)
            : NeedsWideIndex && _stored.Fields[0].Path.HasStar ? Index.Layout.EntriesOf(key, value)
            : _stored.EntriesOf(key, document);
        return entries is [var only] ? only
            : EntryInterval.Intersect([.. entries.Select(entry => new EntryInterval(entry, [.. entry, 0]))], Intervals)
                is [var first, ..]
                ? first.Start
            : [];
    }
}
