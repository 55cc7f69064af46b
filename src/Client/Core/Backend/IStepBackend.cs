using System.Text.Json;

namespace GrainDb.Client.Core.Backend;

/// <summary>The calls of a service that sagas reach over HTTP. Each of them can be repeated.</summary>
internal interface IStepBackend
{
    Task RegisterAsync(ActionRegistration action, CancellationToken cancellationToken);

    /// <summary>Returns what to run for a call of a saga; null if its outcome is recorded already.</summary>
    Task<StepWork?> BeginAsync(StepRequest request, CancellationToken cancellationToken);

    Task RejectAsync(StepRejection rejection, CancellationToken cancellationToken);
}

internal sealed record ActionRegistration(string Service, string Action, string? Compensation, bool IsTransactional);

/// <summary>The members of a saga's call that name it. Its other members come from the database.</summary>
internal sealed record StepRequest(string Saga, string Step, string Action);

/// <summary>A call that its service must run. JSON is undefined for none.</summary>
/// <param name="Call">What the commit or the rejection names.</param>
/// <param name="Service">The step's service.</param>
/// <param name="Action">The step's action, also if the call undoes it.</param>
/// <param name="Undo">Whether the service must run the compensation.</param>
/// <param name="Input">The step's input.</param>
/// <param name="Output">For a compensation: what the action has committed as its output.</param>
/// <param name="Cause">For a compensation: why the saga has turned back.</param>
internal sealed record StepWork(
    string? Call,
    string Service,
    string Action,
    bool Undo,
    JsonElement Input,
    JsonElement Output,
    JsonElement Cause
);

internal sealed record StepRejection(string Call, string Reason, JsonElement? Details);
