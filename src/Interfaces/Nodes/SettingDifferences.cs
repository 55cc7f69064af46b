namespace GrainDb.Interfaces.Nodes;

/// <summary>Compares the settings that must be the same on every node.</summary>
internal static class SettingDifferences
{
    /// <summary>
    /// Returns a sentence for each setting that has several values. A node whose row has none
    /// differs from nobody.
    /// </summary>
    public static IReadOnlyList<string> Describe(
        IEnumerable<(string Node, IReadOnlyDictionary<string, string>? Settings)> nodes
    ) =>
        [
            .. nodes
                .OrderBy(node => node.Node, StringComparer.Ordinal)
                .SelectMany(node => node.Settings?.Select(setting => (node.Node, setting.Key, setting.Value)) ?? [])
                .GroupBy(told => told.Key, StringComparer.Ordinal)
                .OrderBy(setting => setting.Key, StringComparer.Ordinal)
                .Select(setting =>
                    (
                        setting.Key,
                        Values: setting.ToLookup(told => told.Value, told => told.Node, StringComparer.Ordinal)
                    )
                )
                .Where(setting => setting.Values.Count > 1)
                .Select(setting => $"{setting.Key} must be the same on every node, but is {Describe(setting.Values)}"),
        ];

    private static string Describe(ILookup<string, string> nodesByValue) =>
        string.Join("; ", nodesByValue.Select(nodes => $"{nodes.Key} on {string.Join(", ", nodes)}"));
}
