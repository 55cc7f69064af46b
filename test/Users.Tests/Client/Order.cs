using System.Text.Json;
using System.Text.Json.Serialization;

namespace GrainDb.Client.Tests;

public sealed record Order(string Customer, int Apples);

public sealed record Basket(Line[] Lines);

public sealed record Line(string Sku, int Quantity);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Basket))]
[JsonSerializable(typeof(Order))]
[JsonSerializable(typeof(long))]
[JsonSerializable(typeof(string[]))]
public sealed partial class ShopJson : JsonSerializerContext;
