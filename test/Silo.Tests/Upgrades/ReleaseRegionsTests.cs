namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>An embedded database of a release, with homes, readers and a forced failover.</summary>
public sealed class ReleaseRegionsTests
{
    [LongTheory]
    [InlineData("5468e57a")]
    [InlineData("c5bed4e8")]
    [InlineData("6d7058cc")]
    [InlineData("f052d72b")]
    [InlineData("947b2bd7")]
    [InlineData("ec070039")]
    public async Task Every_region_answers_as_the_release_did_and_takes_writes(string release)
    {
        using var archive = new ReleaseArchive($"{release}-regions");
        await using var server = new ReleaseServer(archive, ("Regions", "eu,us,ap"));
        await server.ReadyAsync();

        foreach (var node in server.Urls.Keys)
        {
            server.Node = node;
            await server.AssertAnswersAsync(archive.Answers());
        }

        await server.SendAsync(
            HttpMethod.Post,
            "/v1/transact",
            """
            {"writes":[{"put":{"keyspace":"users","key":"eu/ada","value":"again"}},
                       {"put":{"keyspace":"users","key":"us/grace","value":"again"}},
                       {"put":{"keyspace":"moved","key":"greeting","value":"again"}},
                       {"put":{"keyspace":"bank","key":"ada","value":"again"}}]}
            """
        );

        // Only the reader in ap can be the second region of this key.
        await server.SendAsync(HttpMethod.Put, "/v1/kv/users/us%2Fgrace?consistency=regions=2", "1", "text/plain");
        Assert.Contains("ap1=ok", server.LastHeaders["GrainDb-Replicas"], StringComparison.Ordinal);
    }
}
