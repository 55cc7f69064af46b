using GrainDb.Client;
using Microsoft.Extensions.Logging;
using Orleans.EventSourcing;
using Orleans.EventSourcing.Common;
using Orleans.Storage;

namespace GrainDb.Providers.Views;

/// <summary>
/// Repeats an activation's work on its log through an outage. Any other failure ends the activation, because Orleans
/// cannot take back a raised event.
/// </summary>
internal sealed class Attempts(
    IGrainContext grain,
    IConnectionIssueListener listener,
    ILogConsistencyProtocolServices services,
    ILogger logger,
    CancellationToken stopping
)
{
    private bool _hasSucceeded;

    /// <summary>Why the activation ends. Once it is set, no work runs.</summary>
    public Exception? Failure { get; private set; }

    public void ThrowIfFailed()
    {
        if (Failure is not null)
            throw Failure;
    }

    public async Task RunAsync(Func<Task> work)
    {
        ThrowIfFailed();
        var issue = new RecordedConnectionIssue();
        var mayHaveWritten = false;
        while (true)
        {
            try
            {
                await work();
                _hasSucceeded = true;
                issue.Resolve(listener, services);
                return;
            }
            catch (GrainDbStorageException exception) when (CanRepeat(exception))
            {
                mayHaveWritten |= exception.Outcome != Outcome.NotApplied;
                logger.Waiting(grain.GrainId, exception.Message);
                issue.Record(new DatabaseUnavailable { Exception = exception }, listener, services);
            }
            catch (Exception exception)
            {
                Failure = ForCaller(exception, mayHaveWritten);
                logger.GivingUp(Failure.Message, exception);
                grain.Deactivate(ReasonOf(Failure), CancellationToken.None);
                throw Failure;
            }

            await issue.DelayBeforeRetry();
        }
    }

    /// <summary>Names the grain. It has no inner exception, because Orleans cannot send every type.</summary>
    public Exception ForCaller(Exception cause, bool mayHaveWritten)
    {
        var message = $"The log of grain {grain.GrainId}: {cause.Message}";
        return cause switch
        {
            // The conflict may follow from an earlier attempt.
            InconsistentStateException when mayHaveWritten => new GrainDbStorageException(
                "outcome_unknown",
                Outcome.Unknown,
                message
            ),
            InconsistentStateException => cause,
            GrainDbStorageException refusal => new GrainDbStorageException(
                refusal.Code,
                mayHaveWritten ? Outcome.Unknown : refusal.Outcome,
                message
            ),
            _ => new OrleansException(message),
        };
    }

    /// <summary>
    /// Orleans gives a reason's exception to the calls that wait, and without one passes them to the next activation.
    /// That would be in vain if the log cannot even be read.
    /// </summary>
    private DeactivationReason ReasonOf(Exception failure) =>
        new(DeactivationReasonCode.ApplicationError, _hasSucceeded ? null : failure, failure.Message);

    private bool CanRepeat(GrainDbStorageException exception) =>
        (exception.IsTemporary || exception.Outcome != Outcome.NotApplied)
        && !stopping.IsCancellationRequested
        && !grain.Deactivated.IsCompleted;
}

/// <summary>What a grain's <c>OnConnectionIssue</c> gets.</summary>
[GenerateSerializer, Alias("graindb.database-unavailable")]
internal sealed class DatabaseUnavailable : PrimaryOperationFailed
{
    public override string ToString() => Exception.Message;
}
