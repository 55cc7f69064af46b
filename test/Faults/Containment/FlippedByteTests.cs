using System.Globalization;
using GrainDb.Faults.Volumes;

namespace GrainDb.Faults.Containment;

/// <summary>
/// An only node stops, which writes its checkpoints, and one byte of a log flips. <c>GRAINDB_FLIPS</c> is the number of
/// rounds, 4 by default, and <c>GRAINDB_FIRST_SEED</c> chooses the bytes. <c>OnlyNodeTests</c> in the simulator tries
/// many more bytes, also after kills and beside runs.
/// </summary>
public sealed class FlippedByteTests
{
    private const string Keyspace = "a";

    private static readonly int Flips = int.Parse(
        Environment.GetEnvironmentVariable("GRAINDB_FLIPS") ?? "4",
        CultureInfo.InvariantCulture
    );

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>The rounds take turns between the keyspace's range and the catalog.</summary>
    [LongFact]
    public async Task A_recovery_keeps_all_that_the_checkpoint_has_whichever_byte_of_a_log_has_flipped()
    {
        await using var run = await VolumeRun.StartAsync(1);
        var (node, random) = (run.Nodes[0], new Random(Effort.FirstSeed));
        await run.CreateAsync(Keyspace);
        for (var round = 0; round < Flips; round++)
        {
            await run.PutAsync(Keyspace, 100);
            var isCatalog = round % 2 == 1;
            var directory = Path.Combine(
                node.DataDirectory,
                isCatalog ? "ranges/0" : await run.DirectoryOfAsync(Keyspace)
            );
            Assert.Equal(0, (await node.StopAsync(Token)).ExitCode);

            await FlipAsync(directory, random);

            var preview = await RecoverAsync(run, isCatalog);
            Assert.DoesNotContain("BEGINS EMPTY", preview, StringComparison.Ordinal);
            await run.AssertKeysAsync();
            await run.ServingReplicasAsync();
        }

        await run.FinishAsync(await run.ServingReplicasAsync());
    }

    [LongFact]
    public async Task A_range_that_once_began_empty_is_recovered_again_after_a_lost_journal()
    {
        await using var run = await VolumeRun.StartAsync(1);
        var node = run.Nodes[0];
        var range = await run.CreateAsync(Keyspace);
        Assert.Null(await run.ReadAsync($"{Keyspace}/absent")); // so that the range has files
        await node.StopAsync(Token);
        Directory.Delete(Path.Combine(node.DataDirectory, range), recursive: true);
        Assert.Contains("BEGINS EMPTY", await RecoverAsync(run, isCatalog: false), StringComparison.Ordinal);
        await run.UntilOnlyTheLogHasAsync(
            await run.DirectoryOfAsync(Keyspace),
            VolumeRun.ValueOf((await run.PutAsync(Keyspace, 20))[^1])
        );

        await run.KillAsync();
        File.Delete(Path.Combine(node.DataDirectory, "journal"));

        Assert.DoesNotContain("BEGINS EMPTY", await RecoverAsync(run, isCatalog: false), StringComparison.Ordinal);
        await run.FinishAsync(await run.ServingReplicasAsync());
    }

    /// <summary>Also starts the node.</summary>
    /// <returns>The preview.</returns>
    private static async Task<string> RecoverAsync(VolumeRun run, bool isCatalog)
    {
        var node = run.Nodes[0];
        if (!isCatalog)
            await run.StartAgainAsync();
        var preview = await run.RecoverAsync(
            isCatalog ? ["--data", node.DataRoot, "--node", node.Name] : ["--endpoint", node.Url]
        );
        if (isCatalog)
            await run.StartAgainAsync();
        return preview;
    }

    /// <summary>
    /// Spares the mark that closes the log, and the zeros after it. They have no records, so nothing needs a recovery.
    /// </summary>
    private static async Task FlipAsync(string directory, Random random)
    {
        const int HeaderBytes = 72;
        var path = random.GetItems<string>(
            [.. Directory.GetFiles(directory, "wal-*.log").Order(StringComparer.Ordinal)],
            1
        )[0];
        var bytes = await File.ReadAllBytesAsync(path, Token);
        var offset = random.Next(Math.Max(HeaderBytes, bytes.AsSpan().LastIndexOf("CLOS"u8)));
        bytes[offset] ^= (byte)random.Next(1, 256);
        await File.WriteAllBytesAsync(path, bytes, Token);
        Report.Say($"flipped byte {offset} of {path}");
    }
}
