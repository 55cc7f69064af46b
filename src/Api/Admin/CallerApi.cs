using System.ComponentModel;
using GrainDb.Api.Access;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Access;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;

namespace GrainDb.Api.Admin;

internal sealed record CallerView(
    [property: Description("Name of the API key; null if this node requires no keys.")] string? Name,
    [property: Description(
        "monitor, reader, writer, operator or admin. If this node requires no keys, every caller is an admin."
    )]
    [property: ClosedSet(typeof(Role))]
        string Role,
    [property: Description("The scopes of the API key; null if it can use all data.")]
        IReadOnlyList<ApiKeyScope>? Keyspaces
);

/// <summary>Tells callers what they may do.</summary>
internal static class CallerApi
{
    public static Ok<CallerView> Get(HttpContext context)
    {
        QueryParameters.Read(context);
        var key = Caller.Of(context)?.Key;
        return TypedResults.Ok(
            new CallerView(
                key?.Name,
                Permission.NameOf(key?.Role ?? Role.Admin),
                key?.Scopes?.Select(ApiKeyScope.Of).ToList()
            )
        );
    }
}
