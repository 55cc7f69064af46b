using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Filters;

internal enum TestKind
{
    Eq,
    Ne,
    In,
    Lt,
    Lte,
    Gt,
    Gte,
    StartsWith,
    EndsWith,
    Contains,
}

/// <summary>An operator with its operands, which are JSON. Only <c>in</c> can have more or fewer than one.</summary>
internal sealed class FieldTest(TestKind kind, byte[][] operands, Reading reading)
{
    private readonly byte[][] _keys =
    [
        .. operands.Select(operand => SortKey.Of(operand, reading, int.MaxValue)).Order(ByteOrder.Instance),
    ];

    public TestKind Kind => kind;

    public bool IsSearch => kind is TestKind.Contains or TestKind.EndsWith;

    public bool IsEmptyList => _keys is [];

    public int LongestKey => _keys.Max(key => (int?)key.Length) ?? 0;

    /// <summary>The UTF-8 that each value which passes has in its text, as it is read; null if there is none.</summary>
    public byte[]? ContainedText =>
        (IsSearch || kind is TestKind.Eq or TestKind.StartsWith) && _keys[0][0] == SortKey.Text
            ? JsonWalk.Text(operands[0]).ToArray()
            : null;

    /// <summary>The operands as entries have them.</summary>
    public IEnumerable<byte[]> EntryKeys =>
        operands.Select(operand => SortKey.Of(operand, reading, QueryLimits.EntryFieldLength));

    /// <summary>Takes the <see cref="SortKey"/> of a value.</summary>
    public bool Holds(ReadOnlySpan<byte> key) =>
        kind switch
        {
            TestKind.Eq => key.SequenceEqual(_keys[0]),
            TestKind.Ne => !key.SequenceEqual(_keys[0]),
            TestKind.In => IsListed(key),
            TestKind.StartsWith => key.StartsWith(_keys[0].AsSpan(..^1)),
            _ when key[0] != _keys[0][0] => false,
            TestKind.EndsWith => key[1..].EndsWith(_keys[0].AsSpan(1)),
            TestKind.Contains => key[1..].IndexOf(_keys[0].AsSpan(1..^1)) >= 0,
            TestKind.Lt => key.SequenceCompareTo(_keys[0]) < 0,
            TestKind.Lte => key.SequenceCompareTo(_keys[0]) <= 0,
            TestKind.Gt => key.SequenceCompareTo(_keys[0]) > 0,
            _ => key.SequenceCompareTo(_keys[0]) >= 0,
        };

    private bool IsListed(ReadOnlySpan<byte> key)
    {
        for (int low = 0, high = _keys.Length; low < high; )
        {
            var middle = (low + high) / 2;
            var order = key.SequenceCompareTo(_keys[middle]);
            if (order == 0)
                return true;
            (low, high) = order < 0 ? (low, middle) : (middle + 1, high);
        }

        return false;
    }
}
