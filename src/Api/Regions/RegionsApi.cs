using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Regions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Regions;

/// <summary>The route that shows the regions.</summary>
internal sealed class RegionsApi(IRegions regions)
{
    public void Map(IEndpointRouteBuilder routes) =>
        routes
            .MapGet("/v1/regions", (Delegate)ListAsync)
            .WithTags("Regions")
            .WithName("listRegions")
            .WithSummary("List regions")
            .WithDescription("As the node that responds sees them. It also responds while its region is cut off.")
            .WithHeader(KeyRequest.TimeoutHeader, "Budget, 10s by default, 60s at most.")
            .WithAnswer(StatusCodes.Status200OK, "The regions, in the order in which they joined.", typeof(RegionList))
            .WithErrors(ErrorCode.Unavailable);

    private async Task<Ok<RegionList>> ListAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        return TypedResults.Ok(
            new RegionList([.. (await regions.GetRegionsAsync(deadline.Token)).Select(RegionStatusView.Of)])
        );
    }
}
