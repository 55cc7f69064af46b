namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>A full backup of a release, and an incremental one that continues it.</summary>
[OnlyInCi]
public sealed class ReleaseBackupTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("5468e57a")]
    [InlineData("c5bed4e8")]
    [InlineData("6d7058cc")]
    [InlineData("f052d72b")]
    [InlineData("947b2bd7")]
    [InlineData("ec070039")]
    public async Task Both_are_whole(string release)
    {
        using var archive = new ReleaseArchive($"{release}-backup");
        Assert.Contains(
            "in 2 files",
            await RunAsync(archive, "backup", "verify", "incremental.backup"),
            StringComparison.Ordinal
        );
    }

    [LongTheory]
    [InlineData("5468e57a")]
    [InlineData("c5bed4e8")]
    [InlineData("6d7058cc")]
    [InlineData("f052d72b")]
    [InlineData("947b2bd7")]
    [InlineData("ec070039")]
    public async Task Restored_they_answer_as_the_release_did(string release)
    {
        using var archive = new ReleaseArchive($"{release}-backup");
        await using var server = new ReleaseServer(archive, ("Nodes", "1"), ("Backups", archive["backups"]));
        await server.ReadyAsync();
        string[] at = ["--endpoint", server.Urls[server.Node].AbsoluteUri, "--timeout", "60s"];

        await RunAsync(archive, ["restore", "incremental", .. at]);
        await server.AssertAnswersAsync(Restored(archive, "answers.jsonl"));
        foreach (var lease in Directory.GetFiles(archive["."], "*.lease"))
            await server.AssertLeaseHoldsItsKeysAsync(Path.GetFileNameWithoutExtension(lease), archive.Text(lease));
        if (release is not ("5468e57a" or "c5bed4e8"))
            await server.AssertIndexGoesOnAsync();
        if (File.Exists(archive["wide.query"]))
            await server.AssertWideIndexGoesOnAsync(archive.Text("wide.query"));
        if (File.Exists(archive["mixed.query"]))
        {
            await server.AssertKeyspaceSettingsStayAsync();
            Assert.Equal(404, (await server.ReadAsync("/v1/kv/unsaved/key")).Status);
        }

        await server.SendAsync(HttpMethod.Delete, "/v1/keyspaces/shop?confirm=shop", "");
        await RunAsync(archive, ["restore", "full", "--keyspace", "shop", .. at]);
        await server.AssertAnswersAsync(Restored(archive, "full.jsonl"));
    }

    /// <summary>A backup has the id of the API key that wrote a version, but not the key with its name.</summary>
    private static List<ReadAnswer> Restored(ReleaseArchive archive, string answers) =>
        [
            .. archive
                .Answers(answers)
                .Select(answer =>
                    answer with
                    {
                        Body = answer.Body.Replace(",\"name\":\"admin\"}", "}", StringComparison.Ordinal),
                    }
                ),
        ];

    /// <returns>What the verb printed.</returns>
    private static async Task<string> RunAsync(ReleaseArchive archive, params string[] arguments)
    {
        await using var verb = GrainDbProcess.Start(archive["backups"], arguments);
        await verb.EndsWellAsync(Token);
        return verb.Output;
    }
}
