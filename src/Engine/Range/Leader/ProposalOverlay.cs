using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// The newest proposed version of each key, in the order of the log, until it is applied. Conditions are evaluated
/// against it, so several compare-and-set writes of a key can be in one batch. Readers see only entries that are
/// <see cref="Entry.IsDecided"/>.
/// </summary>
internal sealed class ProposalOverlay
{
    private readonly Dictionary<ReadOnlyMemory<byte>, Entry> _entries = new(KeyComparer.Instance);

    internal readonly record struct Entry(Timestamp Timestamp, KeyWrite Write, Timestamp ExpiresAt)
    {
        /// <summary>Whether it is an intent whose commit is durable at its anchor, and so is final.</summary>
        public bool IsDecided { get; init; }

        public bool IsTombstone => Write.Kind == WriteKind.Delete;
    }

    public int Count => _entries.Count;

    public bool TryGet(ReadOnlyMemory<byte> key, out Entry entry) => _entries.TryGetValue(key, out entry);

    public void Propose(KeyWrite write, Timestamp commit) =>
        _entries[write.Key] = new(commit, write, RangeWriteCodec.ExpiresAt(write, commit));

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

    /// <summary>Returns the proposals in an interval of keys, in any order.</summary>
    public IEnumerable<Entry> In(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end) =>
        _entries.Values.Where(entry =>
            entry.Write.Key.Span.SequenceCompareTo(start.Span) >= 0
            && (end is not { } bound || entry.Write.Key.Span.SequenceCompareTo(bound.Span) < 0)
        );

    /// <summary>Removes an applied proposal, unless the key already has a later one.</summary>
    public void Applied(ReadOnlyMemory<byte> key, Timestamp commit)
    {
        if (_entries.TryGetValue(key, out var entry) && entry.Timestamp == commit)
            _entries.Remove(key);
    }

    public void Clear() => _entries.Clear();
}
