using System.Text.Json;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Requests;
using Microsoft.AspNetCore.Builder;

namespace GrainDb.Api.Keys.Eventual;

/// <summary>The content of a data type.</summary>
/// <param name="Type">counter, orset, lwwmap or register.</param>
/// <param name="Value">Of a counter a number, of a set a list, of a map an object, of a register its value.</param>
/// <param name="Context">The context for your next write of the key.</param>
internal sealed record CrdtView(
    [property: ClosedSet("counter orset lwwmap register")] string Type,
    JsonElement Value,
    string Context
);

/// <summary>Documentation that the routes of eventual keyspaces share.</summary>
internal static class EventualDocs
{
    public const string ReadLevels =
        "On eventual keyspaces one, quorum (default), all or r=n: so many replicas must respond. "
        + "If more than one, they also have the returned state before the response. "
        + RegionLevels;
    public const string WriteLevels =
        "On eventual keyspaces one, quorum (default), all or w=n: the write must be durable on so many replicas. "
        + RegionLevels;
    public const string RegionLevels =
        "local is a majority in the region that was asked, and the default if the keyspace names regions. "
        + "each is a majority in every region.";
    public const string ContextText =
        "On eventual keyspaces: the context from an earlier response for the key. "
        + "The write replaces the values that the context has seen. Others stay beside the new value.";
    public const string ContextAnswer =
        "On eventual keyspaces: the context for the next write of the key. Also present with 404 for a deleted key.";

    public static IEndpointConventionBuilder WithEventualParameters(this IEndpointConventionBuilder builder, bool write)
    {
        builder
            .WithQuery(Consistency.Parameter, "The same as GrainDb-Consistency.")
            .WithHeader(Consistency.Header, write ? WriteLevels : ReadLevels)
            .WithHeader(
                KeyRequest.TimeoutHeader,
                "Timeout of the operation, like 500ms or 2s: 10s by default, at most 60s."
            );
        return write ? builder.WithHeader(KeyRequest.ContextHeader, ContextText) : builder;
    }

    public static IEndpointConventionBuilder WithEventualHeaders(this IEndpointConventionBuilder builder, bool write)
    {
        builder
            .WithResponseHeader(KeyRequest.ContextHeader, ContextAnswer)
            .WithResponseHeader(KeyHeaders.ServedBy, "region=eu, range=17, node=node2, role=coordinator.")
            .WithResponseHeader(
                KeyHeaders.Replicas,
                "The replies of the replicas: node1=ok, node2=hinted, node3=timeout. "
                    + "Others are error, pending and needsRepair."
            );
        return write ? builder.WithResponseHeader(KeyHeaders.CommitTimestamp, "The version, 16 hex digits.") : builder;
    }
}
