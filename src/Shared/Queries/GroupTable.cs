using System.Collections;
using System.Diagnostics.CodeAnalysis;

namespace GrainDb.Shared.Queries;

/// <summary>The figure of each group. Null is a group too, which a <c>Dictionary</c> refuses as a key.</summary>
internal sealed class GroupTable<TKey, TFigure>(IEnumerable<KeyValuePair<TKey, TFigure>> groups)
    : IReadOnlyDictionary<TKey, TFigure>
{
    private readonly Dictionary<ValueTuple<TKey>, TFigure> _groups = groups.ToDictionary(
        each => ValueTuple.Create(each.Key),
        each => each.Value
    );

    public int Count => _groups.Count;

    public IEnumerable<TKey> Keys => _groups.Keys.Select(key => key.Item1);

    public IEnumerable<TFigure> Values => _groups.Values;

    public TFigure this[TKey key] => _groups[new(key)];

    public bool ContainsKey(TKey key) => _groups.ContainsKey(new(key));

    public bool TryGetValue(TKey key, [MaybeNullWhen(false)] out TFigure value) =>
        _groups.TryGetValue(new(key), out value);

    public IEnumerator<KeyValuePair<TKey, TFigure>> GetEnumerator() =>
        Keys.Zip(Values, KeyValuePair.Create).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
