using Xunit;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>Killed nodes of a release, whose last strong and eventual writes are only in their journals.</summary>
public sealed class ReleaseJournalTests
{
    private const string Value = "only in the journal";

    [Theory]
    [InlineData("6d7058cc")]
    public async Task The_replay_brings_back_what_no_other_file_has(string release)
    {
        using var archive = new ReleaseArchive($"{release}-journal");
        var holders = Directory
            .GetFiles(archive["data"], "*", SearchOption.AllDirectories)
            .Where(path => File.ReadAllText(path).Contains(Value, StringComparison.Ordinal));
        Assert.Equal(["journal", "journal", "journal"], holders.Select(Path.GetFileName));

        await using var server = new ReleaseServer(archive);
        await server.ReadyAsync();

        await server.AssertAnswersAsync(archive.Answers());
        foreach (var key in new[] { "/v1/kv/strong/new", "/v1/kv/eventual/new" })
        {
            Assert.Equal(Value, (await server.ReadAsync(key)).Body);
            await server.SendAsync(HttpMethod.Put, $"{key}?consistency=all", "today", "text/plain");
        }
    }
}
