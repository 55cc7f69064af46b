using System.Collections.Immutable;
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

[GenerateSerializer]
public sealed class Address
{
    [Id(0)]
    public string? Country { get; set; }

    [Id(1)]
    public bool IsChecked { get; set; }

    [Id(2)]
    public int Floor { get; set; } = 1;
}

public sealed record EarlierAddress(string? Country);

public sealed record EarlierPosition(string Sku);

/// <summary>
/// It has fewer members. It stores <see cref="Named"/> as a number, and <see cref="Due"/> with any offset.
/// </summary>
public sealed record EarlierPurchase(
    string? Customer,
    Stage Named,
    DateTimeOffset Placed,
    List<EarlierPosition> Lines,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] EarlierAddress? Address,
    DateTimeOffset Due,
    bool IsOpen = true
);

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

    [Id(13)]
    public Address? Address { get; set; } = new() { Country = "ada", Floor = 2 };

    [Id(14)]
    public List<string> Roles { get; set; } = ["ada"];

    [Id(15)]
    public Dictionary<string, Position> Stock { get; set; } = [];

    [Id(16)]
    public ImmutableArray<int[]> Grid { get; set; } = [];

    [Id(17), JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)]
    public HashSet<int> Sizes { get; } = [];

    [Id(18)]
    public DateTime? Due { get; set; }

    [Id(19)]
    public DateTime Day { get; set; } = new(2027, 11, 7, 1, 30, 0, DateTimeKind.Unspecified);

    [Id(20)]
    public List<DateTime> Calls { get; set; } = [];

    [Id(21)]
    public string? Note { get; set; } = "ada";

    public bool IsOpen => !IsPaid;

    [JsonIgnore, Newtonsoft.Json.JsonIgnore]
    public int Twice => 2 * Total;
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(Purchase))]
[JsonSerializable(typeof(EarlierPurchase))]
internal sealed partial class PurchaseJson : JsonSerializerContext;
