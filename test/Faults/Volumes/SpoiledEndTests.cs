using System.Net;
using System.Text;

namespace GrainDb.Faults.Volumes;

/// <summary>
/// An only node is killed, and its disk spoils the last bytes that it had flushed. <c>wal verify</c> and <c>status</c>
/// report that, and <c>recover</c> keeps the earlier writes.
/// </summary>
public sealed class SpoiledEndTests
{
    private const int BlockBytes = 4096;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task A_bad_bit_in_the_last_frame_of_a_segment_is_reported()
    {
        await using var run = await VolumeRun.StartAsync(1);
        var range = await CreateWithOlderKeysAsync(run);
        var last = await PutDoomedAsync(run, 300);
        await run.UntilOnlyTheLogHasAsync(range, last);
        await run.KillAsync();

        await FlipBitAsync(run.LastSegmentOf(range), last);

        await AssertReportedAsync(run, "the log was durable up to LSN", "[1066]");
        await RecoverRangesAsync(run);
    }

    [LongFact]
    public async Task A_large_value_does_not_go_back_to_its_predecessor_without_an_operator()
    {
        await using var run = await VolumeRun.StartAsync(1);
        var range = await CreateWithOlderKeysAsync(run);
        await run.RequireAsync(HttpMethod.Put, "kv/a/doomed", "\"predecessor\"");
        await run.RequireAsync(HttpMethod.Put, "kv/a/doomed", $"\"large {new string('x', 100_000)}\"");
        await run.KillAsync();

        await FlipBitAsync(run.LastSegmentOf(range), "large xxx");

        await AssertReportedAsync(run, "the log was durable up to LSN", "[1066]");
        await RecoverRangesAsync(run);
        Assert.Equal("\"predecessor\"", await run.ReadAsync("a/doomed"));
    }

    [LongFact]
    public async Task A_zeroed_last_block_of_the_journal_is_reported()
    {
        await using var run = await VolumeRun.StartAsync(1);
        await CreateWithOlderKeysAsync(run);
        await PutDoomedAsync(run, 40);
        await run.KillAsync();

        // A lap may have ended meanwhile, and the halves of the file take turns. So the frames' own numbers decide.
        var journal = Path.Combine(run.Nodes[0].DataDirectory, "journal");
        var bytes = await File.ReadAllBytesAsync(journal, Token);
        var start = Math.Max(512, LastFrameOf(bytes) / BlockBytes * BlockBytes); // the header has its own sector
        bytes.AsSpan(start, BlockBytes - (start % BlockBytes)).Clear();
        await File.WriteAllBytesAsync(journal, bytes, Token);

        await AssertReportedAsync(run, "the last frames were durable", "[1060]");
        await RecoverRangesAsync(run);
    }

    [LongFact]
    public async Task An_only_catalog_that_has_lost_its_last_record_can_be_recovered()
    {
        await using var run = await VolumeRun.StartAsync(1);
        var node = run.Nodes[0];
        await CreateWithOlderKeysAsync(run);
        await run.RequireAsync(HttpMethod.Put, "keyspaces/doomed", """{"partitions":1,"replicationFactor":1}""");
        await run.KillAsync();
        var segment = run.LastSegmentOf("ranges/0");
        var bytes = await File.ReadAllBytesAsync(segment, Token);
        bytes[bytes.AsSpan().LastIndexOfAnyExcept((byte)0)] ^= 1;
        await File.WriteAllBytesAsync(segment, bytes, Token);

        var preview = await run.RecoverAsync("--data", node.DataRoot, "--node", node.Name);
        await run.StartAgainAsync();

        Assert.Contains("has lost its vote", preview, StringComparison.Ordinal);
        Assert.DoesNotContain("Most voters", preview, StringComparison.Ordinal);
        Assert.DoesNotContain("lost nodes", preview, StringComparison.Ordinal);
        await run.FinishAsync(await run.ServingReplicasAsync());
    }

    /// <returns>The range's directory in that of the node.</returns>
    private static async Task<string> CreateWithOlderKeysAsync(VolumeRun run)
    {
        var range = await run.CreateAsync("a");
        await run.UntilOnlyTheLogHasAsync(range, VolumeRun.ValueOf((await run.PutAsync("a", 20))[^1]));
        return range;
    }

    /// <summary>Writes keys that the run does not expect to find later.</summary>
    /// <returns>The last value.</returns>
    private static async Task<string> PutDoomedAsync(VolumeRun run, int count)
    {
        for (var number = 1; number < count; number++)
            await run.RequireAsync(HttpMethod.Put, $"kv/a/doomed-{number}", $"{number}");
        await run.RequireAsync(HttpMethod.Put, "kv/a/doomed", "\"the last value\"");
        return "the last value";
    }

    /// <summary>Nobody reads from the range before <c>status</c> has found it.</summary>
    private static async Task AssertReportedAsync(VolumeRun run, string problem, string logId)
    {
        var node = run.Nodes[0];
        var (code, report) = await run.CommandAsync("wal", "verify", node.DataDirectory);
        Assert.Contains(problem, report, StringComparison.Ordinal);
        Assert.DoesNotContain("torn tail", report, StringComparison.Ordinal);
        Assert.Equal(1, code);

        await run.StartAgainAsync();
        await VolumeRun.UntilAsync(() =>
            Task.FromResult(node.Log.Contains(logId, StringComparison.Ordinal) ? null : $"no log {logId}")
        );
        await VolumeRun.UntilAsync(async () =>
            (await run.CommandAsync("status", "--endpoint", node.Url)).Output is var status
            && status.StartsWith("unavailable", StringComparison.Ordinal)
                ? null
                : status
        );
        await VolumeRun.UntilAsync(async () =>
        {
            var answer = await run.GetAsync("kv/a/doomed");
            Assert.Equal(HttpStatusCode.ServiceUnavailable, answer.Status);
            return answer.Body.Contains("graindb recover", StringComparison.Ordinal) ? null : answer.Body;
        });
    }

    /// <summary>The older keys are there afterwards, also after another kill.</summary>
    private static async Task RecoverRangesAsync(VolumeRun run)
    {
        await run.RecoverAsync("--endpoint", run.Nodes[0].Url);
        await run.FinishAsync(await run.ServingReplicasAsync());
    }

    /// <summary>The offset of the frame with the highest lap, and the last one of those.</summary>
    private static int LastFrameOf(byte[] journal) =>
        Enumerable
            .Range(0, journal.Length - 16)
            .Where(at => journal.AsSpan(at).StartsWith("TURN"u8))
            .MaxBy(at => (BitConverter.ToUInt64(journal, at + 8), at));

    private static async Task FlipBitAsync(string file, string text)
    {
        var bytes = await File.ReadAllBytesAsync(file, Token);
        bytes[bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(text))] ^= 1;
        await File.WriteAllBytesAsync(file, bytes, Token);
    }
}
