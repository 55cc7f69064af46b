using System.Text.Json.Serialization;

namespace GrainDb.Api.Ring;

/// <summary>Reads request bodies of plans of the ring, as strictly as <see cref="Requests.JsonBody"/> says.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(RingPlanBody))]
internal sealed partial class RingJson : JsonSerializerContext;
