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
    private bool _isActive;

    /// <summary>Why the activation ends. Once it is set, no work runs.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>Until now a failure fails the activation itself, which gives its caller the reason.</summary>
    public void Activated()
    {
        ThrowIfFailed();
        _isActive = true;
    }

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
                if (_isActive)
                    grain.Deactivate(
                        new(DeactivationReasonCode.ApplicationRequested, Failure.Message),
                        CancellationToken.None
                    );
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
            InconsistentStateException => cause,
            GrainDbStorageException refusal => new GrainDbStorageException(
                refusal.Code,
                mayHaveWritten ? Outcome.Unknown : refusal.Outcome,
                message
            ),
            _ => new OrleansException(message),
        };
    }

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
