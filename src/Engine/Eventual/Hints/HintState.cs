using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>The state that a node's hint log describes. Not thread-safe.</summary>
internal sealed class HintState
{
    private readonly Dictionary<Guid, SortedDictionary<Lsn, StoredHint>> _byTarget = [];
    private readonly Dictionary<Lsn, Guid> _targets = [];
    private readonly Dictionary<Guid, long> _allocated = [];

    public Dictionary<RangeId, long> Closed { get; } = [];

    /// <summary>Bytes of keys and states.</summary>
    public long Bytes { get; private set; }

    /// <summary>About the memory that the hints take.</summary>
    public long AllocatedBytes => Bytes + (Count * StoredHint.OverheadBytes);

    public int Count => _targets.Count;

    public IEnumerable<StoredHint> All => _byTarget.Values.SelectMany(hints => hints.Values);

    public IEnumerable<ReplicaDescriptor> Targets => _byTarget.Values.Select(hints => hints.Values.First().Hint.Target);

    public long AllocatedBytesOf(Guid target) => _allocated.GetValueOrDefault(target);

    /// <summary>The hints from before a timestamp. Those of one target are in the order of their age.</summary>
    public IEnumerable<StoredHint> Before(Timestamp created) =>
        _byTarget.Values.SelectMany(hints => hints.Values.TakeWhile(hint => hint.Created < created));

    public IEnumerable<StoredHint> Of(Guid target) => _byTarget.TryGetValue(target, out var hints) ? hints.Values : [];

    public StoredHint? Find(Lsn lsn) => _targets.TryGetValue(lsn, out var target) ? _byTarget[target][lsn] : null;

    /// <summary>Applies a record. Applying it twice changes nothing.</summary>
    /// <exception cref="InvalidDataException">The record is malformed.</exception>
    public void Apply(byte type, Lsn lsn, ReadOnlyMemory<byte> payload)
    {
        var reader = new PayloadReader(payload, "record of a hint log");
        switch (type)
        {
            case HintRecordType.Keep:
                Add(StoredHint.Decode(lsn, payload));
                break;
            case HintRecordType.Release:
                for (var left = reader.Count(sizeof(ulong)); left > 0; left--)
                    Remove(new Lsn(reader.UInt64()));
                break;
            case HintRecordType.Lost or HintRecordType.Told:
                break;
            case HintRecordType.Closed:
                var partition = new RangeId(reader.Int64());
                Closed[partition] = Math.Max(Closed.GetValueOrDefault(partition), reader.Int64());
                break;
            default:
                throw new InvalidDataException($"record {lsn} of the hint log has unknown type {type}");
        }
    }

    public void Add(StoredHint hint)
    {
        var target = hint.Hint.Target.Id;
        if (!_targets.TryAdd(hint.Lsn, target))
            return;
        if (!_byTarget.TryGetValue(target, out var hints))
            _byTarget.Add(target, hints = []);
        hints.Add(hint.Lsn, hint);
        _allocated[target] = AllocatedBytesOf(target) + StoredHint.AllocatedBytesOf(hint.Hint);
        Bytes += hint.Bytes;
    }

    private void Remove(Lsn lsn)
    {
        if (!_targets.Remove(lsn, out var target))
            return;
        _byTarget[target].Remove(lsn, out var hint);
        Bytes -= hint!.Bytes;
        _allocated[target] -= StoredHint.AllocatedBytesOf(hint.Hint);
        if (_byTarget[target].Count > 0)
            return;
        _byTarget.Remove(target);
        _allocated.Remove(target);
    }
}

/// <summary>What one flush adds to a hint log.</summary>
internal sealed class HintBatch(HintState state, Lsn last, Func<Timestamp> now) : IRecordBatch
{
    private readonly List<(byte Type, Lsn Lsn, byte[] Payload)> _added = [];
    private readonly List<Interfaces.Eventual.Hint> _hints = [];

    // Each hint asks for the sums, and a flush behind a slow disk has thousands of hints. So they are kept.
    private readonly Dictionary<Guid, long> _allocatedByTarget = [];
    private long _allocated;

    public WalBatch Records { get; } = new();

    /// <summary>The durable state before it.</summary>
    public HintState State => state;

    /// <summary>The hints that the batch adds.</summary>
    public IReadOnlyList<Interfaces.Eventual.Hint> Added => _hints;

    /// <summary>The memory of all hints, including those of the batch.</summary>
    public long AllocatedBytes => state.AllocatedBytes + _allocated;

    public Dictionary<RangeId, long> Closing { get; } = [];

    public long AllocatedBytesOf(Guid target) =>
        state.AllocatedBytesOf(target) + _allocatedByTarget.GetValueOrDefault(target);

    public void Keep(Interfaces.Eventual.Hint hint)
    {
        Add(HintRecordType.Keep, StoredHint.Encode(now(), hint));
        _hints.Add(hint);
        var bytes = StoredHint.AllocatedBytesOf(hint);
        _allocated += bytes;
        _allocatedByTarget[hint.Target.Id] = _allocatedByTarget.GetValueOrDefault(hint.Target.Id) + bytes;
    }

    public Lsn Add(byte type, byte[] payload)
    {
        var lsn = Records.IsEmpty ? last.Next : Records.Last.Next;
        Records.Add(type, flags: 0, new Epoch(1), lsn, now(), payload);
        _added.Add((type, lsn, payload));
        return lsn;
    }

    /// <summary>Makes it visible. The caller holds the store's gate.</summary>
    public void Apply()
    {
        foreach (var (type, lsn, payload) in _added)
            state.Apply(type, lsn, payload);
    }

    public void Dispose() => Records.Dispose();
}
