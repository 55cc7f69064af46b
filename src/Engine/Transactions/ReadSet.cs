using GrainDb.Engine.Records;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// The routing keys and intervals that a transaction has read. They must be unchanged if its snapshot moves. The commit
/// validates those that must still be true then. Not thread-safe.
/// </summary>
internal sealed class ReadSet
{
    private readonly Dictionary<string, KeyspaceReads> _keyspaces = [];
    private long _bytes;

    /// <summary>The number of keys and intervals.</summary>
    public int Count { get; private set; }

    /// <summary>Whether the transaction has read nothing.</summary>
    public bool IsEmpty => Count == 0 && IsComplete;

    /// <summary>
    /// Whether the set contains all reads. False after more than <see cref="TransactionLimits.MaxReads"/>.
    /// </summary>
    public bool IsComplete { get; private set; } = true;

    /// <summary>The reads by keyspace.</summary>
    public IEnumerable<KeyValuePair<string, KeyspaceReads>> Keyspaces => _keyspaces;

    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The routing key that was read.</param>
    /// <param name="mustHold">Whether the commit validates the key with any isolation.</param>
    public void Add(string keyspace, ReadOnlyMemory<byte> key, bool mustHold)
    {
        var reads = Of(keyspace);
        if (reads.Keys.TryGetValue(key, out var held))
            reads.Keys[key] = held | mustHold;
        else if (TryCount(key.Length))
            reads.Keys.Add(key, mustHold);
    }

    /// <param name="keyspace">The keyspace.</param>
    /// <param name="interval">The routing keys that were scanned.</param>
    public void Add(string keyspace, RoutingInterval interval)
    {
        if (TryCount(interval.Start.Length + (interval.End?.Length ?? 0)))
            Of(keyspace).Intervals.Add(interval);
    }

    private bool TryCount(int bytes)
    {
        IsComplete &= Count < TransactionLimits.MaxReads && _bytes + bytes <= TransactionLimits.MaxBytes;
        if (!IsComplete)
            return false;
        Count++;
        _bytes += bytes;
        return true;
    }

    private KeyspaceReads Of(string keyspace)
    {
        if (!_keyspaces.TryGetValue(keyspace, out var reads))
            _keyspaces.Add(keyspace, reads = new KeyspaceReads());
        return reads;
    }

    /// <summary>
    /// The reads of one keyspace. The value of a key says whether the commit validates it with any isolation.
    /// </summary>
    internal sealed class KeyspaceReads
    {
        public Dictionary<ReadOnlyMemory<byte>, bool> Keys { get; } = new(KeyComparer.Instance);

        public List<RoutingInterval> Intervals { get; } = [];
    }
}
