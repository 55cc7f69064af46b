using System.Text.Json;
using GrainDb.Cli.Cluster;

namespace GrainDb.Cli.Tests;

public sealed class RangeHealthTests
{
    [Theory]
    [InlineData(3, 1, "other", RangeHealth.Degraded)]
    [InlineData(3, 3, "other", RangeHealth.Healthy)]
    [InlineData(2, 1, "other", RangeHealth.Healthy)]
    [InlineData(3, 1, "shop", RangeHealth.Healthy)]
    public void A_range_is_degraded_until_it_has_the_replicas_that_it_can_have_and_wants(
        int nodes,
        int replicas,
        string askedForFew,
        string health
    )
    {
        var range = JsonSerializer.SerializeToElement(
            new
            {
                keyspace = "shop",
                replicas = Enumerable
                    .Range(1, replicas)
                    .Select(number => new { node = $"n{number}", state = "member" }),
            }
        );
        var judge = new RangeHealth(
            [
                .. Enumerable
                    .Range(1, nodes)
                    .Select(number =>
                        JsonSerializer.SerializeToElement(
                            new
                            {
                                name = $"n{number}",
                                region = "local",
                                state = "active",
                            }
                        )
                    ),
            ],
            JsonSerializer.SerializeToElement(new { keyspacesWithFewReplicas = new[] { askedForFew } })
        );

        Assert.Equal(health, judge.Of(range));
    }

    [Fact]
    public void A_server_that_says_which_ranges_lack_replicas_is_believed()
    {
        var nodes = Enumerable
            .Range(1, 3)
            .Select(number => Json($$"""{"name":"n{{number}}","state":"active","version":"1"}"""));
        var judge = new RangeHealth([.. nodes], Json("{}"));

        Assert.False(judge.LacksReplicas(Json("""{"replicas":[{"node":"n1"}]}""")));
        Assert.True(judge.LacksReplicas(Json("""{"lacksReplicas":true}""")));

        static JsonElement Json(string text) => JsonSerializer.Deserialize<JsonElement>(text);
    }
}
