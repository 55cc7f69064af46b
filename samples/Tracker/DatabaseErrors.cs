using GrainDb.Client;
using Microsoft.AspNetCore.Diagnostics;

namespace GrainDb.Tracker;

/// <summary>Answers the errors that a caller can act on. ASP.NET logs all others, and answers them with 500.</summary>
internal sealed class DatabaseErrors : IExceptionHandler
{
    public async ValueTask<bool> TryHandleAsync(
        HttpContext httpContext,
        Exception exception,
        CancellationToken cancellationToken
    )
    {
        (int Status, string Detail)? answer = exception switch
        {
            DuplicateValueException duplicate => (409, $"Another user has this {duplicate.Name}."),
            GrainDbException { Code: "invalid_request" or "snapshot_too_old" } => (400, "The cursor is wrong."),
            GrainDbException { Code: "cursor_compacted" } => (410, "The feed has moved on. Load the list again."),
            GrainDbException { Outcome: Outcome.Unknown } => (504, "Your change may have been saved. Please look."),
            GrainDbException { Code: "no_answer" or "unavailable" or "overloaded" or "index_not_ready" } => (
                503,
                "Nothing was changed. Please try again."
            ),
            _ => null,
        };
        if (answer is not var (status, detail))
            return false;

        await Results.Problem(detail, statusCode: status).ExecuteAsync(httpContext);
        return true;
    }
}
