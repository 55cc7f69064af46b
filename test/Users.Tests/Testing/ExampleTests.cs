#pragma warning disable xUnit1051 // The example leaves out what does not help its reader.

namespace Shop.Tests;

// docs/testing.md shows what follows, up to the end of the class.
public sealed class BasketTests
{
    [Fact]
    public async Task A_basket_survives_the_death_of_a_node()
    {
        await using var cluster = await GrainDbCluster.StartAsync();
        var (first, second) = (cluster.Nodes[0], cluster.Nodes[1]);
        await first.Http.PutAsync("/v1/kv/default/baskets/ada", new StringContent("apples"));

        await cluster.KillAsync(first);

        Assert.Equal("apples", await second.Http.GetStringAsync("/v1/kv/default/baskets/ada"));
    }
}

// End of the example.
public sealed class ExampleTests
{
    [Theory]
    [InlineData("ExampleTests.cs", "using GrainDb.Testing;\n")]
    [InlineData(
        "OrderTests.cs",
        "using System.Net;\nusing GrainDb.Client;\nusing GrainDb.Testing;\n"
            + "using Microsoft.Extensions.DependencyInjection;\n"
    )]
    public void The_page_shows_the_example_that_runs(string file, string usings)
    {
        var source = File.ReadAllText(Path.Combine(Repository.Root, "test", "Users.Tests", "Testing", file));
        var example = source[
            source.IndexOf("public sealed class ", StringComparison.Ordinal)..source.IndexOf(
                "\n// End of",
                StringComparison.Ordinal
            )
        ];

        Assert.Contains(
            $"```csharp\n{usings}using Xunit;\n\n{example}```",
            File.ReadAllText(Path.Combine(Repository.Root, "docs", "testing.md")),
            StringComparison.Ordinal
        );
    }
}
