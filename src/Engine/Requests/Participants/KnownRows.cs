using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Participants;

/// <summary>
/// The rows that were read at one snapshot. A decision that depends on them checks them again when it commits.
/// </summary>
internal sealed class KnownRows
{
    private readonly Dictionary<string, ScanItem?> _rows;

    private KnownRows(Dictionary<string, ScanItem?> rows) => _rows = rows;

    public static KnownRows Of(IReadOnlyList<string> keys, IReadOnlyList<TransactFound> found) =>
        new(
            keys.Zip(found, (key, row) => (key, row.Item))
                .ToDictionary(row => row.key, row => row.Item, StringComparer.Ordinal)
        );

    public static KnownRows Of(Dictionary<string, ScanItem?> rows) => new(rows);

    public bool IsKnown(string key) => _rows.ContainsKey(key);

    /// <summary>Returns the row; null if it does not exist or was not read.</summary>
    public ScanItem? Find(string key) => _rows.GetValueOrDefault(key);

    /// <summary>Returns the integer in a row, 0 if the row is absent, or null if it holds something else.</summary>
    public long? Integer(string key) => Increment.Read(Find(key)?.Value);
}
