using System.Text.Json;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// Marks an ended saga for deletion after the retention. It is written together with the saga's last row.
/// </summary>
/// <param name="Id">The saga's id.</param>
/// <param name="Definition">
/// The definition's name. Its steps tell which services have effect records of the saga.
/// </param>
/// <param name="Version">The definition's version.</param>
internal sealed record SagaOver(string Id, string Definition, int Version)
{
    /// <summary>Returns the stored bytes.</summary>
    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, SagaJson.Options);

    /// <summary>Reads the stored bytes.</summary>
    /// <exception cref="JsonException">This version cannot read the row.</exception>
    public static SagaOver Decode(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize<SagaOver>(bytes, SagaJson.Options)
        ?? throw new JsonException("the row of an ended saga is null");
}
