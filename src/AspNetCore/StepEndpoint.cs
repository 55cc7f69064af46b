using System.Text.Json;
using GrainDb.Client;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Steps;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace GrainDb.AspNetCore;

/// <summary>
/// The route of some steps (docs/protocols/participants.md). It decides nothing, and does not trust its caller:
/// <list type="number">
/// <item>A node confirms that the saga waits for the call's outcome, and gives the input.</item>
/// <item>The application's code runs in a transaction, whose commit the node adds the step's record to.</item>
/// <item>After a rejection nothing commits, and the node records the rejection.</item>
/// <item>The response has no body. The saga's node reads the outcome from the record, which a stranger cannot.</item>
/// </list>
/// </summary>
internal sealed class StepEndpoint(GrainDbClient db, ILogger logger)
{
    private readonly List<MappedStep> _steps = [];

    public void Add(MappedStep step)
    {
        var (service, action, _, _) = step.Names;
        if (Find(service, action) is not null)
            throw new ArgumentException(
                $"The action '{action}' of service '{service}' is mapped already.",
                nameof(step)
            );
        _steps.Add(step);
    }

    public async Task HandleAsync(HttpContext http)
    {
        var result = await ReadAsync(http) is { Saga: not null, Step: not null, Action: not null } request
            ? await RespondAsync(request, http)
            : Problem(StatusCodes.Status400BadRequest, "the body must be a JSON object with saga, step and action");
        await result.ExecuteAsync(http);
    }

    private static async Task<StepRequest?> ReadAsync(HttpContext http)
    {
        try
        {
            var body = http.Request.Body;
            return await JsonSerializer.DeserializeAsync<StepRequest>(
                body,
                JsonSerializerOptions.Web,
                http.RequestAborted
            );
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private async Task<IResult> RespondAsync(StepRequest request, HttpContext http)
    {
        try
        {
            if (await db.Backend.Steps.BeginAsync(request, http.RequestAborted) is not { } work)
                return Results.NoContent();

            // By its action alone, because a running saga may know the compensation by a former name.
            var step = Find(work.Service, work.Action);
            return step is null || (work.Undo && step.Names.Compensation is null)
                ? Missing()
                : await RunAsync(step, request, work, http);
        }
        catch (BrokenStepException broken)
        {
            return Problem(StatusCodes.Status400BadRequest, broken.Message);
        }
        catch (GrainDbException failed) when (StatusOf(failed.Failure) is { } status)
        {
            return Problem(status, failed.Detail);
        }
        catch (Exception exception)
            when (exception is not OperationCanceledException || !http.RequestAborted.IsCancellationRequested)
        {
            // The message stays in the log: it may have secrets, and every reader of sagas sees the reason.
            StepsLog.Threw(logger, exception, request.Saga, request.Action);
            var what = exception is GrainDbException refused ? refused.Code : exception.GetType().Name;
            return Problem(
                StatusCodes.Status500InternalServerError,
                $"{request.Action} failed with {what}; see the service's log"
            );
        }
    }

    private async Task<IResult> RunAsync(MappedStep step, StepRequest request, StepWork work, HttpContext http)
    {
        var token = http.RequestAborted;
        try
        {
            await db.TransactAsync(
                async txn =>
                {
                    // A scoped service must not carry what it has read into the run after a conflict.
                    await using var scope = http.RequestServices.CreateAsyncScope();
                    var context = new SagaStepContext(request.Saga, request.Step, scope.ServiceProvider, token)
                    {
                        Cause = StepJson.ReadCause(work.Cause),
                    };
                    await txn.CompleteStepAsync(work.Call!, await step.RunAsync(work, txn, context), token);
                },
                cancellationToken: token
            );
        }
        catch (Exception exception) when (exception is IStepRejection rejected)
        {
            // A compensation must be able to succeed later, so its rejection is no outcome.
            if (work.Undo)
                return Problem(StatusCodes.Status422UnprocessableEntity, rejected.Message);
            await db.Backend.Steps.RejectAsync(new(work.Call!, rejected.Message, rejected.Details), token);
        }

        return Results.NoContent();
    }

    /// <summary>Returns null for a failure that the application's log should have.</summary>
    private static int? StatusOf(Failure failure) =>
        failure switch
        {
            { Code: "saga_state_conflict" } => StatusCodes.Status409Conflict,
            { Code: "invalid_request" or "request_too_large" } => StatusCodes.Status400BadRequest,
            { IsTemporary: true } or { EndsTransaction: true } or { Outcome: not Outcome.NotApplied } =>
                StatusCodes.Status503ServiceUnavailable,
            _ => null,
        };

    /// <summary>During a deployment another instance has the step, and soon this one.</summary>
    private static IResult Missing() =>
        Problem(StatusCodes.Status503ServiceUnavailable, "this instance of the service has not mapped the action");

    private static IResult Problem(int status, string detail) => Results.Problem(detail, statusCode: status);

    private MappedStep? Find(string service, string action) =>
        _steps.Find(step => step.Names.Service == service && step.Names.Action == action);
}
