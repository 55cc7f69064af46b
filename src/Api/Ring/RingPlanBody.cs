using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Api.Ring;

/// <summary>The body of <c>POST /v1/ring/plan</c>: changes in any combination.</summary>
internal sealed record RingPlanBody
{
    [Description("Nodes to add.")]
    public List<PlannedNodeBody?>? Add { get; init; }

    [Description("Names of nodes to remove.")]
    public List<string?>? Remove { get; init; }

    [Description("New weights by node name.")]
    public Dictionary<string, double>? Weights { get; init; }

    /// <summary>Checks the body and returns the request.</summary>
    /// <param name="onlyRegion">The region of a new node that names none; null if the database has several.</param>
    internal RingPlanRequest Bind(string? onlyRegion)
    {
        var add = new List<PlannedNode>();
        var names = new HashSet<string>();
        foreach (var node in Add ?? [])
            add.Add(BindNode(node, $"add[{add.Count}]", names, onlyRegion));

        var remove = new List<string>();
        foreach (var name in Remove ?? [])
        {
            CheckName(name, $"remove[{remove.Count}]", names);
            remove.Add(name!);
        }

        foreach (var (name, weight) in Weights ?? [])
        {
            CheckName(name, $"weights['{QueryParameters.Shorten(name)}']", names);
            CheckWeight(weight, $"weights['{name}']");
        }

        if (names.Count == 0)
            throw BadInput.Request("The plan is empty; give add, remove or weights.");
        if (names.Count > RingLimits.MaxPlannedNodes)
            throw BadInput.Request($"The plan names {names.Count} nodes; the limit is {RingLimits.MaxPlannedNodes}.");
        return new RingPlanRequest(add, remove, Weights ?? []);
    }

    private static PlannedNode BindNode(PlannedNodeBody? node, string where, HashSet<string> names, string? onlyRegion)
    {
        if (node is null)
            throw BadInput.Request($"{where} is null.");
        CheckName(node.Name, $"{where}.name", names);
        if (node.Name is "." or "..")
            throw BadInput.Request(
                $"{where}.name is '{node.Name}'. Choose another name: a URL path cannot contain this one."
            );
        var weight = node.Weight ?? 1;
        CheckWeight(weight, $"{where}.weight");
        var region = node.Region
            ?? onlyRegion
            ?? throw BadInput.Request($"{where}.region is missing; the database has several regions.");
        if (region.Length is 0 or > RingLimits.MaxNameLength)
            throw BadInput.Request($"{where}.region must have 1 to {RingLimits.MaxNameLength} characters.");
        return new PlannedNode(node.Name!, region, weight);
    }

    private static void CheckName(string? name, string where, HashSet<string> names)
    {
        if (!RingLimits.IsNodeName(name))
            throw BadInput.Request(
                $"{where} is '{QueryParameters.Shorten(name ?? "null")}'; a node name is {RingLimits.NameRule}."
            );
        if (!names.Add(name!))
            throw BadInput.Request($"{where}: the plan names the node '{name}' twice.");
    }

    internal static void CheckWeight(double weight, string where)
    {
        if (!(weight > 0 && weight <= RingLimits.MaxWeight))
            throw BadInput.Request($"{where} is {weight}; it must be above 0 and at most {RingLimits.MaxWeight}.");
    }
}

/// <summary>A node to add.</summary>
internal sealed record PlannedNodeBody
{
    [Required]
    public string? Name { get; init; }

    [Description("Needed if the database has several regions.")]
    public string? Region { get; init; }

    [Description("1 by default.")]
    public double? Weight { get; init; }
}
