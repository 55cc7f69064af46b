using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Ranges;

internal static class RangeRoutes
{
    public static void MapRanges(this IEndpointRouteBuilder routes, RangesApi api)
    {
        var group = routes
            .MapGroup("/v1/ranges")
            .WithTags("Ranges")
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 10s by default, at most 60s.")
            .WithErrors(ErrorCode.Unavailable);
        group
            .MapGet("", (Delegate)api.ListAsync)
            .WithName("listRanges")
            .WithSummary("List ranges")
            .WithDescription("Ranges by id. Does not load idle ranges.")
            .WithQuery("keyspace", "Only ranges of this keyspace.")
            .WithQuery("unhealthy", "Only ranges with a problem.", ParameterType.Boolean)
            .WithAnswer(StatusCodes.Status200OK, "The ranges.", typeof(RangeList))
            .WithErrors(ErrorCode.KeyspaceNotFound);
        group
            .MapGet("/{id}", api.GetAsync)
            .WithName("getRange")
            .WithSummary("Get a range")
            .WithDescription(
                "Bounds, leader, epoch, replicas, size and rate of one range. Does not load an idle range."
            )
            .WithPath("id", "Its number.")
            .WithAnswer(StatusCodes.Status200OK, "The range.", typeof(RangeView))
            .WithErrors(ErrorCode.RangeNotFound);
        group
            .MapPost("/{id}/checkpoint", api.CheckpointAsync)
            .WithName("checkpointRange")
            .WithSummary("Write a range's checkpoint")
            .WithDescription("Returns when the checkpoint is written.")
            .WithPath("id", "Its number.")
            .WithResponseHeader("Location", "Where to see the result.")
            .WithAnswer(StatusCodes.Status202Accepted, "The checkpoint is written.", typeof(RangeCheckpointed))
            .WithErrors(ErrorCode.RangeNotFound, ErrorCode.OutcomeUnknown, ErrorCode.Corruption);
        group
            .MapPost("/{id}/repair", api.RepairAsync)
            .WithName("repairRange")
            .WithSummary("Repair a partition")
            .WithDescription(
                "Schedules a comparison of all replicas of an eventual partition, which corrects differences. "
                    + "The database also does this regularly by itself."
            )
            .WithPath("id", "Its number.")
            .WithResponseHeader("Location", "Where to see the result.")
            .WithAnswer(
                StatusCodes.Status202Accepted,
                "The comparison is scheduled. The partition's replicas show when they last agreed.",
                typeof(RangeRepair)
            )
            .WithErrors(ErrorCode.RangeNotFound, ErrorCode.UnsupportedForFamily);
        group
            .MapPost("/{id}/split", api.SplitAsync)
            .WithName("splitRange")
            .WithSummary("Split a range")
            .WithDescription(
                "Makes two ranges of one of a strong keyspace. Requests wait a moment. "
                    + "A transaction over several ranges that commits right then may get a conflict."
            )
            .WithPath("id", "Its number.")
            .WithJsonBody(typeof(SplitBody), required: false)
            .WithResponseHeader("Location", "Where to see the result.")
            .WithAnswer(
                StatusCodes.Status202Accepted,
                "The range is split. Its parts may move to other nodes afterwards.",
                typeof(RangeSplitView)
            )
            .WithErrors(
                ErrorCode.RangeNotFound,
                ErrorCode.Forbidden,
                ErrorCode.RequestTooLarge,
                ErrorCode.UnsupportedMediaType,
                ErrorCode.UnsupportedForFamily,
                ErrorCode.OutcomeUnknown
            );
        group
            .MapPost("/{id}/transfer-leader", api.TransferLeaderAsync)
            .WithName("transferLeader")
            .WithSummary("Move a range's leadership")
            .WithDescription(
                "Makes another node lead the range, now and whenever that node is up. "
                    + "The current leader first responds to its open requests."
            )
            .WithPath("id", "Its number.")
            .WithJsonBody(typeof(TransferLeaderBody), required: true)
            .WithResponseHeader("Location", "Where to see the result.")
            .WithAnswer(
                StatusCodes.Status202Accepted,
                "The move has begun, or the node leads already. The range shows its leader.",
                typeof(LeaderTransfer)
            )
            .WithErrors(
                ErrorCode.RangeNotFound,
                ErrorCode.RequestTooLarge,
                ErrorCode.UnsupportedMediaType,
                ErrorCode.OutcomeUnknown
            );
    }
}
