using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;

namespace GrainDb.Api.Backups;

/// <summary>Backups, restores, and their jobs.</summary>
internal sealed class BackupsApi(IBackups backups, ApiOptions options)
{
    public async Task<Accepted<BackupJob>> BackUpAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        var bytes = await JsonBody.ReadBytesAsync(context, options.MaxRequestBytes);
        var body = JsonBody.Parse(bytes, BackupJson.Default.BackupBody);
        var stamp = RequestHash.Stamp(IdempotencyKey.Read(context), "POST /v1/admin", "backups", bytes);
        var request = new BackupRequest(body.To, body.History ?? true, body.Since)
        {
            LeaveOut = body.LeaveOut?.Select(name => CheckKeyspace("leaveOut", name ?? "")!).ToArray() ?? [],
        };
        using var deadline = Deadline.Start(context);
        return Accepted(context, await backups.BeginBackupAsync(request, stamp, deadline.Token));
    }

    public async Task<Accepted<BackupJob>> RestoreAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        var bytes = await JsonBody.ReadBytesAsync(context, options.MaxRequestBytes);
        var body = JsonBody.Parse(bytes, BackupJson.Default.RestoreBody);
        var stamp = RequestHash.Stamp(IdempotencyKey.Read(context), "POST /v1/admin", "restore", bytes);
        var from = body.From ?? throw BadInput.Request("from is missing; it is the name of a backup.");
        var at = Timestamp.Zero;
        if (body.At is { } text && (!AsOf.TryParse(text, out at) || at.IsZero))
            throw BadInput.Request(
                $"at is '{QueryParameters.Shorten(text)}'; it must be a timestamp of 16 hex digits above 0, "
                    + "or an RFC 3339 time with its offset."
            );
        using var deadline = Deadline.Start(context);
        return Accepted(
            context,
            await backups.BeginRestoreAsync(
                new(from, at, CheckKeyspace("keyspace", body.Keyspace), CheckKeyspace("as", body.As))
                {
                    Database = body.Database,
                },
                stamp,
                deadline.Token
            )
        );
    }

    public async Task<Ok<BackupList>> ListAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        return TypedResults.Ok(await backups.ListAsync(deadline.Token));
    }

    public async Task<Ok<BackupJob>> GetJobAsync(string id, HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        return TypedResults.Ok(await backups.GetJobAsync(id, deadline.Token) ?? throw NotFound(id));
    }

    public async Task<Ok<BackupJob>> CancelAsync(string id, HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        return TypedResults.Ok(await backups.CancelAsync(id, deadline.Token) ?? throw NotFound(id));
    }

    private static string? CheckKeyspace(string member, string? name) =>
        name is null || KeyspaceName.IsValid(name)
            ? name
            : throw BadInput.Request($"{member} is '{QueryParameters.Shorten(name)}'; it must be {KeyspaceName.Rule}.");

    private static Accepted<BackupJob> Accepted(HttpContext context, BegunJob begun)
    {
        IdempotencyKey.SetReplay(context.Response.Headers, begun.IsRepeated);
        return TypedResults.Accepted($"/v1/admin/backups/jobs/{begun.Job.Id}", begun.Job);
    }

    private static GrainDbException NotFound(string id) =>
        BadInput.Of(
            ErrorCode.BackupNotFound,
            $"There is no job '{QueryParameters.Shorten(id)}', or it ended long ago."
        );
}
