using System.Text.Json;
using GrainDb.Cli.Cluster;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Tests;

/// <summary>The tests of the console read the same cases, from <c>test/Console/cases/shared.json</c>.</summary>
public sealed class ConsoleAgreementTests
{
    [Fact]
    public void JSON_is_as_readable_as_in_the_console() =>
        Assert.All(Cases("readable"), pair => Assert.Equal(pair[1].GetString(), ReadableJson.Of(pair[0].GetString()!)));

    [Fact]
    public void A_range_has_the_health_that_the_console_gives_it()
    {
        var judge = new RangeHealth([JsonElement.Parse("""{"version":"1"}""")], list: default);

        Assert.All(Cases("ranges"), range => Assert.Equal(range.Text("health"), judge.Of(range)));
    }

    private static JsonElement[] Cases(string name)
    {
        using var file = typeof(ConsoleAgreementTests).Assembly.GetManifestResourceStream("shared.json")!;
        return [.. JsonSerializer.Deserialize<JsonElement>(file).GetProperty(name).EnumerateArray()];
    }
}
