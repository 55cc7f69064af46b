using System.Buffers;
using System.Text.Json;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Http;

/// <summary>The small writes that a transaction's commit will bring. Thread-safe.</summary>
internal sealed class KeptWrites
{
    public const int MaxCount = 64;

    /// <summary>Of a key and its value.</summary>
    public const int MaxBytes = 4096;

    private readonly Lock _lock = new();
    private readonly OrderedDictionary<QualifiedKey, Write> _writes = [];

    /// <summary>Keeps the write of a key that has none here. False if it must be sent now.</summary>
    public bool TryKeep(Write write)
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
            var name = write.Key with { Key = new(key.ToArray()) };
            var copy = value is { } put ? put with { Bytes = put.Bytes.ToArray() } : value;
            return _writes.Count < MaxCount && _writes.TryAdd(name, new(name, copy, write.Ttl));
        }
    }

    /// <summary>Removes the write of a key, or without a key those of a keyspace.</summary>
    public Write[] Take(string keyspace, Key? key)
    {
        lock (_lock)
        {
            if (key is { } one)
                return _writes.Remove(new(keyspace, one), out var write) ? [write] : [];
            Write[] all = [.. _writes.Values.Where(each => each.Key.Keyspace == keyspace)];
            Array.ForEach(all, each => _writes.Remove(each.Key));
            return all;
        }
    }

    /// <summary>Returns the body of the commit; null for none. No call may be running.</summary>
    public ReadOnlyMemory<byte>? ToBody()
    {
        if (_writes.Count == 0)
            return null;
        var body = new ArrayBufferWriter<byte>(1024);
        using var json = new Utf8JsonWriter(body);
        json.WriteStartObject();
        json.WriteStartArray("writes"u8);
        foreach (var write in _writes.Values)
        {
            json.WriteStartObject();
            json.WriteStartObject(write.Operation);
            json.WriteOperand(write.Key.Keyspace, write.Key.Key);
            if (write.Value is { } value)
            {
                json.WriteBase64String("value64"u8, value.Bytes.Span);
                json.WriteString("contentType"u8, value.MediaType);
                json.WriteTimeToLive(write.Ttl);
            }

            json.WriteEndObject();
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
        json.Flush();
        return body.WrittenMemory;
    }

    private static bool IsPlain(ReadOnlySpan<char> mediaType) =>
        mediaType is [not ' ', .., not ' '] && !mediaType.ContainsAnyExceptInRange(' ', '~');

    /// <summary>A put, or without a value a delete.</summary>
    internal sealed record Write(QualifiedKey Key, Blob? Value, TimeSpan? Ttl)
    {
        public string Operation => Value is null ? "delete" : "put";
    }
}
