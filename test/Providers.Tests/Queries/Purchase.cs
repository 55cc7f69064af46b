using System.Text.Json.Serialization;

namespace GrainDb.Providers.Tests.Queries;

public enum Stage
{
    New,
    Packed,
    Sent,
}

[GenerateSerializer]
public sealed record Position(string Sku, int Amount);

/// <summary>Has a member for each trap of a serializer. It is not sealed, so it gets our converter.</summary>
[GenerateSerializer]
public record Purchase
{
    [Id(0)]
    public string? Customer { get; set; }

    [Id(1)]
    public int Total { get; set; }

    [Id(2)]
    public int Tries { get; set; } = 2;

    [Id(3)]
    public decimal? Rebate { get; set; }

    [Id(4)]
    public float Weight { get; set; }

    [Id(5), JsonPropertyName("paid"), Newtonsoft.Json.JsonProperty("paid")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsPaid { get; set; }

    [Id(6)]
    public Stage Stage { get; set; }

    [Id(7), JsonConverter(typeof(JsonStringEnumConverter<Stage>))]
    [Newtonsoft.Json.JsonConverter(typeof(Newtonsoft.Json.Converters.StringEnumConverter))]
    public Stage Named { get; set; }

    [Id(8)]
    public DateTimeOffset Placed { get; set; } = DateTimeOffset.UtcNow;

    [Id(9)]
    public string[] Tags { get; set; } = [];

    [Id(10)]
    public IList<Position> Lines { get; set; } = [];

    [Id(11)]
    public Position? Gift { get; set; }

    [Id(12)]
    public long Created { get; set; } = DateTimeOffset.UtcNow.ToUnixTimeSeconds();

    public bool IsOpen => !IsPaid;

    [JsonIgnore, Newtonsoft.Json.JsonIgnore]
    public int Twice => 2 * Total;
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(Purchase))]
internal sealed partial class PurchaseJson : JsonSerializerContext;
