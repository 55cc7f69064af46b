using GrainDb.Client.Core.Backend;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Remote;

/// <summary>The small writes that a transaction's commit will bring. Thread-safe.</summary>
internal sealed class BufferedWrites
{
    public const int MaxCount = 64;

    /// <summary>Of a key and its value.</summary>
    public const int MaxBytes = 4096;

    private readonly Lock _lock = new();
    private readonly OrderedDictionary<QualifiedKey, KeyChange> _writes = [];

    /// <summary>Buffers the write of a key that has none here. False if it must be sent now.</summary>
    public bool TryAdd(KeyChange write)
    {
        var (key, value) = (write.Key.Key.Bytes, write.Value);

        // The node reads for Ttl.Keep. An odd key, time to live or media type gets its answer at once.
        if (
            key.IsEmpty
            || key.Length + (value?.Bytes.Length ?? 0) > MaxBytes
            || write.Ttl is { TotalSeconds: < 1 } or { TotalDays: > 3650 }
            || (value is { } blob && !IsPlain(blob.MediaType))
        )
            return false;
        lock (_lock)
        {
            // The caller may use its buffers again once the call has returned.
            var name = write.Key.Copy();
            var copy = value is { } put ? put with { Bytes = put.Bytes.ToArray() } : value;
            return _writes.Count < MaxCount
                && _writes.TryAdd(name, new(name, copy, write.Ttl) { UniqueRules = write.UniqueRules });
        }
    }

    /// <summary>Removes the write of a key, or without a key those of a keyspace.</summary>
    public KeyChange[] Take(string keyspace, Key? key)
    {
        lock (_lock)
        {
            if (key is { } one)
                return _writes.Remove(new(keyspace, one), out var write) ? [write] : [];
            KeyChange[] all = [.. _writes.Values.Where(each => each.Key.Keyspace == keyspace)];
            Array.ForEach(all, each => _writes.Remove(each.Key));
            return all;
        }
    }

    /// <summary>Returns the body of the commit; null for none. No call may be running.</summary>
    public ReadOnlyMemory<byte>? ToBody(IReadOnlyList<PendingSagaChange> sagas, long? unchangedSince)
    {
        if (_writes.Count == 0 && sagas.Count == 0 && unchangedSince is null)
            return null;
        return TransactionBodies.OfCommit(_writes.Values, sagas, unchangedSince);
    }

    private static bool IsPlain(ReadOnlySpan<char> mediaType) =>
        mediaType is [not ' ', .., not ' '] && !mediaType.ContainsAnyExceptInRange(' ', '~');
}
