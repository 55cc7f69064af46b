using System.Buffers;
using System.Text.Json;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Transactions;

namespace GrainDb.Client.Wire;

/// <summary>The bodies of transactions.</summary>
internal static class TransactionBodies
{
    /// <summary>Estimates of the JSON beside the keys and values of writes.</summary>
    private const int UsualBodyBytes = 256,
        BytesAroundWrite = 112;

    /// <summary>
    /// The body of <c>POST /v1/transact</c>. The database stores its hash with an idempotency key, so it must stay the
    /// same to the byte, or a repetition by a later release would count as another request.
    /// </summary>
    public static ReadOnlyMemory<byte> Of(TransactionPlan plan) => Write(plan.Writes, json =>
        {
            WriteIsolation(json, plan.Isolation);
            WriteAll(json, "checks"u8, plan.Checks, WriteCheck);
            WriteAll(json, "reads"u8, plan.Reads, WriteKey);
            WriteAll(json, "writes"u8, plan.Writes, WriteChange);
        });

    public static ReadOnlyMemory<byte> OfBegin(
        TransactionOptions options,
        ClaimRequest<QualifiedKey>? claim,
        QualifiedKey? read
    ) => Write(writes: [], json =>
        {
            // The default has to be named, because nodes of 0.7.0 take snapshot isolation for it.
            WriteIsolation(json, options.Isolation == Isolation.Default ? Isolation.Serializable : options.Isolation);
            json.WriteBoolean("readOnly"u8, options.IsReadOnly);
            if (read is { } key)
            {
                json.WriteStartObject("read"u8);
                WriteKey(json, key);
                json.WriteEndObject();
            }

            if (claim is null)
            {
                json.WriteBoolean("useClaims"u8, value: false);
                return;
            }

            WriteAll(json, "claim"u8, claim.Keys, WriteClaim);
            if (claim.LastDuration > TimeSpan.Zero)
                json.WriteString("lastDuration"u8, Durations.Format(claim.LastDuration));
        });

    public static ReadOnlyMemory<byte> OfCommit(
        IReadOnlyList<KeyChange> writes,
        IReadOnlyList<PendingSagaChange> sagas,
        long? unchangedSince
    ) => Write(writes, json =>
        {
            WriteAll(json, "writes"u8, writes, WriteChange);
            if (sagas.Count > 0)
                WriteAll(json, "sagas"u8, sagas, WriteSagaChange);
            if (unchangedSince is { } since)
                json.WriteString("unchangedSince"u8, Versions.ToText(since));
        });

    private static ReadOnlyMemory<byte> Write(IReadOnlyList<KeyChange> writes, Action<Utf8JsonWriter> writeMembers)
    {
        // A buffer that grows leaves a trail of large arrays, and those cost a bulk write many full collections.
        var body = new ArrayBufferWriter<byte>((int)Math.Min(UsualBodyBytes + writes.Sum(BytesOf), int.MaxValue / 2));
        using var json = new Utf8JsonWriter(body);
        json.WriteStartObject();
        writeMembers(json);
        json.WriteEndObject();
        json.Flush();
        return body.WrittenMemory;

        static long BytesOf(KeyChange write) =>
            ((write.Key.Key.Bytes.Length + (write.Value?.Bytes.Length ?? 0L)) * 4 / 3)
            + write.Key.Keyspace.Length
            + BytesAroundWrite;
    }

    private static void WriteAll<T>(
        Utf8JsonWriter json,
        ReadOnlySpan<byte> name,
        IReadOnlyList<T> elements,
        Action<Utf8JsonWriter, T> writeMembers
    )
    {
        json.WriteStartArray(name);
        foreach (var element in elements)
        {
            json.WriteStartObject();
            writeMembers(json, element);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void WriteIsolation(Utf8JsonWriter json, Isolation isolation)
    {
        if (isolation != Isolation.Default)
            json.WriteString("isolation"u8, isolation == Isolation.Serializable ? "serializable"u8 : "snapshot"u8);
    }

    private static void WriteKey(Utf8JsonWriter json, QualifiedKey key)
    {
        json.WriteString("keyspace"u8, key.Keyspace);
        json.WriteString("key64"u8, key.Key.ToBase64());
    }

    private static void WriteClaim(Utf8JsonWriter json, (QualifiedKey Key, bool IsShared) claim)
    {
        WriteKey(json, claim.Key);
        if (claim.IsShared)
            json.WriteBoolean("shared"u8, value: true);
    }

    private static void WriteCheck(Utf8JsonWriter json, (QualifiedKey Key, KeyCondition Condition) check)
    {
        WriteKey(json, check.Key);
        if (check.Condition.Exists is { } exists)
            json.WriteBoolean("exists"u8, exists);
        else if (check.Condition.AtLeast is { } least)
            json.WriteNumber("atLeast"u8, least);
        else if (check.Condition.AtMost is { } most)
            json.WriteNumber("atMost"u8, most);
        else
            json.WriteString("version"u8, check.Condition.Version);
    }

    private static void WriteSagaChange(Utf8JsonWriter json, PendingSagaChange change)
    {
        switch (change)
        {
            case PendingSagaChange.Start start:
                json.WriteStartObject("start"u8);
                json.WriteString("definition"u8, start.Definition);
                if (start.Version is { } version)
                    json.WriteNumber("version"u8, version);
                WriteDocument(json, "input"u8, start.Input);
                break;
            case PendingSagaChange.Signal signal:
                json.WriteStartObject("signal"u8);
                json.WriteString("name"u8, signal.Name);
                WriteDocument(json, "value"u8, signal.Value);
                break;
            case PendingSagaChange.Cancel cancel:
                json.WriteStartObject("cancel"u8);
                json.WriteString("reason"u8, cancel.Reason);
                break;
            case PendingSagaChange.Step step:
                json.WriteStartObject("step"u8);
                WriteDocument(json, "output"u8, step.Output);
                break;
        }

        json.WriteString(change is PendingSagaChange.Step ? "call"u8 : "id"u8, change.Id);
        json.WriteEndObject();
    }

    private static void WriteDocument(Utf8JsonWriter json, ReadOnlySpan<byte> name, byte[] document)
    {
        if (document is [])
            return;
        json.WritePropertyName(name);
        json.WriteRawValue(document, skipInputValidation: true);
    }

    private static void WriteChange(Utf8JsonWriter json, KeyChange change)
    {
        json.WriteStartObject(change.Operation);
        WriteKey(json, change.Key);
        if (change.Value is { } value)
        {
            json.WriteBase64String("value64"u8, value.Bytes.Span);
            json.WriteString("contentType"u8, value.MediaType);
        }

        if (change.Increment is { } amount)
            json.WriteNumber("by"u8, amount);
        if (change.Lease is { } lease)
            json.WriteString("lease"u8, lease);
        if (change.UniqueRules is { } rules)
            json.WriteString("unique"u8, rules);
        if (change.Ttl is { } ttl)
            json.WriteString("ttl"u8, Ttl.Format(ttl));
        json.WriteEndObject();
    }
}
