using System.Collections.Immutable;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Queries;

/// <summary>
/// The keys that have changed since the snapshot that an index's entries show, with their latest values. If none of
/// these values meets a query, then all its matches are unchanged keys, and the old entries still lead to each of them.
/// So that query need not wait until the indexer has committed. Immutable.
/// </summary>
internal sealed class LaterChanges
{
    /// <summary>Each query evaluates all values, so more of them would cost more than the wait.</summary>
    public const int MaxKeys = 1_000,
        MaxBytes = 512 << 10;

    public static readonly LaterChanges None = new(
        ImmutableDictionary.Create<ReadOnlyMemory<byte>, Latest>(KeyComparer.Instance),
        bytes: 0
    );

    /// <summary>By the user's key.</summary>
    private readonly ImmutableDictionary<ReadOnlyMemory<byte>, Latest> _values;
    private readonly int _bytes;

    private LaterChanges(ImmutableDictionary<ReadOnlyMemory<byte>, Latest> values, int bytes)
    {
        _values = values;
        _bytes = bytes;
    }

    public bool IsEmpty => _values.IsEmpty;

    public bool Contains(ReadOnlyMemory<byte> key) => !IsEmpty && _values.ContainsKey(key);

    /// <param name="changes">Those of each key in their order.</param>
    /// <param name="partitioning">Of their keyspace.</param>
    /// <returns>Null if there would be too many.</returns>
    public LaterChanges? With(List<RangeChange> changes, KeyspacePartitioning partitioning)
    {
        if (changes is [])
            return this;
        var bytes = _bytes + changes.Sum(change => (long)change.Bytes);
        if (_values.Count + changes.Count > MaxKeys || bytes > MaxBytes)
            return null;
        var values = _values;
        foreach (var change in changes)
        {
            var value = change.Deleted ? default(ReadOnlyMemory<byte>?) : change.Value;
            values = values.SetItem(RoutingKey.ToUserKey(partitioning, change.Key), new(change.Version, value));
        }

        return new(values, (int)bytes);
    }

    /// <summary>The keys whose latest change lies above a timestamp.</summary>
    public LaterChanges After(Timestamp shown)
    {
        var values = None._values.AddRange(_values.Where(each => each.Value.Version > shown));
        return new(values, values.Sum(each => each.Key.Length + (each.Value.Value?.Length ?? 0)));
    }

    /// <summary>
    /// It does not validate the values. A later page of the query does not either, and may reach one of them by its old
    /// entry. So a value that is no JSON must count here, if it seems to meet the condition.
    /// </summary>
    /// <param name="query">The query.</param>
    /// <param name="after">The caller knows that no value up to this timestamp meets the query.</param>
    public bool MayMatch(ParsedQuery query, Timestamp after = default)
    {
        foreach (var (key, (version, value)) in _values)
        {
            if (
                version > after
                && value is { } stored
                && key.Span.StartsWith(query.Request.Prefix)
                && query.Where.Holds(query.JsonOf(stored.Span))
            )
                return !IndexFaults.IgnoresLaterMatches;
        }

        return false;
    }

    /// <summary>The latest change of a key. One that is deleted or has expired has no value.</summary>
    private readonly record struct Latest(Timestamp Version, ReadOnlyMemory<byte>? Value);
}
