using System.Text.Json.Serialization;

namespace GrainDb.Api.Orders;

/// <summary>
/// Writes the input of an order's saga, always in the same form, so that equal orders have equal bytes.
/// </summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(OrderInput))]
internal sealed partial class OrderJson : JsonSerializerContext;
