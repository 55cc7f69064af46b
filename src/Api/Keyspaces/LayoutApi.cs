using System.Buffers.Text;
using System.ComponentModel;
using GrainDb.Api.Access;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Keyspaces;

/// <summary>Which range has a key.</summary>
/// <param name="Node">The node that answers.</param>
/// <param name="Hashed">
/// Whether ranges divide the XXH3 hashes of the keys (8 bytes, big-endian), and not the keys.
/// </param>
/// <param name="Ranges">In order. A key belongs to the last one that does not start above it.</param>
internal sealed record LayoutView(string Node, string Region, bool Hashed, IReadOnlyList<RangeStart> Ranges)
{
    [Description("Whether all replicas are in one region, also those that are coming or leaving.")]
    public bool OneRegion { get; init; }
}

/// <summary>Where a range starts.</summary>
/// <param name="Id">The range.</param>
/// <param name="Start64">Its first key, or the first 4 bytes of its first hash, as base64url.</param>
/// <param name="Leads">Whether the node that answers leads it.</param>
internal sealed record RangeStart(long Id, string Start64, bool Leads);

/// <summary>Tells clients what they need to send a request to its leader. It asks no other node.</summary>
internal sealed class LayoutApi(IKeyspaceDirectory directory)
{
    /// <summary>
    /// Enough to find nearly every key's range. The rest of a bound would name a key of somebody else.
    /// </summary>
    private const int HashBytes = 4;

    public void Map(IEndpointRouteBuilder routes) =>
        routes
            .MapGet("/v1/keyspaces/{name}/layout", GetAsync)
            .WithName("getLayout")
            .WithTags("Keyspaces")
            .WithSummary("Find the range of a key")
            .WithDescription(
                "For client libraries: the bounds of the ranges within the API key's scopes, as this node knows "
                    + "them, and which of them it leads."
            )
            .WithPath("name", "Name of the keyspace.")
            .WithAnswer(StatusCodes.Status200OK, "The layout.", typeof(LayoutView))
            .WithErrors(ErrorCode.KeyspaceNotFound, ErrorCode.Unavailable);

    private async Task<Ok<LayoutView>> GetAsync(string name, HttpContext context)
    {
        QueryParameters.Read(context);
        var caller = Caller.Of(context);
        caller?.RequireKeyspace(name);
        var keyspace = await directory.RequireAsync(
            KeyAddress.CheckKeyspace(name),
            KeyRequest.ReadTimeout(context.Request.Headers),
            context.RequestAborted
        );
        var layout = directory.FindLayout(name)
            ?? throw BadInput.Of(ErrorCode.KeyspaceNotFound, $"This node knows no ranges of '{name}'.");
        var isHashed = keyspace.Partitioning == KeyspacePartitioning.Hash;
        var starts = new List<RangeStart>();
        foreach (var range in layout.Ranges)
        {
            if ((isHashed ? [.. range.Start.Take(HashBytes)] : FirstVisibleKey(range, caller)) is { } start)
                starts.Add(new(range.Id.Value, Base64Url.EncodeToString(start), layout.Leads(range.Id)));
        }
        return TypedResults.Ok(
            new LayoutView(layout.Node, layout.Region, isHashed, starts) { OneRegion = layout.IsInOneRegion }
        );
    }

    private static byte[]? FirstVisibleKey(RangeDescriptor range, Caller? caller) =>
        caller is null || caller.Covers(range.Keyspace, range.Start)
            ? range.Start
            : caller
                .Key.Scopes!.Where(scope => scope.Keyspace == range.Keyspace && range.Contains(scope.Prefix))
                .MinBy(scope => Convert.ToHexString(scope.Prefix), StringComparer.Ordinal)
                ?.Prefix;
}
