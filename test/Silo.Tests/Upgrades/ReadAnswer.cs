using System.Text.Json;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>What a GET was answered.</summary>
internal sealed record ReadAnswer(string Path, int Status, string? Etag, string Body)
{
    /// <summary>Members that can differ from one answer to the next.</summary>
    private static readonly HashSet<string> Momentary = ["readTimestamp", "gcThreshold", "leader", "traceId"];

    public JsonElement Json() => JsonElement.Parse(Body);

    /// <summary>Today's answers have all that the answers of a release had.</summary>
    public static void AssertAlike(IReadOnlyList<ReadAnswer> before, IReadOnlyList<ReadAnswer> now)
    {
        Assert.NotEmpty(before);
        Assert.Equal(before.Count, now.Count);
        var differences = before.Zip(now).SelectMany(pair => Differences(pair.First, pair.Second)).ToList();
        Assert.True(differences.Count == 0, string.Join('\n', differences));
    }

    private static IEnumerable<string> Differences(ReadAnswer before, ReadAnswer now)
    {
        if ((before.Status, before.Etag) != (now.Status, now.Etag))
            return [$"{before.Path}: was {before.Status} {before.Etag}, is {now.Status} {now.Etag} {now.Body}"];
        if (!before.Body.StartsWith('{'))
            return before.Body == now.Body ? [] : [$"{before.Path}: was {before.Body}, is {now.Body}"];
        using var old = JsonDocument.Parse(before.Body);
        using var current = JsonDocument.Parse(now.Body);
        return before.Status >= 400
            ?
            [
                .. Differences(
                    $"{before.Path} code",
                    old.RootElement.GetProperty("code"),
                    current.RootElement.GetProperty("code")
                ),
            ]
            : [.. Differences(before.Path, old.RootElement, current.RootElement)];
    }

    /// <summary>What the newer answer lacks, or has differently. New members are welcome.</summary>
    private static IEnumerable<string> Differences(string path, JsonElement before, JsonElement now)
    {
        if (before.ValueKind == JsonValueKind.Object && now.ValueKind == JsonValueKind.Object)
        {
            return before
                .EnumerateObject()
                .Where(member => !Momentary.Contains(member.Name))
                .SelectMany(member =>
                    now.TryGetProperty(member.Name, out var same)
                        ? Differences($"{path} {member.Name}", member.Value, same)
                    : member.Value.ValueKind == JsonValueKind.Null ? []
                    : [$"{path}: {member.Name} is missing"]
                );
        }

        if (
            before.ValueKind == JsonValueKind.Array
            && now.ValueKind == JsonValueKind.Array
            && before.GetArrayLength() == now.GetArrayLength()
        )
            return before
                .EnumerateArray()
                .Zip(now.EnumerateArray())
                .SelectMany((pair, index) => Differences($"{path} {index}", pair.First, pair.Second));
        return JsonElement.DeepEquals(before, now) ? [] : [$"{path}: was {before.GetRawText()}, is {now.GetRawText()}"];
    }
}
