using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// The newest proposed version of each key, in the order of the log, until it is applied. Conditions are evaluated
/// against it, so several compare-and-set writes of a key can be in one batch. Readers see only entries that are
/// <see cref="Entry.IsDecided"/>.
/// <para>
/// Packed writes get no entries. They are sorted, so each lookup searches them. The versions of a key are proposed in
/// the order of their timestamps, so the highest timestamp wins, wherever it is found.
/// </para>
/// </summary>
internal sealed class ProposalOverlay
{
    private readonly Dictionary<ReadOnlyMemory<byte>, Entry> _entries = new(KeyComparer.Instance);

    // In the order of the log.
    private readonly List<(PackedWrites Rows, Timestamp Commit)> _packed = [];

    internal readonly record struct Entry(Timestamp Timestamp, KeyWrite Write, Timestamp ExpiresAt)
    {
        /// <summary>Whether it is an intent whose commit is durable at its anchor, and so is final.</summary>
        public bool IsDecided { get; init; }

        public bool IsTombstone => Write.Kind == WriteKind.Delete;
    }

    /// <summary>Zero if nothing is proposed. Packed writes count as one.</summary>
    public int Count => _entries.Count + _packed.Count;

    public bool TryGet(ReadOnlyMemory<byte> key, out Entry entry)
    {
        var hasEntry = _entries.TryGetValue(key, out entry);
        for (var i = _packed.Count - 1; i >= 0 && _packed[i].Commit > entry.Timestamp; i--)
        {
            var (rows, commit) = _packed[i];
            var index = rows.IndexOf(key.Span);
            if (index >= 0)
            {
                entry = EntryOf(rows.WriteAt(index), commit);
                return true;
            }
        }

        return hasEntry;
    }

    public void Propose(CommitWrites writes, Timestamp commit)
    {
        if (writes.Packed is { } rows && !TransactionFaults.PackedWithoutOverlay)
            _packed.Add((rows, commit));
        foreach (var write in writes.Ordinary)
            _entries[write.Key] = EntryOf(write, commit);
    }

    /// <summary>Adds the version that an intent will become.</summary>
    public void Decide(PreparedWrite intent, Timestamp commit)
    {
        var (contentType, value) = intent.IsTombstone ? ("", default) : StoredValue.Read(intent.Stored);
        var kind = intent.IsTombstone ? WriteKind.Delete : WriteKind.Put;
        var write = new KeyWrite(intent.Key, kind, value, contentType, WriteCondition.None, TimeToLive: null)
        {
            LeaseDigest = StoredValue.ReadLease(intent.Stored.Span),
        };
        _entries[intent.Key] = new(commit, write, intent.ExpiresAt(commit)) { IsDecided = true };
    }

    /// <summary>Returns the newest proposal of each key in an interval, in any order.</summary>
    public IEnumerable<Entry> In(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end)
    {
        foreach (var (key, entry) in _entries)
        {
            if (key.Span.SequenceCompareTo(start.Span) >= 0 && IsBelowEnd(key) && IsNewest(key, entry.Timestamp))
                yield return entry;
        }

        foreach (var (rows, commit) in _packed)
        {
            var first = rows.IndexOf(start.Span);
            for (var i = first < 0 ? ~first : first; i < rows.Count && IsBelowEnd(rows.KeyAt(i)); i++)
            {
                if (TryGet(rows.KeyAt(i), out var newest) && newest.Timestamp == commit)
                    yield return newest;
            }
        }

        bool IsBelowEnd(ReadOnlyMemory<byte> key) => end is not { } bound || key.Span.SequenceCompareTo(bound.Span) < 0;

        bool IsNewest(ReadOnlyMemory<byte> key, Timestamp at) => TryGet(key, out var found) && found.Timestamp == at;
    }

    /// <summary>Removes the writes of an applied proposal.</summary>
    public void Applied(CommitWrites writes, Timestamp commit)
    {
        if (_packed is [var oldest, ..] && oldest.Commit == commit)
            _packed.RemoveAt(0);
        foreach (var write in writes.Ordinary)
            Forget(write.Key, commit);
    }

    /// <summary>Removes the entry of an applied version, unless the key already has a later one.</summary>
    public void Forget(ReadOnlyMemory<byte> key, Timestamp commit)
    {
        if (_entries.TryGetValue(key, out var entry) && entry.Timestamp == commit)
            _entries.Remove(key);
    }

    public void Clear()
    {
        _entries.Clear();
        _packed.Clear();
    }

    private static Entry EntryOf(KeyWrite write, Timestamp commit) =>
        new(commit, write, RangeWriteCodec.ExpiresAt(write, commit));
}
