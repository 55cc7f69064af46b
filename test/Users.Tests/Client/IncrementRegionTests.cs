using System.Text;
using System.Text.Json;

namespace GrainDb.Client.Tests;

/// <summary>What the nodes tell the client about the regions of a counter's replicas.</summary>
[OnlyInCi]
public sealed class IncrementRegionTests
{
    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_keyspace_that_gives_up_a_region_has_two_until_its_replicas_have_left()
    {
        await using var cluster = await GrainDbCluster.StartAsync(
            new()
            {
                Nodes = 1,
                Regions = ["eu", "us"],
                Patience = Hanging.Limit,
            }
        );
        using var client = new GrainDbClient(ClusterFixture.OptionsFor(cluster));
        var http = cluster.Nodes[0].Http;
        await client.CreateKeyspaceInAsync("near", ["eu"], KeyspaceKind.Counters, Ending);
        await client.CreateKeyspaceInAsync("wide", ["eu", "us"], KeyspaceKind.Counters, Ending);
        Assert.True(await HasOneRegionAsync("near"));
        Assert.False(await HasOneRegionAsync("wide"));

        await cluster.CutRegionAsync("us"); // so its replicas cannot hand their counters over
        using var patch = new StringContent("""{"regions":["eu"]}""", Encoding.UTF8, "application/json");
        using var changed = await http.PatchAsync(new Uri("/v1/keyspaces/wide", UriKind.Relative), patch, Ending);

        Assert.True(changed.IsSuccessStatusCode, await changed.Content.ReadAsStringAsync(Ending));
        Assert.False(await HasOneRegionAsync("wide"));

        async Task<bool> HasOneRegionAsync(string keyspace) =>
            (await http.GetFromJsonAsync<JsonElement>($"/v1/keyspaces/{keyspace}/layout", Ending))
                .GetProperty("oneRegion")
                .GetBoolean();
    }
}
