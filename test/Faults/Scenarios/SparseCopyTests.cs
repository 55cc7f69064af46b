using System.Net;
using GrainDb.Faults.Recording;
using GrainDb.Support.Processes;

namespace GrainDb.Faults.Scenarios;

/// <summary>A node's directory has moved to a new disk, by a tool that makes holes of the logs' unused room.</summary>
public sealed class SparseCopyTests
{
    private const int FreeMegabytes = 16;

    private static readonly string[] Keyspaces = ["a", "b", "c", "d"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongTheory]
    [InlineData("always", false)]
    [InlineData("always", true)]
    [InlineData("never", false)]
    public async Task Writes_leave_the_reserve_and_a_keyspace_can_be_deleted(string sparse, bool opensBeforeFull)
    {
        var reason = SmallDisk.WhyNot();
        Assert.SkipWhen(reason is not null, reason ?? "");
        using var directory = new TemporaryDirectory();
        using var disk = SmallDisk.Mount(directory["new"], megabytes: 256);
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        using var http = ClientPatience.Unhurried.NewHttpClient();
        await using (await StartAsync(directory["old"]))
        {
            foreach (var keyspace in Keyspaces)
            {
                using var body = new StringContent("{}", null, "application/json");
                using var created = await http.PutAsync(new Uri($"{url}/v1/keyspaces/{keyspace}"), body, Token);
                created.EnsureSuccessStatusCode();

                // The log has then just begun a segment of 8 MiB.
                Assert.Equal(42, await PutAsync(keyspace, most: 42, timeout: "30s"));
            }
        }

        Command.Run("cp", "-a", $"--sparse={sparse}", $"{directory["old"]}/.", disk.Directory);
        await using var moved = await StartAsync(disk.Directory);
        foreach (var keyspace in opensBeforeFull ? Keyspaces : [])
            await http.GetByteArrayAsync(new Uri($"{url}/v1/kv/{keyspace}/0"), Token);
        disk.FillUpTo(FreeMegabytes);

        var taken = await Task.WhenAll(Keyspaces.Select(keyspace => PutAsync(keyspace, int.MaxValue, "3s")));

        var free = new DriveInfo(disk.Directory).AvailableFreeSpace;
        Assert.True(free > 3 << 20, $"{free} bytes are free");
        if (opensBeforeFull || sparse == "never")
            Assert.All(taken, count => Assert.True(count > 30, $"a segment has lost its room after {count} puts"));
        using var deleted = await http.DeleteAsync(new Uri($"{url}/v1/keyspaces/a?confirm=a"), Token);
        Assert.True(deleted.IsSuccessStatusCode, await deleted.Content.ReadAsStringAsync(Token));

        async Task<GrainDbProcess> StartAsync(string data)
        {
            var server = GrainDbProcess.Start(directory.Path, "--nodes", "1", "--data", data, "--http", url);
            await server.AnswersAsync($"{url}/health/ready", HttpStatusCode.OK, Token);
            return server;
        }

        async Task<int> PutAsync(string keyspace, int most, string timeout)
        {
            for (var count = 0; count < most; count++)
            {
                using var request = new HttpRequestMessage(HttpMethod.Put, new Uri($"{url}/v1/kv/{keyspace}/{count}"));
                request.Content = new StringContent(new string('x', 200_000));
                request.Headers.Add("GrainDb-Timeout", timeout);
                using var response = await http.SendAsync(request, Token);
                if (!response.IsSuccessStatusCode)
                    return count;
            }

            return most;
        }
    }
}
