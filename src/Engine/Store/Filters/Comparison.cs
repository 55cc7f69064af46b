using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Values;

namespace GrainDb.Engine.Filters;

/// <summary>A field with tests that must all hold; with <c>[*]</c>, for one element.</summary>
/// <param name="compared">The field.</param>
/// <param name="isOneEnough">Whether only one of them must hold. Only for searches, which narrow no index.</param>
internal sealed class Comparison(Field compared, FieldTest[] tests, bool isOneEnough = false) : Condition([compared])
{
    private const int StackBytes = 96;

    /// <summary>A value that is cut behind the longest operand compares as the whole value does.</summary>
    private readonly int _length = tests.Max(test => test.LongestKey);

    private readonly bool _searches = Array.Exists(tests, test => test.IsSearch);

    public Field Field => compared;

    public IReadOnlyList<FieldTest> Tests => tests;

    /// <summary>The tests that every match passes.</summary>
    public IReadOnlyList<FieldTest> NecessaryTests => isOneEnough ? [] : tests;

    public override IEnumerable<Comparison> Required => [this];

    public override IEnumerable<Field> Compared => Fields;

    public override bool? Constant => Array.Exists(tests, test => test.IsEmptyList) ? false : null;

    /// <summary>
    /// The <c>or</c> of searches in one field as one comparison, which reads the field once. Null for other parts, and
    /// if together they could cost more than a single search.
    /// </summary>
    public static Comparison? OfSearches(Condition[] parts)
    {
        Comparison[] searches = [.. parts.OfType<Comparison>().Where(each => each.Tests is [{ IsSearch: true }])];
        if (searches is not [var first, _, ..] || searches.Length < parts.Length)
            return null;
        var (tests, written) = (Array.ConvertAll(searches, each => each.Tests[0]), IndexLayout.Format([first.Field]));
        return
            tests.Sum(test => test.LongestKey) <= QueryLimits.MaxSearchedBytes
            && Array.TrueForAll(searches, each =>
                each.Field.ReadsLike(first.Field) && IndexLayout.Format([each.Field]) == written
            )
            ? new(first.Field, tests, isOneEnough: true)
            : null;
    }

    public override bool Holds(Document document, ReadOnlySpan<byte> json)
    {
        var path = compared.Path;
        var found = path.Find(document, json);
        if (!path.HasStar)
            return Passes(document, found);
        if (document.TryRecall(this, found.Json, out var known))
            return !found.Json[known].IsEmpty;
        var array = path.ListOf(found.Json);
        var holds = false;
        for (var at = 0; !holds && JsonWalk.TryNextElement(array, ref at, out var element); )
            holds = Passes(document, path.FindIn(document, element));
        document.Remember(this, found.Json, holds ? found.Json : []);
        return holds;
    }

    private bool Passes(Document document, Finding found)
    {
        if (!document.HasRefs || found.Json.Length <= StackBytes)
            return Passes(found);
        if (document.TryRecall(tests, found.Json, out var known))
            return !found.Json[known].IsEmpty;
        var passes = Passes(found);
        document.Remember(tests, found.Json, passes ? found.Json : []);
        return passes;
    }

    private bool Passes(Finding found)
    {
        var length = Math.Min(compared.WholeLength(found), _searches ? int.MaxValue : _length);
        var size = length + SortKey.Overhead;
        var rented = size > StackBytes ? BufferPool.Rent(size) : null;
        var key = rented ?? stackalloc byte[StackBytes];
        key = key[..compared.WriteKey(found, length, key)];
        var passes = !isOneEnough;
        for (var i = 0; i < tests.Length && passes != isOneEnough; i++)
            passes = tests[i].Holds(key);
        if (rented is not null)
            BufferPool.Return(rented);
        return passes;
    }
}
