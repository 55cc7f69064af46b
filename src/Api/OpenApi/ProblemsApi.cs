using GrainDb.Api.Access;
using GrainDb.Api.Errors;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.OpenApi;

/// <summary>Explains an error code. The <c>type</c> of a problem document links here.</summary>
/// <param name="Outcome">Whether the request took effect, unless the problem document says otherwise.</param>
/// <param name="Explanation">What a caller should do.</param>
internal sealed record ProblemDescription(
    string Code,
    int Status,
    [property: ClosedSet(typeof(Outcome))] string Outcome,
    string Title,
    string Explanation
);

/// <summary><c>GET /problems/{code}</c>.</summary>
internal static class ProblemsApi
{
    public static void MapProblems(this IEndpointRouteBuilder routes) =>
        routes
            .MapGet("/problems/{code}", Get)
            .WithName("getProblem")
            .Needs(Permission.Manual)
            .WithTags("Errors")
            .WithSummary("Explain an error code")
            .WithPath("code", "The code of a problem document.")
            .WithAnswer(StatusCodes.Status200OK, "What the code means, and what to do.", typeof(ProblemDescription))
            .WithErrors(ErrorCode.RouteNotFound)
            .WithCacheControl(Caching.AnHour);

    private static Ok<ProblemDescription> Get(string code) =>
        ErrorTable.Find(code) is { } row
            ? TypedResults.Ok(
                new ProblemDescription(row.Name, row.Status, ErrorTable.NameOf(row.Outcome), row.Title, row.Explanation)
            )
            : throw BadInput.Of(ErrorCode.RouteNotFound, $"There is no error code '{code}'.");
}
