using GrainDb.Engine.Catalog;

namespace GrainDb.Engine.Planning;

/// <summary>The next write of the catalog that removes rows of a closed keyspace. Pure.</summary>
/// <param name="Rows">The rows to delete.</param>
/// <param name="IsLast">Whether the keyspace is gone afterwards.</param>
internal readonly record struct KeyspaceRemoval(IReadOnlyList<MetaChange> Rows, bool IsLast)
{
    /// <summary>A commit has at most 10 000 writes, and splits can give a keyspace more ranges.</summary>
    private const int MaxRows = 5_000;

    /// <summary>The keyspace's row goes last, together with its first range, because every keyspace has one.</summary>
    public static KeyspaceRemoval Next(CatalogSnapshot snapshot, KeyspaceMap map)
    {
        var name = map.Keyspace.Name;
        List<MetaChange> rows =
        [
            .. snapshot
                .Splits.Where(split => split.New.Keyspace == name)
                .Select(split => MetaChange.Delete(MetaRows.SplitKey(split.Range))),
            .. map.Ranges.Skip(1).Reverse().Select(range => MetaChange.Delete(MetaRows.RangeKey(range.Id))),
        ];
        if (rows.Count > MaxRows)
            return new(rows[..MaxRows], IsLast: false);
        rows.Add(MetaChange.Delete(MetaRows.RangeKey(map.Ranges[0].Id)));
        if (!map.GivenUpAt.IsZero)
            rows.Add(MetaChange.Delete(MetaRows.GiveUpKey(name)));
        rows.Add(MetaChange.Delete(MetaRows.KeyspaceKey(name)));
        return new(rows, IsLast: true);
    }
}
