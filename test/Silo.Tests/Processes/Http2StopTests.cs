using System.Net.Sockets;
using GrainDb.Silo.Tests.Access;

namespace GrainDb.Silo.Tests.Processes;

[OnlyInCi]
public sealed class Http2StopTests
{
    private const int Writers = 16;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>The writers never pause, so their connection is never idle, and only a GOAWAY can end it.</summary>
    [Fact]
    public async Task A_node_that_stops_answers_each_request_until_it_refuses_connections_and_ends_its_watches()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "other systems may reset a connection made at the very end");
        using var directory = new TemporaryDirectory();
        var certificate = TestCertificate.Create();
        var pem = Path.Combine(directory.Path, "tls.pem");
        await File.WriteAllTextAsync(pem, $"{certificate.Certificate}\n{certificate.Key}", Token);
        var url = $"https://127.0.0.1:{TestPorts.Take()}";
        await using var process = GrainDbProcess.Start(
            directory.Path,
            "--nodes",
            "1",
            "--http",
            url,
            "--tls-cert",
            pem
        );
        await process.StartEnded.WaitAsync(Hanging.Limit, Token);
        using var client = certificate.NewHttp2Client(new(url));
        client.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
        using var events = new StreamReader(await client.GetStreamAsync(new Uri($"{url}/v1/watch/default"), Token));
        var watched = events.ReadToEndAsync(Token);
        var connections = 0;
        using var probe = certificate.NewHttp2Client(new(url), () => Interlocked.Increment(ref connections));
        var unready = 0;
        var written = 0;
        var terminated = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var probed = Assert.ThrowsAsync<HttpRequestException>(ProbeAsync);

        await Task.WhenAll(Enumerable.Range(0, Writers).Select(WriteUntilRefusedAsync)).WaitAsync(Hanging.Limit, Token);

        Assert.Contains(": this node is stopping\n: cursor=", await watched, StringComparison.Ordinal);
        await probed.WaitAsync(Hanging.Limit, Token);
        // Each request to a node that stops is the last of its connection. One more may have begun just before.
        Assert.InRange(unready, 0, connections + 1);
        await process.EndsWellAsync(Token);

        async Task ProbeAsync()
        {
            var ready = new Uri($"{url}/health/ready");
            (await probe.GetAsync(ready, Token)).Dispose();
            await terminated.Task;
            while (true)
            {
                using var answer = await probe.GetAsync(ready, Token);
                if (!answer.IsSuccessStatusCode)
                    unready++;
            }
        }

        async Task WriteUntilRefusedAsync(int writer)
        {
            var failure = await Assert.ThrowsAsync<HttpRequestException>(async () =>
            {
                while (true)
                {
                    using var body = new StringContent("value");
                    using var put = await client.PutAsync(new Uri($"{url}/v1/kv/default/{writer}"), body, Token);
                    put.EnsureSuccessStatusCode();
                    if (Interlocked.Increment(ref written) != 10 * Writers)
                        continue;
                    process.Terminate();
                    terminated.SetResult();
                }
            });
            Assert.True(
                failure.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionRefused },
                failure.ToString()
            );
        }
    }
}
