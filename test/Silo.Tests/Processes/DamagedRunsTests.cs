using GrainDb.Silo.CommandLine;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>Two of three processes lose a block of each run, and get their data back from the third.</summary>
public sealed class DamagedRunsTests : RunsTestBase
{
    private static readonly Dictionary<string, string> SmallBudget = new() { ["GrainDb__MemoryMegabytes"] = "8" };

    [LongTheory]
    [InlineData("default")]
    [InlineData("cache")]
    public async Task Damaged_runs_on_two_nodes_are_found_and_repaired(string keyspace)
    {
        await StartAsync(Cluster, SmallBudget);
        var written = await FillAsync(keyspace, isOneKey: false, 60 << 20);
        await AwaitAsync(AreAllReplicasSoundAsync);
        await KillAsync();
        foreach (
            var path in Directory
                .GetFiles(DataDirectory, "*.run", SearchOption.AllDirectories)
                .Where(path => !path.Contains("node3", StringComparison.Ordinal))
        )
        {
            using var file = File.OpenHandle(path, access: FileAccess.Write);
            await RandomAccess.WriteAsync(file, "damage"u8.ToArray(), 100, Token);
        }

        using var report = new StringWriter();
        Assert.Equal(1, WalTool.Verify(DataDirectory, report));
        Assert.Contains(".run offset 0: block checksum does not match", report.ToString(), StringComparison.Ordinal);

        await StartAsync(Cluster, SmallBudget);
        await AwaitAsync(async () =>
        {
            // Followers read only when they are asked to, and one after the other gets each key.
            foreach (var (each, process) in written.SelectMany(_ => (int[])[0, 1], (each, process) => (each, process)))
                (
                    await Http.GetAsync(
                        UrlOf(process, $"{each.Path}?consistency={(keyspace == "cache" ? "one" : "eventual")}"),
                        Token
                    )
                ).Dispose();
            return await AreAllReplicasSoundAsync() && (await FiguresAsync("damagedReplicas")).Sum() == 0;
        });

        await ReadAllAsync(written);
        await KillAsync();
        foreach (var aside in Directory.GetDirectories(DataDirectory, "*.aside-*", SearchOption.AllDirectories))
            Directory.Delete(aside, recursive: true);
        Assert.True(WalTool.Verify(DataDirectory, report) == 0, report.ToString());
    }

    private async Task<List<long>> FiguresAsync(string name) =>
        (await ListAsync("nodes")).ConvertAll(node => (long?)node["storage"]?[name] ?? 0);
}
