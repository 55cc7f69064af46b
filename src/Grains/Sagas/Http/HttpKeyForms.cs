using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Grains.Sagas.Http;

/// <summary>
/// Remembers whether the <c>Idempotency-Key</c> of a step is sent in quotes. A service may take <c>k</c> and <c>"k"</c>
/// for two keys and have the effect twice. So a step keeps the form with which it was scheduled, even if the setting
/// changes. A row that is written together with the schedule means quotes. Steps without the row, such as all steps of
/// earlier versions, send the bare key.
/// </summary>
internal sealed class HttpKeyForms(IKeyValueStore keys, SagaHomes homes)
{
    private static readonly ReadOnlyMemory<byte> Quoted = "{\"idempotencyKey\":\"quoted\"}"u8.ToArray();

    /// <summary>The rows to write together with the schedules of new steps.</summary>
    public static IEnumerable<KeyWrite> RowsOf(SagaEffect.Append append, SagaServiceRegistry services) =>
        append
            .Scheduled.Where(step => services.Find(append.After.Find(step).Step.Service) is { QuotesKeys: true })
            .Select(step =>
                SagaRows.Put(
                    SagaKeys.QuotedKey(append.After.Id, append.After.StartedAt, step),
                    Quoted,
                    ConditionKind.None
                )
            );

    /// <summary>Reads whether a step's key is sent in quotes.</summary>
    /// <returns><c>Failure</c> is null if the form is known.</returns>
    public async Task<(Failure? Failure, bool IsQuoted)> FindAsync(SagaCall call, CancellationToken cancellationToken)
    {
        var read = await keys.ReadAsync(
            homes.KeyspaceOf(call.Saga),
            SagaKeys.QuotedKey(call.Saga, call.StartedAt, call.Step),
            Timestamp.Zero,
            default,
            call.Timeout,
            cancellationToken
        );
        return (read.Failure, read.Found);
    }
}
