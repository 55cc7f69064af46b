using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Interfaces.Backups;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Backups;

internal static class BackupRoutes
{
    private const string Begun = "The job has begun; GET its Location until it is done or has failed.";

    public static void MapBackups(this IEndpointRouteBuilder routes, BackupsApi api)
    {
        var group = routes
            .MapGroup("/v1/admin")
            .WithTags("Backups")
            .WithHeader(
                KeyRequest.TimeoutHeader,
                "Timeout of the request, not of the job: 10s by default, 60s at most."
            )
            .Needs(Permission.Admin)
            .WithErrors(ErrorCode.Unavailable, ErrorCode.OutcomeUnknown);
        group
            .MapPost("/backups", (Delegate)api.BackUpAsync)
            .WithName("backUp")
            .WithSummary("Take a backup")
            .WithDescription(
                "This node writes all keyspaces into one file in its directory for backups, while the cluster serves."
            )
            .WithJsonBody(typeof(BackupBody), required: true)
            .WithIdempotency()
            .WithResponseHeader("Location", "The job.")
            .WithAnswer(StatusCodes.Status202Accepted, Begun, typeof(BackupJob))
            .WithErrors(
                ErrorCode.BackupNotFound,
                ErrorCode.BackupConflict,
                ErrorCode.BackupDamaged,
                ErrorCode.RequestTooLarge,
                ErrorCode.UnsupportedMediaType
            );
        group
            .MapGet("/backups", (Delegate)api.ListAsync)
            .WithName("listBackups")
            .WithSummary("List backups and jobs")
            .WithDescription(
                "The backups in this node's directory, and the jobs of the cluster. Only manifests are checked; "
                    + "graindb backup verify checks every byte."
            )
            .WithAnswer(StatusCodes.Status200OK, "The backups and jobs, the newest first.", typeof(BackupList));
        group
            .MapPost("/restore", (Delegate)api.RestoreAsync)
            .WithName("restore")
            .WithSummary("Restore a backup")
            .WithDescription(
                "Restores all keyspaces into a new cluster, or one under a free name. "
                    + "They appear together when the job is done. "
                    + "A backup has no idempotency keys, so a retried request can take effect again. "
                    + "A lock that was taken after the restored moment can get a second holder."
            )
            .WithJsonBody(typeof(RestoreBody), required: true)
            .WithIdempotency()
            .WithResponseHeader("Location", "The job.")
            .WithAnswer(StatusCodes.Status202Accepted, Begun, typeof(BackupJob))
            .WithErrors(
                ErrorCode.BackupNotFound,
                ErrorCode.BackupConflict,
                ErrorCode.BackupDamaged,
                ErrorCode.RequestTooLarge,
                ErrorCode.UnsupportedMediaType
            )
            .WithErrors(
                ErrorCode.KeyspaceNotFound,
                ErrorCode.KeyspaceExists,
                ErrorCode.SnapshotTooOld,
                ErrorCode.Forbidden,
                ErrorCode.UnsupportedForFamily
            );
        group
            .MapGet("/backups/jobs/{id}", api.GetJobAsync)
            .WithName("getBackupJob")
            .WithSummary("Get a backup job")
            .WithPath("id", "Its id.")
            .WithAnswer(StatusCodes.Status200OK, "The job.", typeof(BackupJob))
            .WithErrors(ErrorCode.BackupNotFound);
        group
            .MapDelete("/backups/jobs/{id}", api.CancelAsync)
            .WithName("cancelBackupJob")
            .WithSummary("Cancel a backup or restore")
            .WithDescription(
                "A running job fails, and its unfinished file or keyspaces are deleted. "
                    + "A job that has ended stays as it is."
            )
            .WithPath("id", "Its id.")
            .WithAnswer(StatusCodes.Status200OK, "The job as it is now.", typeof(BackupJob))
            .WithErrors(ErrorCode.BackupNotFound);
    }
}
