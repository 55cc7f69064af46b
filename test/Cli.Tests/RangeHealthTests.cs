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
}
