using System.Net;
using System.Text.Json.Nodes;
using GrainDb.Engine.State;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Ranges;
using GrainDb.Silo.Tests.Membership;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>Replicas are damaged while their node is down, and nobody uses them after its start.</summary>
public sealed class CheckReplicasTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task The_check_finds_damage_in_an_idle_replica_and_a_recorded_loss_shows_without_it()
    {
        using var directory = new TemporaryDirectory();
        using var http = new HttpClient { Timeout = Hanging.Limit };
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        RangeId forgetful,
            damaged;
        await using (await StartAsync())
        {
            // The damage lies beyond the ranges of the check's first request.
            using var body = new StringContent("""{"partitioning":"hash","partitions":20}""", null, "application/json");
            using var created = await http.PutAsync(new Uri($"{url}/v1/keyspaces/unused"), body, Token);
            created.EnsureSuccessStatusCode();
            forgetful = await FillAsync("forgetful");
            damaged = await FillAsync("damaged");
            Assert.Matches("found 0 damaged", await RunAsync(0, "check"));
        }

        await (await StartAsync()).DisposeAsync(); // the journal then has no records of those ranges
        var (files, data) = (new NativeFileSystem(), Path.Combine(directory["data"], "node1"));
        var segment = WalFileNames.Segment(new(1));
        await File.WriteAllBytesAsync(Path.Combine(DirectoryOf(damaged), segment), new byte[4096], Token);
        var replica = ReplicaManifest.Load(files, data).Find(forgetful)!.Id;
        ReplicaFiles.GiveVoteUp(files, DirectoryOf(forgetful), forgetful, replica);

        await using var server = await StartAsync();

        Assert.Equal("recovering", (string?)(await RangeOfAsync("forgetful"))["replicas"]![0]!["state"]);
        await server.AnswersAsync($"{url}/health/may-stop", HttpStatusCode.ServiceUnavailable, Token);
        var check = await RunAsync(1, "check");
        Assert.Matches($"range {forgetful} on node1 is damaged: it has lost data", check);
        Assert.Matches($"range {damaged} on node1 is damaged: .*{segment}", check);
        Assert.Matches("found 2 damaged", check);
        var file = Path.Combine(DirectoryOf(damaged), segment);
        await Members.UntilAsync(() => server.Errors.Contains($"corruption in {file}", StringComparison.Ordinal));

        string DirectoryOf(RangeId range) => Path.Combine(data, "ranges", $"{range}");

        async Task<GrainDbProcess> StartAsync()
        {
            var node = GrainDbProcess.Start(directory.Path, "--nodes", "1", "--data", directory["data"], "--http", url);
            await node.AnswersAsync($"{url}/health/ready", HttpStatusCode.OK, Token);
            return node;
        }

        async Task<string> RunAsync(int exitCode, params string[] arguments)
        {
            await using var verb = GrainDbProcess.Start(
                directory.Path,
                [.. arguments, "--endpoint", url, "--timeout", "60s"]
            );
            Assert.True(await verb.ExitAsync(Token) == exitCode, verb.Output + verb.Errors);
            return verb.Output;
        }

        async Task<JsonNode> RangeOfAsync(string keyspace) =>
            JsonNode.Parse(await http.GetStringAsync(new Uri($"{url}/v1/ranges?keyspace={keyspace}"), Token))![
                "ranges"
            ]![0]!;

        async Task<RangeId> FillAsync(string keyspace)
        {
            await RunAsync(0, "keyspace", "create", keyspace);
            await RunAsync(0, "put", "a", "1", "-k", keyspace);
            return new((long)(await RangeOfAsync(keyspace))["id"]!);
        }
    }
}
