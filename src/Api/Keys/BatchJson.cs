using System.Text.Json.Serialization;

namespace GrainDb.Api.Keys;

/// <summary>Reads request bodies of batches, as strictly as <see cref="Requests.JsonBody"/> says.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(BatchBody))]
internal sealed partial class BatchJson : JsonSerializerContext;
