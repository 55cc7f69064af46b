using System.Text.Json.Serialization;

namespace GrainDb.Api.Crdts;

/// <summary>Reads request bodies of data types, as strictly as <see cref="Requests.JsonBody"/> says.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(CrdtBody))]
internal sealed partial class CrdtJson : JsonSerializerContext;
