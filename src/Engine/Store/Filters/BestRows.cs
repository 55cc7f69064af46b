using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Filters;

/// <summary>
/// The first positions of an order. A position is the sort key of each field, and then the user's key. The last field
/// gives the direction, and the keys of fields with the other direction are inverted.
/// </summary>
internal sealed class BestRows : Digest
{
    private readonly Ordering[] _order;
    private readonly OrderWindow _window;
    private readonly bool _followsRefs;
    private readonly int _direction;

    /// <summary>The worst is on top.</summary>
    private readonly PriorityQueue<DigestRow, byte[]> _heap;
    private readonly byte[] _position;
    private int _length,
        _keyLength;

    public BestRows(Ordering[] order, OrderWindow window)
    {
        (_order, _window, _direction) = (order, window, order[^1].IsDescending ? -1 : 1);
        _followsRefs = Array.Exists(order, each => each.Field.FollowsRefs);
        _heap = new(Comparer<byte[]>.Create((one, other) => Compare(other, one)));

        // The entries of an index are the longest keys.
        _position = new byte[(order.Length * SortKey.MaxEntryBytes) + (2 * KeyLimits.MaxKeyBytes)];
    }

    public override int Walks => _order.Length;

    public override bool Consider(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var document = new Document(value, _followsRefs);
        var length = 0;
        foreach (var each in _order)
        {
            var start = length;
            length += each.WriteKey(document, _position.AsSpan(length));
            for (var at = start; each.IsDescending != _direction < 0 && at < length; at++)
                _position[at] = (byte)~_position[at];
        }

        key.CopyTo(_position.AsSpan(length));
        (_length, _keyLength) = (length + key.Length, key.Length);
        var position = _position.AsSpan(0, _length);
        return (_heap.Count < _window.Count || Compare(position, _heap.Peek().SortKey) < 0)
            && (_window.From is null || Compare(position, _window.From) >= 0);
    }

    public override bool TryKeep()
    {
        Add(new(_position[.._length]) { KeyLength = _keyLength });
        return true;
    }

    public override bool TryMerge(IReadOnlyList<DigestRow> rows)
    {
        foreach (var row in rows)
            Add(row);
        return true;
    }

    public override DigestRow[] ToRows() =>
        [.. _heap.UnorderedItems.Select(each => each.Element).OrderByDescending(row => row.SortKey, _heap.Comparer)];

    private int Compare(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other) => _direction * one.SequenceCompareTo(other);

    private void Add(DigestRow row)
    {
        if (_heap.Count < _window.Count)
            _heap.Enqueue(row, row.SortKey);
        else
            _heap.EnqueueDequeue(row, row.SortKey);
    }
}
