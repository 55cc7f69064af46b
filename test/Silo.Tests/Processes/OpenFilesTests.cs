using System.Diagnostics;
using System.Net;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>The program with a low limit of open files.</summary>
public sealed class OpenFilesTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task A_node_with_more_ranges_than_descriptors_warns_and_serves_them_in_turn()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "other systems need other numbers of descriptors");
        using var directory = new TemporaryDirectory();
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        await using var process = GrainDbProcess.StartThrough(
            ["sh", "-c", "ulimit -n 420 && exec \"$0\" \"$@\"", GrainDbProcess.Binary],
            directory.Path,
            new Dictionary<string, string>(StringComparer.Ordinal),
            "--nodes=1",
            $"--http={url}"
        );
        await process.AnswersAsync($"{url}/v1/keyspaces/default", HttpStatusCode.OK, Token);
        using var http = new HttpClient { BaseAddress = new(url), Timeout = Hanging.Limit };
        using var created = await http.PutAsJsonAsync(
            "/v1/keyspaces/many",
            new { partitioning = "hash", partitions = 200 },
            Token
        );
        Assert.Equal(HttpStatusCode.Created, created.StatusCode);

        for (var (key, waiting) = (0, Stopwatch.StartNew()); key < 300; )
        {
            using var put = await http.PutAsJsonAsync($"/v1/kv/many/{key}", key, Token);
            if (put.StatusCode == HttpStatusCode.ServiceUnavailable && waiting.Elapsed < Hanging.Limit)
                continue; // until idle ranges are unloaded
            Assert.True(put.IsSuccessStatusCode, await put.Content.ReadAsStringAsync(Token));
            (key, waiting) = (key + 1, Stopwatch.StartNew());
        }

        await process.AnswersAsync($"{url}/v1/kv/many/0", HttpStatusCode.OK, Token);
        var log = process.Output + process.Errors;
        Assert.Contains("[1170]", log, StringComparison.Ordinal);
        Assert.DoesNotContain("more memory", log, StringComparison.Ordinal);
        Assert.DoesNotContain("is broken", log, StringComparison.Ordinal);
    }
}
