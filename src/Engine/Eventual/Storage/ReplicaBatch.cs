using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// What one flush adds to an eventual replica. Operations are evaluated one after the other, on the durable state and
/// what the batch has added to it. Nothing of the batch is visible before all of it is durable, so a failed flush
/// leaves nothing to take back. With runs each state that it reads is a new allocation, so it keeps only summaries.
/// </summary>
internal sealed class ReplicaBatch(EventualStore store, ReplicaStanding standing, Lsn last, Func<Timestamp> now)
    : IRecordBatch
{
    /// <summary>A batch takes no more work when it has read so much. The next one should not wait long.</summary>
    private const int MaxReadBytes = 4 << 20;

    private readonly Dictionary<ReadOnlyMemory<byte>, StoredKey?> _changed = new(KeyComparer.Instance);
    private readonly List<(Lsn Lsn, byte[] Encoded)> _conflicts = [];
    private readonly List<(RequestResult Result, Timestamp Logged)> _requests = [];
    private readonly List<(Lsn Lsn, ReadOnlyMemory<byte> Key, Dot Winner)> _dismissed = [];
    private readonly Dictionary<ReadOnlyMemory<byte>, KeySummary?> _before = new(KeyComparer.Instance);
    private Dictionary<string, RequestResult>? _requestsByKey;
    private Timestamp _lastLogged;
    private long _readBytes;

    /// <summary>The records.</summary>
    public WalBatch Records { get; } = new();

    public bool IsFull => _readBytes >= MaxReadBytes || Records.Bytes.Length >= IRecordBatch.FullBytes;

    /// <summary>
    /// Whether the standing changes. A replica that has entered an epoch must never lose the tombstones before that,
    /// because the others forget them.
    /// </summary>
    public bool NeedsOwnFile { get; private set; }

    /// <summary>The standing after the batch.</summary>
    public ReplicaStanding Standing { get; private set; } = standing;

    /// <summary>The durable state before it.</summary>
    public EventualStore Store => store;

    /// <summary>The position of the next record.</summary>
    public Lsn Next => Records.IsEmpty ? last.Next : Records.Last.Next;

    /// <summary>The state of a key.</summary>
    public DottedSet Current(ReadOnlyMemory<byte> key)
    {
        var state = _changed.TryGetValue(key, out var changed) ? changed?.Encoded : Read(key)?.Encoded;
        return state is null ? DottedSet.Empty : DottedSetCodec.Decode(state);
    }

    /// <summary>Whether the batch changes a key.</summary>
    public bool Changes(ReadOnlyMemory<byte> key) => _changed.ContainsKey(key);

    /// <summary>The state that the batch has set for a key, encoded.</summary>
    public byte[] EncodedOf(ReadOnlyMemory<byte> key) => _changed[key]!.Encoded;

    /// <summary>Replaces the state of a key; its record is at <see cref="Next"/>.</summary>
    /// <param name="key">The key.</param>
    /// <param name="set">Its new state.</param>
    /// <param name="encoded">The bytes of that state, if the caller has them.</param>
    /// <returns>False: it does not fit a record. Nothing was changed.</returns>
    public bool TrySet(ReadOnlyMemory<byte> key, DottedSet set, ReadOnlyMemory<byte> encoded = default)
    {
        var state = encoded.IsEmpty ? DottedSetCodec.Encode(set) : encoded.ToArray();
        if (state.Length + key.Length + Mvcc.Varint.MaxBytes > WalRecordCodec.MaxPayloadBytes)
            return false;
        if (!_before.ContainsKey(key))
            Read(key);
        var payload = PayloadWriter.OfThread(state.Length);
        payload.Sized(key.Span);
        payload.Bytes(state);
        var lsn = Add(EventualRecordType.State, payload.Written);
        _changed[key.ToArray()] = EventualStore.ToStored(key, set, state, lsn);
        return true;
    }

    public void Note(ConflictRecord conflict)
    {
        var encoded = ConflictRecordCodec.Encode(conflict);
        if (encoded.Length <= WalRecordCodec.MaxPayloadBytes)
            _conflicts.Add((Add(EventualRecordType.Conflict, encoded), encoded));
    }

    /// <summary>The result of a request that the batch adds.</summary>
    public RequestResult? FindRequest(string key) => _requestsByKey?.GetValueOrDefault(key);

    public void Remember(RequestResult request)
    {
        Add(EventualRecordType.Request, RequestResultCodec.Encode(request));
        _requests.Add((request, _lastLogged));
        (_requestsByKey ??= new(StringComparer.Ordinal))[request.Stamp.Key] = request;
    }

    /// <summary>Removes the conflicts that a write ended from the list.</summary>
    public void Dismiss(ReadOnlyMemory<byte> key, Dot winner)
    {
        var payload = new PayloadWriter();
        payload.Sized(key.Span);
        payload.Dot(winner);
        _dismissed.Add((Add(EventualRecordType.Dismiss, payload.Written), key, winner));
    }

    public void Change(ReplicaStanding to)
    {
        if (to == Standing)
            return;
        Add(EventualRecordType.Standing, to.Encode());
        (Standing, NeedsOwnFile) = (to, true);
    }

    /// <summary>Notes the durable state of a key now, because applying must not wait for the disk.</summary>
    public void NoteRead(ReadOnlyMemory<byte> key, StoredKey? stored)
    {
        _before[key] = stored?.Summary;
        _readBytes += store.Stack is null ? 0 : stored?.Encoded.Length ?? 0;
    }

    /// <summary>Removes keys that were <see cref="NoteRead">read</see>.</summary>
    /// <param name="hasRoom">
    /// Whether the log has room for a batch of so many bytes. If not, the keys go without a record. A crash before the
    /// next checkpoint then brings them back, as at a replica that the round has not reached.
    /// </param>
    public void Forget(IReadOnlyList<ReadOnlyMemory<byte>> keys, Func<int, bool> hasRoom)
    {
        const int MaxFrameBytes = 64;
        if (keys.Count == 0)
            return;
        var payload = new PayloadWriter();
        payload.Varint((ulong)keys.Count);
        foreach (var key in keys)
            payload.Sized(key.Span);
        if (hasRoom(Records.Bytes.Length + payload.Length + MaxFrameBytes))
            Add(EventualRecordType.Forget, payload.Written);
        foreach (var key in keys)
            _changed[key] = null;
    }

    /// <summary>
    /// Turns the expired values of a dead key that was <see cref="NoteRead">read</see> into tombstones, if that halves
    /// its size. Dots and context stay, and with them the hash. No read, merge or comparison has another result then,
    /// so this needs neither a record nor the other replicas.
    /// </summary>
    /// <returns>The bytes that the state has lost.</returns>
    public int Shed(ReadOnlyMemory<byte> key, StoredKey dead)
    {
        var set = DottedSetCodec.Decode(dead.Encoded);
        if (set.StoredBytes * 2 < key.Length + dead.Encoded.Length)
            return 0;
        var shed = DottedSet.Of(
            set.Context,
            [.. set.Siblings.Select(each => new Sibling(each.Dot, each.Timestamp, true, Timestamp.Zero, default))]
        );
        var state = DottedSetCodec.Encode(shed);
        _changed[key] = EventualStore.ToStored(key, shed, state, dead.Lsn);
        return dead.Encoded.Length - state.Length;
    }

    /// <summary>Makes it visible. The caller holds the replica's gate.</summary>
    public void Apply(ConflictLog conflicts, RequestMemory requests)
    {
        foreach (var (request, logged) in _requests)
            requests.Add(request, logged);
        foreach (var (key, stored) in _changed)
            store.Set(key, _before[key], stored);

        foreach (var (lsn, encoded) in _conflicts)
            conflicts.Add(lsn, encoded);
        foreach (var (lsn, key, winner) in _dismissed)
            conflicts.Dismiss(lsn, key, winner);
    }

    public void Dispose() => Records.Dispose();

    private StoredKey? Read(ReadOnlyMemory<byte> key)
    {
        var stored = store.Find(key);
        NoteRead(key, stored);
        return stored;
    }

    private Lsn Add(byte type, ReadOnlySpan<byte> payload)
    {
        var lsn = Next;
        _lastLogged = now();
        Records.Add(type, flags: 0, new Epoch(1), lsn, _lastLogged, payload);
        return lsn;
    }
}
