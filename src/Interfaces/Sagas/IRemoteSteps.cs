using System.Text.Json;

namespace GrainDb.Interfaces.Sagas;

/// <summary>A call that its service must run now. All JSON comes from the database; it is undefined for none.</summary>
/// <param name="Call">What the service names in its commit or its rejection.</param>
/// <param name="Service">The step's service.</param>
/// <param name="Action">The step's action, also if the call undoes it.</param>
/// <param name="IsUndo">Whether the service must run the compensation.</param>
/// <param name="Input">The step's input.</param>
/// <param name="Output">For a compensation: what the action has committed as its output.</param>
/// <param name="Cause">For a compensation: why the saga has turned back.</param>
public sealed record RemoteStep(
    string Call,
    string Service,
    string Action,
    bool IsUndo,
    JsonElement Input,
    JsonElement Output,
    JsonElement Cause
);

/// <summary>
/// What a node decides for a service that runs a step of a saga in a transaction of its own. The step's success is a
/// part of that transaction's commit. Failures are <see cref="Errors.GrainDbException"/>s; a call that the saga's log
/// has not scheduled fails with <see cref="Errors.ErrorCode.SagaStateConflict"/>.
/// </summary>
public interface IRemoteSteps
{
    /// <summary>Returns what the service must run; null if the step's records have decided the call.</summary>
    /// <param name="saga">The saga's id.</param>
    /// <param name="step">The step's name.</param>
    /// <param name="action">The step's action or its compensation.</param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    Task<RemoteStep?> BeginAsync(
        string saga,
        string step,
        string action,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Records the rejection of an action, unless another call has recorded an outcome.</summary>
    /// <param name="stepCall">The <see cref="RemoteStep.Call"/>.</param>
    /// <param name="reason">What the saga shows.</param>
    /// <param name="details">What compensations get beside the reason; undefined for nothing.</param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up: the rejection can still be recorded.</param>
    Task RejectAsync(
        string stepCall,
        string reason,
        JsonElement details,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );
}
