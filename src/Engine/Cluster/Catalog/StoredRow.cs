using System.Text;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Catalog;

/// <summary>A version of a row of the catalog. It is decoded once, however many views have it.</summary>
internal sealed class StoredRow(ScanItem item)
{
    private object? _decoded;

    /// <summary>A copy, so that it keeps no message or page of a replica in memory.</summary>
    public ScanItem Item { get; } = item with { Key = item.Key.ToArray(), Value = item.Value.ToArray() };

    public string Key { get; } = Encoding.UTF8.GetString(item.Key.Span);

    /// <exception cref="InvalidDataException">The row cannot be read.</exception>
    public T As<T>()
        where T : class => (T)(_decoded ??= MetaRows.Decode<T>(Item.Value));
}
