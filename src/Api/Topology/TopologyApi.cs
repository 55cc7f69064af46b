using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Api.Ring;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;

namespace GrainDb.Api.Topology;

/// <summary>Operations, the newest first.</summary>
internal sealed record OperationList(IReadOnlyList<OperationView> Operations);

/// <summary>Whether ranges are spread by weight by themselves.</summary>
/// <param name="Enabled">Whether they are.</param>
internal sealed record BalancerView(bool Enabled);

/// <summary>Weights, drains and removals of nodes, and the operations that they begin.</summary>
internal sealed class TopologyApi(IClusterTopology topology, ApiOptions options)
{
    public async Task<Accepted<OperationView>> PatchNodeAsync(string name, HttpContext context)
    {
        QueryParameters.Read(context);
        var body = await JsonBody.ReadAsync(context, TopologyJson.Default.NodeBody, options.MaxRequestBytes);
        var weight = body.Weight ?? throw BadInput.Request("weight is missing; it is what may change.");
        RingPlanBody.CheckWeight(weight, "weight");
        using var deadline = Deadline.Start(context);
        return Accepted(await topology.SetWeightAsync(name, weight, deadline.Token));
    }

    public Task<Accepted<OperationView>> DrainAsync(string name, HttpContext context) =>
        BeginAsync(context, token => topology.DrainAsync(name, token));

    public Task<Accepted<OperationView>> ActivateAsync(string name, HttpContext context) =>
        BeginAsync(context, token => topology.ActivateAsync(name, token));

    public Task<Accepted<OperationView>> DecommissionAsync(string name, HttpContext context) =>
        BeginAsync(context, token => topology.DecommissionAsync(name, token));

    public Task<Accepted<OperationView>> CommitPlanAsync(string id, HttpContext context) =>
        BeginAsync(context, token => topology.CommitPlanAsync(id, token));

    public async Task<Ok<OperationList>> ListAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        return TypedResults.Ok(new OperationList(await topology.GetOperationsAsync(deadline.Token)));
    }

    public async Task<Ok<OperationView>> GetAsync(string id, HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        return TypedResults.Ok(await topology.GetOperationAsync(id, deadline.Token) ?? throw NotFound(id));
    }

    public async Task<Ok<OperationView>> CancelAsync(string id, HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        return TypedResults.Ok(await topology.CancelAsync(id, deadline.Token) ?? throw NotFound(id));
    }

    public async Task<Ok<BalancerView>> GetBalancerAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        return TypedResults.Ok(new BalancerView(await topology.IsBalancingAsync(deadline.Token)));
    }

    public async Task<Ok<BalancerView>> PatchBalancerAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        var body = await JsonBody.ReadAsync(context, TopologyJson.Default.BalancerBody, options.MaxRequestBytes);
        var isOn = body.Enabled ?? throw BadInput.Request("enabled is missing; it is true or false.");
        using var deadline = Deadline.Start(context);
        await topology.SetBalancingAsync(isOn, deadline.Token);
        return TypedResults.Ok(new BalancerView(isOn));
    }

    private static async Task<Accepted<OperationView>> BeginAsync(
        HttpContext context,
        Func<CancellationToken, Task<OperationView>> begin
    )
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        return Accepted(await begin(deadline.Token));
    }

    private static Accepted<OperationView> Accepted(OperationView operation) =>
        TypedResults.Accepted($"/v1/operations/{operation.Id}", operation);

    private static GrainDbException NotFound(string id) =>
        BadInput.Of(
            ErrorCode.OperationNotFound,
            $"There is no operation '{QueryParameters.Shorten(id)}', or it ended long ago."
        );
}
