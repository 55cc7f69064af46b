using System.Text.Json.Serialization;

namespace GrainDb.Api.Orders;

/// <summary>
/// Reads request bodies of orders, stock and accounts, as strictly as <see cref="Requests.JsonBody"/> says.
/// </summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(OrderBody))]
[JsonSerializable(typeof(ArticleBody))]
[JsonSerializable(typeof(AccountBody))]
internal sealed partial class OrderBodyJson : JsonSerializerContext;
