using System.Diagnostics;
using System.Net;
using GrainDb.Faults.Recording;
using GrainDb.Support.Processes;

namespace GrainDb.Faults.Scenarios;

/// <summary>A real disk fills with values that expire, and nobody helps the node.</summary>
public sealed class DiskOfGarbageTests
{
    private const int DiskMegabytes = 150;
    private const int ValueBytes = 100_000;

    /// <summary>Of so many values, one does not expire.</summary>
    private const int LivePart = 10;

    /// <summary>The shortest retention and the values' lifetime, with time for a slow machine.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(3);

    /// <summary>
    /// A node repeats a refused write until its time is over. One that waited for a whole retention would find room
    /// again, and the filling would go on until the values that stay take more than a third of the disk.
    /// </summary>
    private static readonly ClientPatience WhileFilling = new(TimeSpan.FromSeconds(5), Hanging.Limit);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task A_node_takes_writes_to_strong_keys_again_by_itself_also_after_a_kill()
    {
        var reason = SmallDisk.WhyNot();
        Assert.SkipWhen(reason is not null, reason ?? "");
        using var directory = new TemporaryDirectory();
        using var disk = SmallDisk.Mount(directory["data"], DiskMegabytes);
        using var client = ClientPatience.Unhurried.NewHttpClient();
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        var written = 0;

        await using (var first = await StartAsync())
        {
            using var created = await client.PutAsJsonAsync(
                $"{url}/v1/keyspaces/short",
                new
                {
                    family = "strong",
                    partitioning = "range",
                    retention = "1m",
                },
                Token
            );
            Assert.Equal(HttpStatusCode.Created, created.StatusCode);
            var refusal = await FillAsync();
            Assert.True(IsOfDisk(refusal), refusal);
            Assert.Contains(
                $"the disk of {disk.Directory}",
                await first.AnswersAsync($"{url}/health/ready", HttpStatusCode.ServiceUnavailable, Token),
                StringComparison.Ordinal
            );
            first.Kill();
            await first.ExitAsync(Token);
        }

        await using var second = await StartAsync();
        var (before, waited) = (written, Stopwatch.StartNew());
        while (new DriveInfo(disk.Directory).AvailableFreeSpace < (DiskMegabytes << 20) * 2 / 3)
        {
            Assert.True(waited.Elapsed < LongestWait, second.Errors);
            await GetAsync(0); // so that the range has a leader
            await Task.Delay(500, Token); // between two questions to another process
        }

        await second.AnswersAsync($"{url}/health/ready", HttpStatusCode.OK, Token);
        for (var key = 0; key < before; key += LivePart)
            Assert.Equal(ValueOf(key), await GetAsync(key));
        for (; written < before + 300; written++)
            Assert.Null(await TryPutAsync(client));

        async Task<GrainDbProcess> StartAsync()
        {
            var process = GrainDbProcess.Start(
                directory.Path,
                new Dictionary<string, string> { ["GrainDb__MemoryMegabytes"] = "32" },
                ["--nodes", "1", "--data", disk.Directory, "--http", url]
            );
            await process.AnswersAsync($"{url}/health/ready?exclude=disk", HttpStatusCode.OK, Token);
            return process;
        }

        // A checkpoint may still make some room after the first refusals. On a slow machine, a write may time out.
        async Task<string> FillAsync()
        {
            using var hasty = WhileFilling.NewHttpClient();
            for (var refused = Stopwatch.StartNew(); ; )
            {
                if (await TryPutAsync(hasty) is not { } refusal)
                    (written, refused) = (written + 1, Stopwatch.StartNew());
                else if (refused.Elapsed > (IsOfDisk(refusal) ? TimeSpan.FromSeconds(4) : Hanging.Limit))
                    return refusal;
                else
                    await Task.Delay(200, Token); // between two questions to another process
            }
        }

        async Task<string?> TryPutAsync(HttpClient writer)
        {
            using var value = new ByteArrayContent(ValueOf(written));
            var key = new Uri($"{url}/v1/kv/short/k{written}{(written % LivePart == 0 ? "" : "?ttl=5s")}");
            using var answer = await writer.PutAsync(key, value, Token);
            return answer.IsSuccessStatusCode ? null : await answer.Content.ReadAsStringAsync(Token);
        }

        async Task<byte[]> GetAsync(int key)
        {
            using var answer = await client.GetAsync(new Uri($"{url}/v1/kv/short/k{key}"), Token);
            return await answer.Content.ReadAsByteArrayAsync(Token);
        }
    }

    private static bool IsOfDisk(string refusal) => refusal.Contains("disk full", StringComparison.Ordinal);

    private static byte[] ValueOf(int key)
    {
        var value = new byte[ValueBytes];
        new Random(key).NextBytes(value);
        return value;
    }
}
