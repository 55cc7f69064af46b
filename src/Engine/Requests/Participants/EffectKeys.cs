using System.Text.Json;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Participants;

/// <summary>
/// The keys of a step's effect records, <c>effect/{saga}/{step}/do</c> and <c>…/undo</c>, in the service's keyspace.
/// Names contain no slash, so the keys are unique.
/// </summary>
internal sealed record EffectKeys(KeyspaceRows Rows, string Saga, string Step)
{
    public string Do { get; } = $"effect/{Saga}/{Step}/do";

    public string Undo { get; } = $"effect/{Saga}/{Step}/undo";

    /// <summary>Reads both records in a transaction.</summary>
    /// <exception cref="GrainDbException">A read failed.</exception>
    public async Task<KnownRows> ReadAsync(SnapshotRead read)
    {
        // Both at once, because the transaction may hold a busy key, for which others wait.
        var records = await Task.WhenAll(ReadOneAsync(Do), ReadOneAsync(Undo));
        return KnownRows.Of(new Dictionary<string, ScanItem?>(records, StringComparer.Ordinal));

        async Task<KeyValuePair<string, ScanItem?>> ReadOneAsync(string key)
        {
            var bytes = Rows.Read(key).Start;
            var row = await read(Rows.Name, bytes);
            if (row.Failure is { } failure)
                throw new GrainDbException(failure);
            return new(key, row.Found ? new ScanItem(bytes, row.Version, row.ContentType, row.Value) : null);
        }
    }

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
