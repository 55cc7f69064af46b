using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Grains.Sagas.Indexing;

/// <summary>
/// Reads one keyspace of sagas for a list. A read that fails throws a <see cref="GrainDbException"/> for the user.
/// </summary>
internal sealed class SagaListReader(
    IKeyValueStore keys,
    string keyspace,
    TimeBudget budget,
    CancellationToken cancellationToken
)
{
    public string Keyspace => keyspace;

    /// <summary>The scan of the rows with a prefix, in ascending order.</summary>
    public static ScanQuery QueryOf(byte[] prefix, Timestamp asOf, int limit) =>
        new(prefix, ScanQuery.EndOfPrefix(prefix), asOf, limit, Reverse: false, KeysOnly: false, ResumeKey: null);

    public async Task<ScanResult> ScanAsync(ScanQuery query)
    {
        var page = await keys.ScanAsync(keyspace, query, default, budget.Left, cancellationToken);
        return page.Failure is null ? page : throw Refusal(page.Failure);
    }

    /// <summary>Reads the entry of a live saga.</summary>
    public async Task<SagaIndexRow> ReadLiveAsync(string id, Timestamp asOf)
    {
        var key = SagaKeys.Index(id, hasEnded: false);
        var read = await keys.ReadAsync(keyspace, key, asOf, default, budget.Left, cancellationToken);
        return read.Failure is null ? SagaIndexRow.Decode(read.Value.Span) : throw Refusal(read.Failure);
    }

    private GrainDbException Refusal(Failure failure) =>
        new(
            failure.Code == ErrorCode.RegionUnreachable
                ? failure with
                {
                    Detail = $"{failure.Detail}; GET /v1/sagas?region=… lists the sagas of one region",
                }
                : SagaRows.ToUnavailable(failure, keyspace)
        );
}
