using System.Buffers.Text;
using System.Text;
using System.Text.Unicode;
using GrainDb.Api.Access;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Regions;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Regions;

/// <summary>Planned and forced failovers, and the preview of a forced one.</summary>
internal sealed class FailoverApi(IFailover failover, ApiOptions options)
{
    private const string Planned = "planned",
        Forced = "forced";

    public async Task<IResult> FailOverAsync(string name, HttpContext context)
    {
        QueryParameters.Read(context);
        var body = await JsonBody.ReadAsync(context, FailoverJson.Default.FailoverBody, options.MaxRequestBytes);
        var request = Bind(name, body);
        var upTo = ReadTimestamp(body);
        var isPreview = body.Mode == Forced && upTo.IsZero;
        var what =
            isPreview ? "preview"
            : upTo.IsZero ? Planned
            : $"forced, loss after {upTo} accepted";
        AuditMiddleware.Describe(
            context,
            $"{what}; {request.Keyspace ?? "all keyspaces"} to {QueryParameters.Shorten(request.To)}"
        );
        using var deadline = Deadline.StartLong(context);
        if (isPreview)
            return TypedResults.Ok(View(request, await failover.PreviewAsync(request, deadline.Token)));
        var operation = await (
            upTo.IsZero
                ? failover.BeginPlannedAsync(request, deadline.Token)
                : failover.ForceAsync(request, upTo, deadline.Token)
        );
        return TypedResults.Accepted($"/v1/operations/{operation.Id}", operation);
    }

    private static FailoverRequest Bind(string region, FailoverBody body)
    {
        if (body.Mode is not (Planned or Forced))
            throw BadInput.Request(
                $"mode is {(body.Mode is null ? "missing" : $"'{QueryParameters.Shorten(body.Mode)}'")}; "
                    + "it must be planned or forced."
            );
        if (string.IsNullOrEmpty(body.To))
            throw BadInput.Request("to is missing; it is the region that becomes the home.");
        if (body.To == region)
            throw BadInput.Request("to is the region that is failed over; name another one.");
        if (body.LeaveOut is not null && body.Mode != Forced)
            throw BadInput.Request("leaveOut belongs to a forced failover. A planned one moves all ranges.");
        return body.Keyspace is null || KeyspaceName.IsValid(body.Keyspace)
            ? new(region, body.To, body.Keyspace) { LeaveOut = body.LeaveOut }
            : throw BadInput.Request(
                $"keyspace is '{QueryParameters.Shorten(body.Keyspace)}'; it must be {KeyspaceName.Rule}."
            );
    }

    /// <returns>Zero if the body has none.</returns>
    private static Timestamp ReadTimestamp(FailoverBody body)
    {
        if (body.AcceptLossAfter is not { } text)
            return Timestamp.Zero;
        if (body.Mode != Forced)
            throw BadInput.Request("acceptLossAfter belongs to a forced failover. A planned one loses nothing.");
        return Timestamp.TryParse(text, out var upTo) && !upTo.IsZero
            ? upTo
            : throw BadInput.Request(
                $"acceptLossAfter is '{QueryParameters.Shorten(text)}'; it must be the 16 hex digits of the preview. "
                    + "Leave it out to get one."
            );
    }

    private static FailoverPreviewView View(FailoverRequest request, FailoverPreview preview) =>
        new(
            request.Region,
            request.To,
            preview.AcceptLossAfter.ToString(),
            Rfc3339.Format(preview.AcceptLossAfter),
            preview.MayStillServe,
            [
                .. preview.Keyspaces.Select(keyspace => new FailoverKeyspaceView(
                    keyspace.Name,
                    keyspace.Ranges,
                    keyspace.KnownLostWrites
                )),
            ],
            [.. preview.Lost.Select(View)],
            [.. preview.TornTransactions.Select(torn => new TornTransactionView(torn.Id.ToString(), torn.Keyspaces))],
            [.. preview.WithoutReader.Select(range => new LeftRangeView(range.Keyspace, range.Id.Value))],
            preview.Warnings
        );

    private static LostKeyView View(LostKey lost) =>
        Utf8.IsValid(lost.Key)
            ? new(lost.Keyspace, Encoding.UTF8.GetString(lost.Key), Key64: null, lost.Version.ToString())
            : new(lost.Keyspace, Key: null, Base64Url.EncodeToString(lost.Key), lost.Version.ToString());
}
