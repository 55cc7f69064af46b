using GrainDb.Interfaces.Values;

namespace GrainDb.Engine.Filters;

/// <summary>A field with tests that must all hold; with <c>[*]</c>, for one element.</summary>
internal sealed class Comparison(Field compared, FieldTest[] tests) : Condition
{
    private const int StackBytes = 96;

    /// <summary>A value that is cut behind the longest operand compares as the whole value does.</summary>
    private readonly int _length = tests.Max(test => test.LongestKey);

    public Field Field => compared;

    public IReadOnlyList<FieldTest> Tests => tests;

    public override int Cost => 1;

    public override IEnumerable<Comparison> Required => [this];

    public override bool Holds(ReadOnlySpan<byte> document)
    {
        var size = _length + SortKey.Overhead;
        var rented = size > StackBytes ? BufferPool.Rent(size) : null;
        var key = rented ?? stackalloc byte[StackBytes];
        var path = compared.Path;
        var found = path.Find(document);
        var holds = !path.HasStar && Passes(found, key);
        for (var at = 0; path.HasStar && !holds && JsonWalk.TryNextElement(found, ref at, out var element); )
            holds = Passes(path.FindIn(element), key);
        if (rented is not null)
            BufferPool.Return(rented);
        return holds;
    }

    private bool Passes(ReadOnlySpan<byte> found, Span<byte> key)
    {
        key = key[..compared.WriteKey(found, _length, key)];
        foreach (var test in tests)
        {
            if (!test.Holds(key))
                return false;
        }

        return true;
    }
}
