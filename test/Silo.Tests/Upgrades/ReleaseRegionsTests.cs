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

        var settled = archive.Answers().Select(answer => answer with { Body = WithReaders(answer.Body) }).ToList();
        foreach (var node in server.Urls.Keys)
        {
            server.Node = node;
            if (!settled.SequenceEqual(archive.Answers()))
                await server.UntilAsync("/v1/keyspaces/system.lost", lost =>
                    lost.GetProperty("generation").GetInt32() > 1
                );
            await server.AssertAnswersAsync(settled);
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

    /// <summary>
    /// <c>system.lost</c> gets its readers in the background, a moment after a failover has made it. One archive was
    /// written within that moment, so its nodes go on and add them.
    /// </summary>
    private static string WithReaders(string keyspaces) =>
        keyspaces.Replace(
            """1,"regions":{"home":"us","survive":"node","readers":[],"rules":[]}},{"name":"system.meta",""",
            """2,"regions":{"home":"us","survive":"node","readers":["eu","ap"],"rules":[]}},{"name":"system.meta",""",
            StringComparison.Ordinal
        );
}
