using System.Text.Json;

namespace GrainDb.Engine.Participants;

/// <summary>
/// The keys of a step's effect records, <c>effect/{saga}/{step}/do</c> and <c>…/undo</c>, in the service's keyspace.
/// Names contain no slash, so the keys are unique.
/// </summary>
internal sealed record EffectKeys(KeyspaceRows Rows, string Saga, string Step)
{
    public string Do { get; } = $"effect/{Saga}/{Step}/do";

    public string Undo { get; } = $"effect/{Saga}/{Step}/undo";

    /// <summary>The output that an undo gets. The <c>do</c> record must exist.</summary>
    public JsonElement OutputOfDo(KnownRows rows) => Find(rows, Do)!.Output;

    /// <summary>Returns the record; null if it does not exist or was not read.</summary>
    /// <exception cref="JsonException">The record cannot be read.</exception>
    public EffectRecord? Find(KnownRows rows, string key)
    {
        if (rows.Find(key) is not { } row)
            return null;
        try
        {
            return EffectRecord.Decode(row.Value.Span);
        }
        catch (JsonException exception)
        {
            throw new JsonException($"{Rows.Name}/{key}: {exception.Message}", exception);
        }
    }
}
