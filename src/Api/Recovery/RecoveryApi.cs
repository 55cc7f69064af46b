using System.Buffers.Text;
using GrainDb.Api.Access;
using GrainDb.Api.Keys;
using GrainDb.Api.Regions;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Recovery;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Recovery;

/// <summary>The recovery of ranges without a majority, and its preview.</summary>
internal sealed class RecoveryApi(IRecovery recovery, IBackups backups, ApiOptions options)
{
    private static readonly TimeSpan ListTimeout = TimeSpan.FromSeconds(3);

    private const int MaxLostNodes = 1000;
    private const int MaxNameLength = 255;

    public async Task<IResult> RecoverAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        var body = await JsonBody.ReadAsync(context, RecoveryJson.Default.RecoveryBody, options.MaxRequestBytes);
        var request = Bind(body);
        AuditMiddleware.Describe(
            context,
            $"{body.Confirm ?? "preview"}; {request.Keyspace ?? "all keyspaces"}; "
                + $"lost: {QueryParameters.Shorten(string.Join(',', request.LostNodes))}"
        );
        using var deadline = Deadline.StartLong(context);
        if (body.Confirm is null)
            return TypedResults.Ok(await PreviewAsync(request, deadline.Token));
        var operation = await recovery.RecoverAsync(request, body.Confirm, deadline.Token);
        return TypedResults.Accepted($"/v1/operations/{operation.Id}", operation);
    }

    /// <summary>Refuses what cannot be the plan of a preview.</summary>
    public static void CheckPlan(string? confirm)
    {
        if (confirm is { } plan && !(plan.Length == 16 && plan.All(char.IsAsciiHexDigitLower)))
            throw BadInput.Request(
                $"confirm is '{QueryParameters.Shorten(plan)}'; it must be the 16 hex digits of the preview's plan. "
                    + "Leave it out to get one."
            );
    }

    private static RecoveryRequest Bind(RecoveryBody body)
    {
        var lost = body.LostNodes ?? [];
        if (lost.Count > MaxLostNodes || lost.Any(node => node is not { Length: > 0 and <= MaxNameLength }))
            throw BadInput.Request($"lostNodes must be the names of at most {MaxLostNodes} nodes.");
        CheckPlan(body.Confirm);
        return body.Keyspace is null || KeyspaceName.IsValid(body.Keyspace)
            ? new(lost, body.Keyspace)
            : throw BadInput.Request(
                $"keyspace is '{QueryParameters.Shorten(body.Keyspace)}'; it must be {KeyspaceName.Rule}."
            );
    }

    private static StrandedRangeView View(StrandedRange stranded) =>
        new(
            stranded.Range.Keyspace,
            stranded.Range.Id.Value,
            Base64Url.EncodeToString(stranded.Range.Start),
            stranded.Range.End is { } end ? Base64Url.EncodeToString(end) : null,
            [.. stranded.Lost.Select(voter => voter.Node)],
            stranded.Source?.Replica.Node,
            stranded.Source is null ? 0
                : stranded.Content is { IsDamaged: false } content ? content.Keys
                : null,
            (stranded.Content?.UpTo ?? stranded.Source?.Last) is { IsZero: false } last ? Rfc3339.Format(last) : null
        );

    private async Task<RecoveryPreviewView> PreviewAsync(RecoveryRequest request, CancellationToken cancellationToken)
    {
        var preview = await recovery.PreviewAsync(request, cancellationToken);
        var isEmpty = preview.Ranges.ToLookup(range => range.Source is null, View);
        return new(
            preview.Plan,
            [.. isEmpty[false]],
            [.. isEmpty[true]],
            isEmpty.Contains(true) ? await FindNewestBackupAsync(cancellationToken) : null,
            preview.MayStillServe,
            [.. preview.TornTransactions.Select(torn => new TornTransactionView(torn.Id.ToString(), torn.Keyspaces))],
            preview.Warnings,
            preview.Remaining
        );
    }

    private async Task<string?> FindNewestBackupAsync(CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(ListTimeout);
        try
        {
            return (await backups.ListAsync(limit.Token)).Backups.MaxBy(backup => backup.Timestamp)?.Name;
        }
        catch (Exception exception) when (exception is GrainDbException or OperationCanceledException)
        {
            return null; // unreadable backups must not prevent a recovery
        }
    }
}
