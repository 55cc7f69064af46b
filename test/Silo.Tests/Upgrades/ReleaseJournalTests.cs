using System.Globalization;
using System.Text;
using GrainDb.Engine.Wal;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>Killed nodes of a release, whose last strong and eventual writes are only in their journals.</summary>
[OnlyInCi]
public sealed class ReleaseJournalTests
{
    private const string Value = "only in the journal";

    [Theory]
    [InlineData("6d7058cc")]
    [InlineData("f052d72b")]
    [InlineData("947b2bd7")]
    [InlineData("ec070039")]
    public async Task The_replay_brings_back_what_no_other_file_has(string release)
    {
        using var archive = new ReleaseArchive($"{release}-journal");
        Assert.Equal(["journal", "journal", "journal"], FilesWith(Value, archive));

        await using var server = new ReleaseServer(archive);
        await server.ReadyAsync();

        await server.AssertAnswersAsync(archive.Answers());
        foreach (var key in new[] { "/v1/kv/strong/new", "/v1/kv/eventual/new" })
        {
            Assert.Equal(Value, (await server.ReadAsync(key)).Body);
            await server.SendAsync(HttpMethod.Put, $"{key}?consistency=all", "today", "text/plain");
        }
    }

    /// <summary>The nodes ran without the directory of a range, which came back after they were killed.</summary>
    [Theory]
    [InlineData("f052d72b")]
    [InlineData("947b2bd7")]
    [InlineData("ec070039")]
    public async Task A_range_gets_back_what_only_its_parked_tails_have(string release)
    {
        const string Parked = "only in a parked tail";
        using var archive = new ReleaseArchive($"{release}-journal");
        Assert.Equal(["tail", "tail", "tail"], FilesWith(Parked, archive).Select(name => name.Split('-')[0]));

        await using var server = new ReleaseServer(archive);
        await server.ReadyAsync();

        Assert.Equal(Parked, (await server.ReadAsync("/v1/kv/parked/new")).Body);
        await server.SendAsync(HttpMethod.Put, "/v1/kv/parked/new?consistency=all", "today", "text/plain");
        Assert.Empty(Directory.GetFiles(archive["data"], "tail-*", SearchOption.AllDirectories));
    }

    /// <summary>Without the durable end that the release has noted, this loss would pass for a torn write.</summary>
    [Theory]
    [InlineData("947b2bd7", "wal-*", "until the next lap", "the log was durable up to")]
    [InlineData("947b2bd7", "journal", Value, "the last frames were durable")]
    [InlineData("ec070039", "wal-*", "until the next lap", "the log was durable up to")]
    [InlineData("ec070039", "journal", Value, "the last frames were durable")]
    public void The_loss_of_the_last_frame_is_noticed(string release, string files, string lastValue, string problem)
    {
        using var archive = new ReleaseArchive($"{release}-journal");
        var node = archive["data/node1"];
        foreach (var path in Directory.GetFiles(node, files, SearchOption.AllDirectories))
        {
            var bytes = File.ReadAllBytes(path);
            if (bytes.AsSpan().LastIndexOf(Encoding.UTF8.GetBytes(lastValue)) is >= 0 and var start)
                bytes.AsSpan(start).Clear();
            File.WriteAllBytes(path, bytes);
        }

        using var report = new StringWriter(CultureInfo.InvariantCulture);
        WalInspector.Verify(new NativeFileSystem(), node, report);

        Assert.Contains(problem, report.ToString(), StringComparison.Ordinal);
    }

    private static IEnumerable<string> FilesWith(string value, ReleaseArchive archive) =>
        Directory
            .GetFiles(archive["data"], "*", SearchOption.AllDirectories)
            .Where(path => File.ReadAllText(path).Contains(value, StringComparison.Ordinal))
            .Select(path => Path.GetFileName(path));
}
