using System.Collections.Immutable;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Catalog;

/// <summary>All rows of the catalog at one version, by key. Immutable.</summary>
internal sealed class CatalogRows
{
    private readonly ImmutableSortedDictionary<string, StoredRow> _rows;

    private CatalogRows(ImmutableSortedDictionary<string, StoredRow> rows) => _rows = rows;

    public IEnumerable<StoredRow> All => _rows.Values;

    public int Count => _rows.Count;

    /// <summary>That of the catalog row, which every change replaces.</summary>
    public Timestamp Version => _rows[MetaRows.CatalogKey].Item.Version;

    public static CatalogRows Of(IEnumerable<ScanItem> scanned) =>
        new(
            scanned
                .Select(item => new StoredRow(item))
                .ToImmutableSortedDictionary(row => row.Key, row => row, StringComparer.Ordinal)
        );

    /// <summary>Applies whole commits in their order. Returns null if they replace other versions than these.</summary>
    public CatalogRows? After(IEnumerable<RangeChange> changes)
    {
        var rows = _rows.ToBuilder();
        foreach (var change in changes)
        {
            var row = new StoredRow(new(change.Key, change.Version, change.ContentType, change.Value));
            if ((rows.GetValueOrDefault(row.Key)?.Item.Version ?? Timestamp.Zero) != change.Previous)
                return null;
            if (change.Deleted)
                rows.Remove(row.Key);
            else
                rows[row.Key] = row;
        }

        return new(rows.ToImmutable());
    }
}
