using GrainDb.Engine.Records;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// The writes of a transaction before its commit, by routing key. If a key is written several times, the last write
/// counts, but with the condition of the first one, which describes what the commit will find. Not thread-safe.
/// </summary>
/// <param name="room">Shared with the node's other open transactions; null if something else limits the memory.</param>
internal sealed class WriteBuffer(WriteRoom? room = null)
{
    /// <summary>About the objects of one write.</summary>
    private const int OverheadPerWrite = 256;

    private readonly Dictionary<string, SortedDictionary<ReadOnlyMemory<byte>, KeyWrite>> _keyspaces = [];
    private long _bytes;

    /// <summary>The number of written keys.</summary>
    public int Count { get; private set; }

    /// <summary>The writes by keyspace, with routing keys.</summary>
    public IEnumerable<(string Keyspace, IReadOnlyCollection<KeyWrite> Writes)> Keyspaces =>
        _keyspaces.Select(keyspace => (keyspace.Key, (IReadOnlyCollection<KeyWrite>)keyspace.Value.Values));

    private long Held => _bytes + (Count * OverheadPerWrite);

    /// <summary>Returns the write of a routing key; null if there is none.</summary>
    public KeyWrite? Find(string keyspace, ReadOnlyMemory<byte> key) =>
        _keyspaces.GetValueOrDefault(keyspace)?.GetValueOrDefault(key);

    /// <param name="write">The write, with the routing key. Its value must not change any more.</param>
    /// <param name="isCommitting">Whether the write came with the commit.</param>
    /// <returns>Null if the write is accepted, otherwise the reason why not.</returns>
    public Failure? Add(string keyspace, KeyWrite write, bool isCommitting = false)
    {
        var before = Find(keyspace, write.Key);
        var bytes = _bytes - SizeOf(before) + SizeOf(write);
        if (bytes > TransactionLimits.MaxBytes)
            return Failure.NotApplied(
                ErrorCode.TransactionTooLarge,
                $"the transaction would write {bytes} bytes; the limit is {TransactionLimits.MaxBytes}"
            );
        if (before is null && Count == TransactionLimits.MaxWrites)
            return Failure.NotApplied(
                ErrorCode.TransactionTooLarge,
                $"the transaction already writes {Count} keys, which is the limit"
            );
        var count = Count + (before is null ? 1 : 0);
        if (room?.Change(Held, bytes + (count * OverheadPerWrite), isCommitting) is { } noRoom)
            return noRoom;
        if (!_keyspaces.TryGetValue(keyspace, out var writes))
            _keyspaces.Add(keyspace, writes = new(KeyComparer.Instance));
        writes[write.Key] = before is null ? write : write with { Condition = before.Condition };
        (Count, _bytes) = (count, bytes);
        return null;
    }

    /// <summary>Gives the memory back, because an ended transaction is kept for its answer.</summary>
    public void Clear()
    {
        room?.Change(Held, 0);
        _keyspaces.Clear();
        (Count, _bytes) = (0, 0);
    }

    /// <summary>Adds the writes to a page that was read.</summary>
    /// <param name="covered">The routing keys that the page covers.</param>
    /// <param name="rows">The page, in scan order.</param>
    /// <param name="reverse">Whether the scan is descending.</param>
    /// <param name="keysOnly">Whether to omit the values.</param>
    /// <param name="passes">Selects keys of the interval.</param>
    public IReadOnlyList<ScanItem> Overlay(
        string keyspace,
        RoutingInterval covered,
        IReadOnlyList<ScanItem> rows,
        bool reverse,
        bool keysOnly,
        Func<ReadOnlyMemory<byte>, bool> passes
    )
    {
        if (!_keyspaces.TryGetValue(keyspace, out var writes))
            return rows;
        var own = writes.Values.Where(write => IsIn(covered, write.Key.Span) && passes(write.Key)).ToList();
        if (own.Count == 0)
            return rows;
        if (reverse)
            own.Reverse();
        var merged = new List<ScanItem>(rows.Count + own.Count);
        var next = 0;
        foreach (var row in rows)
        {
            var isReplaced = false;
            for (; next < own.Count; next++)
            {
                var order = own[next].Key.Span.SequenceCompareTo(row.Key.Span);
                if (reverse ? order < 0 : order > 0)
                    break;
                isReplaced |= order == 0;
                Take(own[next]);
            }

            if (!isReplaced)
                merged.Add(row);
        }

        for (; next < own.Count; next++)
            Take(own[next]);
        return merged;

        void Take(KeyWrite write)
        {
            if (write.Kind == WriteKind.Put)
                merged.Add(
                    new ScanItem(
                        write.Key,
                        Timestamp.Zero,
                        keysOnly ? "" : write.ContentType,
                        keysOnly ? default : write.Value
                    )
                    {
                        ExpiresAt = write.ExpiresAt,
                    }
                );
        }
    }

    private static bool IsIn(RoutingInterval interval, ReadOnlySpan<byte> key) =>
        key.SequenceCompareTo(interval.Start) >= 0 && (interval.End is null || key.SequenceCompareTo(interval.End) < 0);

    private static int SizeOf(KeyWrite? write) =>
        write is null ? 0 : write.Key.Length + write.Value.Length + write.ContentType.Length;
}
