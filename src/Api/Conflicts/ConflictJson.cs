using System.Text.Json.Serialization;

namespace GrainDb.Api.Conflicts;

/// <summary>Reads request bodies of conflicts, as strictly as <see cref="Requests.JsonBody"/> says.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(ResolveBody))]
internal sealed partial class ConflictJson : JsonSerializerContext;
