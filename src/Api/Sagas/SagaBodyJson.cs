using System.Text.Json.Serialization;

namespace GrainDb.Api.Sagas;

/// <summary>Reads request bodies of sagas, as strictly as <see cref="Requests.JsonBody"/> says.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(SagaStartBody))]
[JsonSerializable(typeof(SagaActionBody))]
internal sealed partial class SagaBodyJson : JsonSerializerContext;
