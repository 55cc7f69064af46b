using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>The entries of an index among which a query finds each of its matches once. Pure.</summary>
/// <param name="Index">The index.</param>
/// <param name="Intervals">Ascending. Only a query without an order has more than one.</param>
/// <param name="Narrowing">Two for each field with <c>eq</c>, and one for a further field with bounds.</param>
internal sealed record IndexPlan(CatalogIndex Index, EntryInterval[] Intervals, int Narrowing)
{
    /// <summary>The plans of the indexes that fit, the best first.</summary>
    public static List<IndexPlan> AllFor(ParsedQuery query, IEnumerable<CatalogIndex> indexes) =>
        [
            .. indexes
                .Where(index => query.Request.AsOf.IsZero && query.Request.MayUse(index.Definition))
                .Where(index => index.Layout.Covers(query.Request.Prefix, query.Request.Suffix))
                .Select(index => Fit(query, index))
                .OfType<IndexPlan>()
                .OrderByDescending(plan => (plan.Narrowing, plan.Index.Definition.Prefix.Length)),
        ];

    private static IndexPlan? Fit(ParsedQuery query, CatalogIndex index)
    {
        var (fields, equal) = (index.Layout.Fields, 0);
        byte[] head = [IndexLayout.EntryMark];
        for (
            ;
            equal < fields.Length && query.TestsOf(fields[equal]).Find(test => test.Kind == TestKind.Eq) is { } eq;
            equal++
        )
            head = [.. head, .. eq.EntryKey];
        if (query.Order is { } order && (equal < fields.Length - 1 || !order.Field.IsSameAs(fields[^1])))
            return null;

        var prefix = query.Request.Prefix;
        if (fields[0].Path.HasStar)
            return equal == 0
                ? null
                : new(
                    index,
                    [
                        EntryInterval.Of([IndexLayout.EntryMark, IndexLayout.LongArray, .. prefix]),
                        EntryInterval.Of([.. head, .. prefix]),
                    ],
                    2
                );
        if (equal == fields.Length)
            return new(index, [EntryInterval.Of([.. head, .. prefix])], 2 * equal);

        var bounds = query.TestsOf(fields[equal]).FindAll(test => test.Kind is not (TestKind.Ne or TestKind.In));
        var interval = bounds.Aggregate(EntryInterval.Of(head), (all, test) => all.Within(IntervalOf(head, test)));
        var narrowing = (2 * equal) + Math.Min(1, bounds.Count);
        return narrowing > 0 || query.Order is not null ? new(index, [interval], narrowing) : null;
    }

    private static EntryInterval IntervalOf(byte[] head, FieldTest test)
    {
        var key = test.EntryKey;
        var (ofType, ofValue) = (EntryInterval.Of([.. head, key[0]]), EntryInterval.Of([.. head, .. key]));

        // A long operand shares its entries with the values that begin alike, so those must be read.
        var isExact = key.Length < QueryLimits.EntryFieldLength;
        return test.Kind switch
        {
            TestKind.Lt when isExact => ofType with { End = ofValue.Start },
            TestKind.Gt when isExact => ofType with { Start = ofValue.End },
            TestKind.Lt or TestKind.Lte => ofType with { End = ofValue.End },
            TestKind.Gt or TestKind.Gte => ofType with { Start = ofValue.Start },
            _ => EntryInterval.Of([.. head, .. key[..^1]]),
        };
    }
}

/// <summary>The entries from a start to before an end.</summary>
internal readonly record struct EntryInterval(byte[] Start, byte[] End)
{
    public bool IsEmpty => Start.SequenceCompareTo(End) >= 0;

    public static EntryInterval Of(byte[] prefix) => new(prefix, ScanQuery.EndOfPrefix(prefix)!.Value.ToArray());

    public EntryInterval Within(EntryInterval other) =>
        new(
            Start.SequenceCompareTo(other.Start) > 0 ? Start : other.Start,
            End.SequenceCompareTo(other.End) < 0 ? End : other.End
        );

    /// <summary>What a scan has left at its resume key.</summary>
    public EntryInterval From(byte[] resumeKey, bool isReverse) =>
        Within(isReverse ? this with { End = resumeKey } : this with { Start = resumeKey });
}
