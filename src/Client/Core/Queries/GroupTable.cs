using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization;

namespace GrainDb.Client.Core.Queries;

/// <summary>The figure of each group. Null is a group too, which a <c>Dictionary</c> refuses as a key.</summary>
internal sealed class GroupTable<TKey, TFigure>(IEnumerable<KeyValuePair<TKey, TFigure>> groups)
    : IReadOnlyDictionary<TKey, TFigure>,
        IJsonOnSerializing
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

    /// <summary>The serializer would throw this type too, but say only that some value is null.</summary>
    [SuppressMessage("Usage", "MA0015", Justification = "No parameter is null, but programs catch this type.")]
    void IJsonOnSerializing.OnSerializing()
    {
        if (Keys.Any(key => key is null))
            throw new ArgumentNullException(
                "A group has the key null, which neither a JSON object nor a Dictionary can have. Give it a key with "
                    + "??, as in CountByAsync(x => x.Name ?? \"none\"), or leave it out with Where.",
                innerException: null
            );
    }
}
