using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;

namespace GrainDb.Api.Topology;

/// <summary>The body of <c>PATCH /v1/nodes/{name}</c>.</summary>
internal sealed record NodeBody
{
    [Description("Relative capacity, above 0 and at most 1000. Ranges and leaders follow it.")]
    [Required]
    public double? Weight { get; init; }
}

/// <summary>The body of <c>PATCH /v1/admin/balancer</c>.</summary>
internal sealed record BalancerBody
{
    [Description("Whether ranges are spread by weight by themselves. Drains and repairs always are.")]
    [Required]
    public bool? Enabled { get; init; }
}

/// <summary>Reads these bodies as strictly as <see cref="Requests.JsonBody"/> says.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(NodeBody))]
[JsonSerializable(typeof(BalancerBody))]
internal sealed partial class TopologyJson : JsonSerializerContext;
