using GrainDb.Engine.Filters;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>The sort keys that one field of an index can have for the matches of a condition. Pure.</summary>
/// <param name="stored">The field of the index.</param>
/// <param name="isOfValues">Whether only <c>eq</c> and <c>in</c> count. Each interval then starts with one key.</param>
internal sealed class FieldBounds(Field stored, bool isOfValues)
{
    /// <summary>Where the index has a missing value under another key than the query gives it.</summary>
    public static IEnumerable<Gap> DifferingGaps(Field stored, Field asked) =>
        stored.HasDefault || asked.HasDefault
            ? stored
                .Gaps.Union(asked.Gaps)
                .Where(gap => !stored.KeyOfMissing(gap).SequenceEqual(asked.KeyOfMissing(gap)))
            : [];

    /// <summary>Null if the condition does not narrow the field.</summary>
    public List<EntryInterval>? Of(Condition condition) =>
        condition switch
        {
            Comparison comparison => OfComparison(comparison),
            Junction { IsAnd: true } all => OfAll(all.Parts),
            Junction { Parts: [_, ..] parts }
                when Array.ConvertAll(parts, Of) is var found && Array.TrueForAll(found, each => each is not null) =>
                EntryInterval.Unite(found.SelectMany(each => each!)),
            _ => null,
        };

    private static EntryInterval IntervalOf(TestKind kind, byte[] key)
    {
        var ofValue = EntryInterval.Of(key);
        if (kind is TestKind.Eq or TestKind.In)
            return ofValue;
        var ofType = EntryInterval.Of([key[0]]);

        // A long operand shares its entries with the values that begin alike, so those must be read.
        var isExact = key.Length < QueryLimits.EntryFieldLength;
        return kind switch
        {
            TestKind.Lt when isExact => ofType with { End = ofValue.Start },
            TestKind.Gt when isExact => ofType with { Start = ofValue.End },
            TestKind.Lt or TestKind.Lte => ofType with { End = ofValue.End },
            TestKind.Gt or TestKind.Gte => ofType with { Start = ofValue.Start },
            _ => EntryInterval.Of(key[..^1]),
        };
    }

    /// <summary>
    /// A typed query asks for a <c>float</c> or a <c>double</c> by both bounds of the numbers that round to it. An open
    /// bound on elements could have more entries than a scan has keys.
    /// </summary>
    private static bool IsEquality(List<FieldTest> tests) =>
        tests.Exists(test => test.Kind is TestKind.Eq or TestKind.In)
        || (tests.Exists(test => test.Kind == TestKind.Gte) && tests.Exists(test => test.Kind == TestKind.Lte));

    /// <summary>With <c>[*]</c>, each part can hold for another element.</summary>
    private List<EntryInterval>? OfAll(IEnumerable<Condition> parts) =>
        stored.Path.HasStar
            ? parts.Select(Of).FirstOrDefault(found => found is not null)
            : parts.Select(Of).Aggregate(default(List<EntryInterval>), EntryInterval.Intersect);

    private List<EntryInterval>? OfComparison(Comparison comparison)
    {
        if (!comparison.Field.ReadsLike(stored))
            return null;
        var (tests, gaps) = (
            comparison.Tests.Where(Narrows).ToList(),
            DifferingGaps(stored, comparison.Field).ToList()
        );
        if (tests is [] || (stored.Path.HasStar && !IsEquality(tests)))
            return null;
        var present = tests
            .Select(test => EntryInterval.Unite(test.EntryKeys.Select(key => IntervalOf(test.Kind, key))))
            .Aggregate(default(List<EntryInterval>), EntryInterval.Intersect)!;
        gaps.RemoveAll(gap => !tests.TrueForAll(test => test.Holds(comparison.Field.KeyOfMissing(gap, int.MaxValue))));
        return gaps is []
            ? present
            : EntryInterval.Unite(present.Concat(gaps.Select(gap => EntryInterval.Of(stored.KeyOfMissing(gap)))));
    }

    private bool Narrows(FieldTest test) =>
        test.Kind switch
        {
            TestKind.Eq or TestKind.In => true,
            TestKind.Ne or TestKind.Contains or TestKind.EndsWith => false,
            _ => !isOfValues,
        };
}
