using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using GrainDb.Engine.Backups;
using GrainDb.Interfaces.Keys;
using GrainDb.Silo.Tests.Processes;
using GrainDb.Silo.Tests.Servers;

namespace GrainDb.Silo.Tests.Backups;

/// <summary>Processes with a store for backups, and their operator.</summary>
public abstract class BucketTestBase : MemoryTestBase
{
    private const int ValueBytes = 100_000;

    private protected Dictionary<string, string> Variables { get; private set; } = [];

    private protected static string VersionOf(HttpResponseMessage answer) => answer.Headers.ETag!.Tag.Trim('"');

    private protected static async Task UntilAsync(Func<Task<bool>> isDone)
    {
        using var limit = new CancellationTokenSource(Hanging.Limit);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(250));
        while (!await isDone())
            await timer.WaitForNextTickAsync(limit.Token);
    }

    private protected async Task<BucketServer> StartStoreAsync(params (string Key, string Value)[] settings)
    {
        var store = await BucketServer.StartAnyAsync(seed: 1);
        Variables = new(store.Variables) { ["GrainDb__Backups"] = store.Place };
        foreach (var (key, value) in settings)
            Variables[$"GrainDb__{key}"] = value;
        return store;
    }

    /// <summary>Waits for a backup that has all that was written so far, and returns its name.</summary>
    private protected async Task<string> AwaitBackupAsync()
    {
        Assert.True(Timestamp.TryParse(await PutAsync("/v1/kv/default/mark", [1]), out var mark));
        string? newest = null;
        await UntilAsync(async () =>
            string.CompareOrdinal(newest = (string?)(await StatusAsync())["newest"], BackupSchedule.NameAt(mark)) > 0
        );
        return newest!;
    }

    private protected async Task<JsonNode> StatusAsync() => (await JsonAsync("/v1/nodes"))["backups"]!;

    private protected async Task<JsonNode> JsonAsync(string path) =>
        JsonNode.Parse(await GetAsync(path, process: Processes.Count - 1))!;

    /// <summary>At the last node, which no test kills early.</summary>
    private protected Uri UrlOf(string path) => UrlOf(Processes.Count - 1, path);

    private protected async Task<List<Written>> FillAsync(string keyspace, int bytes)
    {
        var all = Enumerable
            .Range(0, (bytes / ValueBytes) + 1)
            .Select(number => new Written($"/v1/kv/{keyspace}/{number}", number, ValueBytes))
            .ToList();
        foreach (var some in all.Chunk(8))
            await Task.WhenAll(some.Select(each => PutAsync(each.Path, ValueOf(each.Number, each.Bytes))));
        return all;
    }

    /// <summary>
    /// Repeats as a client does, under one idempotency key, so that each write has one known version.
    /// </summary>
    private protected async Task<string> PutAsync(string path, byte[] value)
    {
        var (key, version) = ($"{Guid.NewGuid():N}", "");
        await UntilAsync(async () =>
        {
            using var request = new HttpRequestMessage(HttpMethod.Put, UrlOf(path))
            {
                Content = new ByteArrayContent(value),
            };
            request.Headers.Add("Idempotency-Key", key);
            using var answer = await Http.SendAsync(request, Token);
            if (
                answer.StatusCode
                is HttpStatusCode.TooManyRequests
                    or HttpStatusCode.ServiceUnavailable
                    or HttpStatusCode.GatewayTimeout
            )
                return false;
            version = VersionOf(answer.EnsureSuccessStatusCode());
            return true;
        });
        return version;
    }

    private protected async Task<string> RunAsync(int exitCode, params string[] arguments)
    {
        await using var verb = GrainDbProcess.Start(
            DataDirectory,
            Variables,
            [.. arguments, "--endpoint", $"{UrlOf("")}", "--timeout", "60s"]
        );
        Assert.True(await verb.ExitAsync(Token) == exitCode, verb.Output + verb.Errors);
        return exitCode == 0 ? verb.Output : verb.Output + verb.Errors;
    }

    private protected async Task ReplaceClusterAsync()
    {
        await KillAsync();
        Directory.Delete(DataDirectory, recursive: true);
        await StartAsync("one node", Variables);
    }

    /// <summary>Repeats while the node asks for that.</summary>
    private protected async Task<string> SendAsync(string method, string path, string? json = null)
    {
        var text = "";
        await UntilAsync(async () =>
        {
            using var request = new HttpRequestMessage(new(method), UrlOf(path));
            request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
            request.Headers.Add("GrainDb-Timeout", "60s");
            using var answer = await Http.SendAsync(request, Token);
            text = await answer.Content.ReadAsStringAsync(Token);
            Assert.True(
                answer.IsSuccessStatusCode
                    || answer.StatusCode is HttpStatusCode.TooManyRequests or HttpStatusCode.ServiceUnavailable,
                text
            );
            return answer.IsSuccessStatusCode;
        });
        return text;
    }

    /// <summary>Takes a backup over HTTP, and returns its bytes.</summary>
    private protected async Task<long> SaveAsync(string name, string? since)
    {
        var job = JsonNode.Parse(
            await SendAsync(
                "POST",
                "/v1/admin/backups",
                new JsonObject { ["to"] = name, ["since"] = since }.ToJsonString()
            )
        )!;
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(25));
        while ((string?)job["state"] == "running" && await timer.WaitForNextTickAsync(Token))
            job = await JsonAsync($"/v1/admin/backups/jobs/{job["id"]}");
        Assert.Null((string?)job["error"]);
        return (long)job["bytes"]!;
    }

    private protected async Task<string> KeysAsync(string keyspace) =>
        string.Join(
            ' ',
            (await JsonAsync($"/v1/kv/{keyspace}"))["items"]!.AsArray().Select(item => (string?)item!["key"])
        );
}
