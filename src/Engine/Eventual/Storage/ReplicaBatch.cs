using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// What one flush adds to an eventual replica. Operations are evaluated one after the other, on the durable state and
/// what the batch has added to it. Nothing of the batch is visible before all of it is durable, so a failed flush
/// leaves nothing to take back.
/// </summary>
internal sealed class ReplicaBatch(EventualStore store, ReplicaStanding standing, Lsn last, Func<Timestamp> now)
    : IRecordBatch
{
    private readonly Dictionary<ReadOnlyMemory<byte>, (byte[]? State, Lsn Lsn)> _changed = new(KeyComparer.Instance);
    private readonly List<(Lsn Lsn, byte[] Encoded)> _conflicts = [];
    private readonly List<(RequestResult Result, Timestamp Logged)> _requests = [];
    private readonly Dictionary<string, RequestResult> _requestsByKey = new(StringComparer.Ordinal);
    private readonly List<(Lsn Lsn, ReadOnlyMemory<byte> Key, Dot Winner)> _dismissed = [];
    private readonly Dictionary<ReadOnlyMemory<byte>, StoredKey?> _before = new(KeyComparer.Instance);
    private Timestamp _lastLogged;

    /// <summary>The records.</summary>
    public WalBatch Records { get; } = new();

    /// <summary>The standing after the batch.</summary>
    public ReplicaStanding Standing { get; private set; } = standing;

    /// <summary>The durable state before it.</summary>
    public EventualStore Store => store;

    /// <summary>The position of the next record.</summary>
    public Lsn Next => Records.IsEmpty ? last.Next : Records.Last.Next;

    /// <summary>The state of a key.</summary>
    public DottedSet Current(ReadOnlyMemory<byte> key)
    {
        var state = _changed.TryGetValue(key, out var changed) ? changed.State : Before(key)?.Encoded;
        return state is null ? DottedSet.Empty : DottedSetCodec.Decode(state);
    }

    /// <summary>Whether the batch changes a key.</summary>
    public bool Changes(ReadOnlyMemory<byte> key) => _changed.ContainsKey(key);

    /// <summary>Replaces the state of a key; its record is at <see cref="Next"/>.</summary>
    /// <returns>False: it does not fit a record. Nothing was changed.</returns>
    public bool TrySet(ReadOnlyMemory<byte> key, DottedSet set)
    {
        var state = DottedSetCodec.Encode(set);
        if (state.Length + key.Length + Mvcc.Varint.MaxBytes > WalRecordCodec.MaxPayloadBytes)
            return false;
        Before(key);
        var payload = new PayloadWriter();
        payload.Sized(key.Span);
        payload.Bytes(state);
        _changed[key.ToArray()] = (state, Add(EventualRecordType.State, payload.Written));
        return true;
    }

    public void Note(ConflictRecord conflict)
    {
        var encoded = ConflictRecordCodec.Encode(conflict);
        if (encoded.Length <= WalRecordCodec.MaxPayloadBytes)
            _conflicts.Add((Add(EventualRecordType.Conflict, encoded), encoded));
    }

    /// <summary>The result of a request that the batch adds.</summary>
    public RequestResult? FindRequest(string key) => _requestsByKey.GetValueOrDefault(key);

    public void Remember(RequestResult request)
    {
        Add(EventualRecordType.Request, RequestResultCodec.Encode(request));
        _requests.Add((request, _lastLogged));
        _requestsByKey[request.Stamp.Key] = request;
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
        Standing = to;
    }

    public void Forget(IReadOnlyList<ReadOnlyMemory<byte>> keys)
    {
        if (keys.Count == 0)
            return;
        var payload = new PayloadWriter();
        payload.Varint((ulong)keys.Count);
        foreach (var key in keys)
        {
            Before(key);
            payload.Sized(key.Span);
        }

        var lsn = Add(EventualRecordType.Forget, payload.Written);
        foreach (var key in keys)
            _changed[key] = (null, lsn);
    }

    /// <summary>Makes it visible. The caller holds the replica's gate.</summary>
    public void Apply(ConflictLog conflicts, RequestMemory requests)
    {
        foreach (var (request, logged) in _requests)
            requests.Add(request, logged);
        foreach (var (key, (state, lsn)) in _changed)
            store.Set(key, _before[key], state, lsn);

        foreach (var (lsn, encoded) in _conflicts)
            conflicts.Add(lsn, encoded);
        foreach (var (lsn, key, winner) in _dismissed)
            conflicts.Dismiss(lsn, key, winner);
    }

    public void Dispose() => Records.Dispose();

    /// <summary>Reads the durable state of a key now, because applying must not wait for the disk.</summary>
    private StoredKey? Before(ReadOnlyMemory<byte> key) =>
        _before.TryGetValue(key, out var stored) ? stored : _before[key] = store.Find(key);

    private Lsn Add(byte type, ReadOnlySpan<byte> payload)
    {
        var lsn = Next;
        _lastLogged = now();
        Records.Add(type, flags: 0, new Epoch(1), lsn, _lastLogged, payload);
        return lsn;
    }
}
