using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Cluster;

/// <summary>Where the keys of a strong keyspace are kept, or those of one rule. Its JSON is that of the API.</summary>
/// <param name="Prefix">That of the rule; null for the keyspace.</param>
/// <param name="Home">The region that leads the keys.</param>
/// <param name="Survive"><c>node</c> or <c>region</c>.</param>
/// <param name="Readers">The regions with a read replica.</param>
internal sealed record Placement(
    [property: JsonPropertyName("prefix"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Prefix,
    [property: JsonPropertyName("home")] string Home,
    [property: JsonPropertyName("survive")] string Survive,
    [property: JsonPropertyName("readers")] string[] Readers
)
{
    public const string SurviveNode = "node";

    /// <summary>Null in a rule.</summary>
    [JsonPropertyName("rules"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Placement[]? Rules { get; init; }

    public static Placement Of(JsonElement regions) => regions.Deserialize<Placement>()!;

    /// <summary>Reads a <c>--rule</c>. A prefix may contain the equals sign, so the last one counts.</summary>
    public static Placement ParseRule(string text)
    {
        var end = text.LastIndexOf('=');
        if (end < 1 || end == text.Length - 1)
            throw new VerbException($"--rule is '{text}'; it must be like us/=us or us/=us,eu.");
        var regions = text[(end + 1)..].Split(',');
        return new(text[..end], regions[0], SurviveNode, regions[1..]);
    }

    /// <summary>Gives it a home and more read replicas. One that was in the new home becomes a voter.</summary>
    public Placement With(string home, string[] readers) =>
        this with
        {
            Home = home,
            Readers = [.. Readers.Where(reader => reader != home).Union(readers, StringComparer.Ordinal)],
        };

    public string Describe() =>
        (Prefix is null ? "home in " : $"keys that begin with {Prefix} at home in ")
        + Home
        + (Readers.Length > 0 ? $", read replicas in {string.Join(" and ", Readers)}" : "")
        + (Survive == SurviveNode ? "" : ", voters in three regions")
        + string.Concat(Rules?.Select(rule => $"; {rule.Describe()}") ?? []);
}
