using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// The newest resolved conflicts of one replica, oldest first. Beyond a number of records or bytes, the oldest are
/// removed. Each conflict has the LSN of its record, so that replaying the log adds none twice. Not thread-safe.
/// </summary>
internal sealed class ConflictLog
{
    public const int MaxRecords = 1024;

    public const int MaxBytes = 4 << 20;

    private readonly LinkedList<(Lsn Lsn, byte[] Encoded)> _kept = [];
    private long _bytes;

    /// <summary>
    /// The number of conflicts since the replica was created. After a restart it lacks those that were already removed.
    /// </summary>
    public long Total { get; private set; }

    /// <summary>How many were removed for lack of room since the replica was opened, also by its replay.</summary>
    public long Dropped { get; private set; }

    /// <summary>The bytes of the stored conflicts.</summary>
    public long Bytes => _bytes;

    /// <summary>The stored conflicts with the LSNs of their records.</summary>
    public IEnumerable<(Lsn Lsn, byte[] Encoded)> Kept => _kept;

    public void Add(Lsn lsn, byte[] encoded)
    {
        if (_kept.Last is { Value.Lsn: var last } && lsn <= last)
            return;
        Total++;
        _kept.AddLast((lsn, encoded));
        _bytes += encoded.Length;
        while (_kept.Count > MaxRecords || (_bytes > MaxBytes && _kept.Count > 1))
        {
            _bytes -= _kept.First!.Value.Encoded.Length;
            _kept.RemoveFirst();
            Dropped++;
        }
    }

    /// <summary>Whether the log has a conflict of this key that this write resolved.</summary>
    public bool Has(ReadOnlyMemory<byte> key, Dot winner) => _kept.Any(kept => Matches(kept.Encoded, key, winner));

    /// <summary>Removes the conflicts of a key that this write resolved, if they are older than a record.</summary>
    public void Dismiss(Lsn lsn, ReadOnlyMemory<byte> key, Dot winner)
    {
        for (var node = _kept.First; node is not null; )
        {
            var next = node.Next;
            if (node.Value.Lsn < lsn && Matches(node.Value.Encoded, key, winner))
            {
                _bytes -= node.Value.Encoded.Length;
                _kept.Remove(node);
            }

            node = next;
        }
    }

    /// <summary>Returns a page of conflicts, oldest first.</summary>
    /// <param name="after">The LSN after which the page begins.</param>
    /// <param name="limit">The most conflicts of the page.</param>
    public IReadOnlyList<(Lsn Lsn, ConflictRecord Record)> Page(Lsn after, int limit) =>
        [
            .. _kept
                .Where(kept => kept.Lsn > after)
                .Take(limit)
                .Select(kept => (kept.Lsn, ConflictRecordCodec.Decode(kept.Encoded))),
        ];

    private static bool Matches(byte[] encoded, ReadOnlyMemory<byte> key, Dot winner)
    {
        var record = ConflictRecordCodec.Decode(encoded);
        return record.Winner == winner && record.Key.Span.SequenceEqual(key.Span);
    }
}
