using System.ComponentModel;
using System.Text.Json.Serialization;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Access;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;

namespace GrainDb.Api.Admin;

internal sealed record AuditView(
    string Id,
    string At,
    string Node,
    [property: Description("The API key of the request; null if the node acted itself.")] string? KeyId,
    string? KeyName,
    [property: Description("The IP address of the connection.")] string? Address,
    [property: Description("The id of the operation in this document.")] string Action,
    [property: Description("The path of the request.")] string Target,
    [property: Description("The status of the response; null while the act runs, and if its node died meanwhile.")]
        int? Status,
    string? Detail
);

internal sealed record AuditPage(IReadOnlyList<AuditView> Entries)
{
    [
        Description("For the next page; absent on the last one."),
        JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)
    ]
    public string? Cursor { get; init; }
}

internal sealed class AuditApi(IAuditLog log)
{
    public const int DefaultLimit = 100;
    public const int MaxLimit = 1000;

    public async Task<Ok<AuditPage>> ListAsync(HttpContext context)
    {
        var query = QueryParameters.Read(context, "cursor", "limit");
        var cursor = query.Cursor();
        if (cursor is not null && (cursor.Length != AuditEntry.IdLength || !cursor.All(char.IsAsciiHexDigitLower)))
            throw BadInput.Request("The cursor is invalid; use the cursor of the previous page.");
        var limit = query.Integer("limit", DefaultLimit, 1, MaxLimit);
        var entries = await log.ListAsync(
            cursor,
            limit,
            KeyRequest.ReadTimeout(context.Request.Headers),
            context.RequestAborted
        );
        return TypedResults.Ok(
            new AuditPage([.. entries.Select(ViewOf)]) { Cursor = entries.Count == limit ? entries[^1].Id : null }
        );
    }

    private static AuditView ViewOf(AuditEntry entry) =>
        new(
            entry.Id,
            Rfc3339.Format(entry.At),
            entry.Node,
            entry.KeyId,
            entry.KeyName,
            entry.Address,
            entry.Action,
            entry.Target,
            entry.Status,
            entry.Detail
        );
}
