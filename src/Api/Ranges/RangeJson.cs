using System.Text.Json.Serialization;

namespace GrainDb.Api.Ranges;

/// <summary>Reads request bodies of ranges, as strictly as <see cref="Requests.JsonBody"/> says.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(SplitBody))]
[JsonSerializable(typeof(TransferLeaderBody))]
internal sealed partial class RangeJson : JsonSerializerContext;
