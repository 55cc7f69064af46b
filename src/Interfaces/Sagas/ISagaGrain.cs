using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Sagas;

/// <summary>
/// Runs one saga, addressed by its id. See <see cref="ISagaStore"/>. Two activations at once do no harm: only one of
/// them can append to the saga's log.
/// </summary>
[Alias("graindb.saga")]
public interface ISagaGrain : IGrainWithStringKey
{
    /// <summary>Starts the saga. The caller has checked its definition and input.</summary>
    [Alias("start")]
    Task<SagaAnswer> StartAsync(SagaStart start, TimeSpan timeout);

    /// <summary>
    /// Returns once the saga's log has more than <paramref name="rows"/> rows, the saga has ended, or the wait is over.
    /// </summary>
    [Alias("wait")]
    Task<SagaAnswer> WaitAsync(int rows, TimeSpan wait, CancellationToken cancellationToken);

    /// <summary>Carries out a command on the saga.</summary>
    [Alias("act")]
    Task<SagaAnswer> ActAsync(SagaCommand command, IdempotencyStamp? idempotency, TimeSpan timeout);

    /// <summary>Continues the saga if it is not running.</summary>
    [Alias("wake")]
    Task WakeAsync();
}
