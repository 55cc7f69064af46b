using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;

namespace GrainDb.Api.Keyspaces;

/// <summary>Answers what a change of a keyspace's regions would do, and does nothing.</summary>
internal sealed class KeyspacePlanApi(IClusterTopology topology, ApiOptions options)
{
    public async Task<Ok<KeyspacePlan>> PlanAsync(string name, HttpContext context)
    {
        QueryParameters.Read(context);
        var body = await JsonBody.ReadAsync(context, KeyspaceJson.Default.KeyspaceBody, options.MaxRequestBytes);
        if (RegionsBinder.Bind(body.Regions) is null)
            throw BadInput.Request("regions is missing; a plan tells what other regions would move and cost.");
        if (body.SplitKeys is not null)
            throw BadInput.Request("splitKeys is no part of a plan; change it with a request of its own.");
        using var deadline = Deadline.Start(context);
        return TypedResults.Ok(
            await topology.PlanKeyspaceAsync(name, KeyspaceBinder.BindPatch(name, body), deadline.Token)
        );
    }
}
