using System.Text.Json.Nodes;

namespace GrainDb.Faults.Providers;

public sealed class WriterKeyTests
{
    [LongFact]
    public async Task A_scoped_writer_names_the_missing_keyspace_and_runs_once_an_operator_has_created_them()
    {
        var token = TestContext.Current.CancellationToken;
        using var data = new TemporaryDirectory();
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        await using var database = GrainDbProcess.Start(
            data.Path,
            "--data",
            data["db"],
            "--nodes",
            "1",
            "--http",
            url,
            "--auth",
            "keys"
        );
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (
            !database.Output.Contains("graindb ready", StringComparison.Ordinal)
            && await timer.WaitForNextTickAsync(token)
        )
            Assert.False(database.HasExited, database.Errors);

        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization = new(
            "Bearer",
            (await File.ReadAllTextAsync($"{data["db"]}/admin.key", token)).Trim()
        );
        string[] keyspaces = ["orleans-members", "orleans-reminders", "orleans-state", "orleans-streams"];
        using var created = await http.PostAsJsonAsync(
            $"{url}/v1/admin/keys",
            new
            {
                name = "app",
                role = "writer",
                keyspaces = keyspaces.Select(name => new { name, prefix = "default/" }),
            },
            token
        );
        var key = (await created.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonNode>(token))!["key"];

        await using var silo = new AppSilo("a", "Provider=graindb", $"Connection={url};Timeout=60;Key={key}");
        await silo.StartAsync();
        Assert.NotEqual(0, await silo.Process.ExitAsync(token));
        Assert.Contains("An operator must create the strong keyspace 'orleans-", silo.Log, StringComparison.Ordinal);

        foreach (var name in keyspaces)
            (await http.PutAsJsonAsync($"{url}/v1/keyspaces/{name}", new { }, token)).EnsureSuccessStatusCode();
        await silo.StartAsync();
        await silo.ReadyAsync();
        (await http.PostAsync($"{silo.Url}/counters/x/reminder", null, token)).EnsureSuccessStatusCode();
        (await http.PostAsync($"{silo.Url}/counters/x/7?publish=true", null, token)).EnsureSuccessStatusCode();
        using var limit = new CancellationTokenSource(Hanging.Limit);
        while (
            (await http.GetFromJsonAsync<JsonNode>($"{url}/v1/kv/orleans-streams", token))!["items"]!
                .AsArray()
                .Any(row => $"{row!["key"]}".Split('/')[2] is not ("claims" or "implicit"))
        )
            await timer.WaitForNextTickAsync(limit.Token);
        Assert.Contains("[7]", await http.GetStringAsync($"{silo.Url}/listeners/x", token), StringComparison.Ordinal);
        Assert.DoesNotContain($"{key}", silo.Log, StringComparison.Ordinal);
    }
}
