using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Catalog;

/// <summary>
/// The row with the <see cref="NodeRow.RecordFormat"/> that the cluster uses. It never goes down, and a node of a lower
/// format cannot read a catalog that has it. So that node cannot join. See docs/formats/range-records.md.
/// </summary>
/// <param name="RecordFormat">The format.</param>
internal sealed record ClusterFormat(int RecordFormat)
{
    /// <summary>The key of a node without a name, because releases up to 0.3.0 skip rows of unknown kinds.</summary>
    public const string Key = MetaRows.NodePrefix;

    /// <summary>The format of the last release. Nodes before it do not work with this one.</summary>
    public const int Oldest = NodeRow.FormatOf070;

    /// <summary>Release 0.3.0 fails at this value and shows its name. Earlier ones miss a node's members.</summary>
    public IReadOnlyDictionary<string, bool> Settings { get; init; } =
        new Dictionary<string, bool>(StringComparer.Ordinal)
        {
            ["the database needs release 0.8.0 or later; upgrade this node"] = true,
        };

    /// <summary>Whether the others must count a running node of this format as down.</summary>
    public static bool IsTooOld(int format, CatalogSnapshot? view) => format < Math.Max(Oldest, view?.UsedFormat ?? 0);

    /// <summary>
    /// Returns the row if it must be written with a change of the catalog, because all members know this program's
    /// format afterwards. In one write, no older node can join in between.
    /// </summary>
    public static MetaChange? RaiseWith(CatalogSnapshot based, CatalogRow catalog, IEnumerable<MetaChange> changes)
    {
        if (based.UsedFormat >= NodeRow.CurrentRecordFormat || catalog.IsFresh)
            return null;
        var nodes = based.Nodes.ToDictionary(node => MetaRows.NodeKey(node.Name), StringComparer.Ordinal);
        foreach (var change in changes)
        {
            if (change.Row is { } row && change.Key.StartsWith(MetaRows.NodePrefix, StringComparison.Ordinal))
                nodes[change.Key] = MetaRows.Decode<NodeRow>(row);
        }

        var least = nodes.Values.Where(node => node.State != NodeState.Removed).Min(node => (int?)node.RecordFormat);
        return least >= NodeRow.CurrentRecordFormat
            ? MetaChange.Put(Key, new ClusterFormat(NodeRow.CurrentRecordFormat))
            : null;
    }

    /// <summary>Returns the format in the row.</summary>
    /// <exception cref="InvalidDataException">This program is too old for it.</exception>
    public static int Read(ReadOnlyMemory<byte> row) =>
        MetaRows.Decode<ClusterFormat>(row).RecordFormat is var format && format <= NodeRow.CurrentRecordFormat
            ? format
            : throw new InvalidDataException(
                $"the database uses record format {format}, and this program knows {NodeRow.CurrentRecordFormat}; "
                    + "upgrade this node"
            );
}
