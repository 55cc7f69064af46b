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
    private (int Keys, long Bytes) _written;

    /// <summary>The number of keys and intervals, without keys that were only read to be written.</summary>
    public int Count { get; private set; }

    /// <summary>Whether the transaction has read nothing.</summary>
    public bool IsEmpty => Count == 0 && _written.Keys == 0 && IsComplete;

    /// <summary>
    /// Whether the set contains all reads. False after more than <see cref="TransactionLimits.MaxReads"/>.
    /// </summary>
    public bool IsComplete { get; private set; } = true;

    /// <summary>The reads by keyspace.</summary>
    public IEnumerable<KeyValuePair<string, KeyspaceReads>> Keyspaces => _keyspaces;

    /// <param name="key">The routing key that was read.</param>
    /// <param name="purpose">Why it was read.</param>
    public void Add(string keyspace, ReadOnlyMemory<byte> key, ReadPurpose purpose)
    {
        var reads = Of(keyspace);
        var isKnown = reads.Keys.TryGetValue(key, out var earlier);
        if (isKnown && earlier >= purpose)
            return;
        var isCounted = isKnown && earlier != ReadPurpose.Write;
        if (isCounted || (purpose == ReadPurpose.Write && TryCountWritten(key.Length)) || TryCount(key.Length))
            reads.Keys[key] = purpose;
    }

    /// <param name="interval">The routing keys that were scanned.</param>
    public void Add(string keyspace, RoutingInterval interval)
    {
        if (TryCount(interval.Start.Length + (interval.End?.Length ?? 0)))
            Of(keyspace).Intervals.Add(interval);
    }

    /// <summary>Keys that are read to be written have the room of the writes.</summary>
    private bool TryCountWritten(int bytes)
    {
        if (_written.Keys == TransactionLimits.MaxWrites || _written.Bytes + bytes > TransactionLimits.MaxBytes)
            return false;
        _written = (_written.Keys + 1, _written.Bytes + bytes);
        return true;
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

    /// <summary>The reads of one keyspace.</summary>
    internal sealed class KeyspaceReads
    {
        public Dictionary<ReadOnlyMemory<byte>, ReadPurpose> Keys { get; } = new(KeyComparer.Instance);

        public List<RoutingInterval> Intervals { get; } = [];
    }
}
