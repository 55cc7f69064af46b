using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Engine.Sagas;

namespace GrainDb.Engine.Participants;

/// <summary>The kinds of effect records. Their names are stored: never change or reuse one.</summary>
internal enum EffectKind
{
    /// <summary><c>do</c>: the business writes committed together with this record.</summary>
    Done = 1,

    /// <summary><c>do</c>: the service refused for a business reason.</summary>
    Rejected = 2,

    /// <summary><c>do</c>: the call came after the undo and must never have an effect.</summary>
    Refused = 3,

    /// <summary><c>undo</c>: the inverse committed together with this record.</summary>
    Undone = 4,

    /// <summary><c>undo</c>: there was nothing to undo, and never will be.</summary>
    Nothing = 5,

    /// <summary>Either: a person settled the step, without an effect.</summary>
    Settled = 6,

    /// <summary>
    /// <c>undo</c> of an external service: the undo has begun, and no later <c>do</c> leaves this cluster.
    /// </summary>
    Begun = 7,
}

/// <summary>
/// The outcome of a step's <c>do</c> or <c>undo</c>. It commits together with the business rows. Only
/// <see cref="EffectKind.Begun"/> can be replaced.
/// </summary>
/// <param name="Kind">The outcome.</param>
/// <param name="Input">Digest of the step's input. It detects a call with a different input.</param>
/// <param name="Output">The output that every repeated call gets, or the details of a rejection.</param>
/// <param name="Reason">The business reason of a refusal; otherwise null.</param>
internal sealed record EffectRecord(EffectKind Kind, string Input, JsonElement Output, string? Reason)
{
    private static readonly JsonSerializerOptions Json = new(SagaJson.Options)
    {
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Skip,
    };

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, Json);

    /// <exception cref="JsonException">The bytes are not an effect record.</exception>
    public static EffectRecord Decode(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize<EffectRecord>(bytes, Json) is { } record && Enum.IsDefined(record.Kind)
            ? record
            : throw new JsonException("the effect record has an unknown kind; a newer version may have written it");

    /// <summary>
    /// Digest of the JSON without insignificant whitespace. The order of members counts: the input always comes from
    /// the same row of the saga's log.
    /// </summary>
    public static string DigestOf(JsonElement input) =>
        input.ValueKind == JsonValueKind.Undefined
            ? ""
            : Convert.ToHexStringLower(SHA256.HashData(JsonSerializer.SerializeToUtf8Bytes(input)).AsSpan(0, 16));
}
