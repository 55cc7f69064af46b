using System.Collections.Concurrent;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Participants;

/// <summary>
/// The last seen content of rows on which committed decisions depended. The next decision assumes that they are
/// unchanged instead of reading them. Its transaction checks their versions, so a changed row costs one more round and
/// nothing else.
/// </summary>
internal sealed class SeldomChangedRows
{
    /// <summary>Beyond this number all rows are removed, and read again when needed.</summary>
    private const int MaxRows = 10_000;

    private readonly ConcurrentDictionary<(string Keyspace, string Key), ScanItem?> _rows = new();

    /// <summary>Returns all of these rows; null if one of them is unknown.</summary>
    public KnownRows? Find(string keyspace, IReadOnlyList<string> keys)
    {
        var found = new Dictionary<string, ScanItem?>(keys.Count, StringComparer.Ordinal);
        foreach (var key in keys)
        {
            if (!_rows.TryGetValue((keyspace, key), out var row))
                return null;
            found[key] = row;
        }

        return KnownRows.Of(found);
    }

    public void Remember(string keyspace, IReadOnlyList<string> keys, KnownRows rows)
    {
        if (_rows.Count + keys.Count > MaxRows)
            _rows.Clear();
        foreach (var key in keys.Where(rows.IsKnown))
            _rows[(keyspace, key)] = rows.Find(key);
    }
}
