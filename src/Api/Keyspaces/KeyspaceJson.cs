using System.Text.Json.Serialization;

namespace GrainDb.Api.Keyspaces;

/// <summary>Reads request bodies of keyspaces, as strictly as <see cref="Requests.JsonBody"/> says.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(KeyspaceBody))]
internal sealed partial class KeyspaceJson : JsonSerializerContext;
