using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Regions;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using static GrainDb.Cluster.Tests.Hosting.NodeRequests;

namespace GrainDb.Cluster.Tests.Steps;

/// <summary>
/// Four sagas are held while an operator works: two in the open transaction of their charge, and two after its commit.
/// One of each pair turns back. In the end each charge is there once, or undone once.
/// </summary>
public sealed class StepsUnderOperationsTests : IAsyncDisposable
{
    private static readonly (string Name, string HeldIn, bool IsAllowed)[] Sagas =
    [
        ("open-paid", "charge/do", true),
        ("open-refunded", "charge/do", false),
        ("committed-paid", "notify/do", true),
        ("committed-refunded", "notify/do", false),
    ];

    private readonly TaskCompletionSource _goesOn = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private BankNodes _nodes = null!;
    private string _prefix = "";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private GrainDbCluster Cluster => _nodes.Cluster;

    private ClusterNode First => Cluster.Nodes[0];

    [LongFact]
    public async Task Their_keys_are_split_and_a_node_is_drained_while_clocks_differ()
    {
        await StartAsync(new() { Nodes = 4 });
        await Cluster.ClockAsync(Cluster.Nodes[1], TimeSpan.FromMilliseconds(100));
        await Cluster.ClockAsync(Cluster.Nodes[2], TimeSpan.FromMilliseconds(-100));
        await HoldAsync();

        await SendAsync(First, $"POST /v1/ranges/{await RangeOfAsync("default")}/split", 202, """{"at":"c"}""");
        await Cluster.UntilAsync(async () =>
            (await SendAsync(First, "GET /v1/ranges?keyspace=default", 200)).GetProperty("ranges").GetArrayLength() == 2
        );
        var calls = await SendAsync(First, $"GET /v1/ranges/{await RangeOfAsync(SystemKeyspaces.Calls)}", 200);
        await OperateAsync($"POST /v1/nodes/{Text(calls, "leader")}/drain", body: null);

        await AssertEffectsAsync();
    }

    [LongFact]
    public async Task The_disks_are_full_when_they_go_on()
    {
        await StartAsync(new());
        await SendAsync(First, "PUT /v1/keyspaces/small", 201, "{}");
        _nodes.Bank.Keyspace = "small";
        await HoldAsync();

        // A log refuses a write only when it needs a new segment. That of a new range is small.
        for (var node = 0; node < Cluster.Nodes.Count; node++)
            Cluster.SetFreeBytes(node, 0);

        // The full leader keeps the range, and takes smaller writes until they have used up its segment.
        foreach (var bytes in (int[])[100_000, 5_000, 300, 0])
            await Cluster.UntilAsync(() => IsRefusedAsync(bytes));
        _goesOn.SetResult();
        Assert.True(await IsRefusedAsync(0));

        for (var node = 0; node < Cluster.Nodes.Count; node++)
            Cluster.SetFreeBytes(node, bytes: null);
        await AssertEffectsAsync();

        async Task<bool> IsRefusedAsync(int bytes)
        {
            using var put = new HttpRequestMessage(HttpMethod.Put, "/v1/kv/small/fill");
            put.Content = new ByteArrayContent(new byte[bytes]);
            put.Headers.Add("GrainDb-Timeout", "1s");
            using var answer = await First.Http.SendAsync(put, Token);
            return !answer.IsSuccessStatusCode
                && (await answer.Content.ReadAsStringAsync(Token)).Contains("disk", StringComparison.Ordinal);
        }
    }

    [LongFact]
    public async Task A_backup_is_taken_and_restored_into_a_new_database()
    {
        using var backups = new TestDirectory();
        await StartAsync(new());
        await HoldAsync();

        await RunJobAsync("POST /v1/admin/backups", """{"to":"held"}""");
        await Cluster.DisposeAsync();
        await _nodes.StartEmptyAsync();
        await RunJobAsync("POST /v1/admin/restore", """{"from":"held"}""");

        await ResumeAsync();
        await AssertEffectsAsync();

        async Task RunJobAsync(string request, string body)
        {
            Cluster.Service<NodeOptions>(0).BackupDirectory = backups.Path;
            var job = await SendAsync(First, request, 202, body);
            await Cluster.UntilAsync(async () =>
                Text(job = await SendAsync(First, $"GET /v1/admin/backups/jobs/{Text(job, "id")}", 200), "state")
                != "running"
            );
            Assert.Equal("done", Text(job, "state"));
        }
    }

    [LongFact]
    public async Task Their_region_is_failed_over_after_they_have_ended_there()
    {
        const string Failover = "POST /v1/regions/us/failover";
        await StartAsync(new() { Nodes = 1, Regions = ["eu", "us"] });
        await SendAsync(First, "PUT /v1/keyspaces/west", 201, """{"regions":{"home":"us","readers":["eu"]}}""");
        (_nodes.Bank.Keyspace, _prefix) = ("west", "us:");
        await HoldAsync();

        // Readers are added after their keyspace exists, and the next wait covers only those that the catalog has.
        await Cluster.UntilAsync(() =>
            Task.FromResult(
                SystemKeyspaces
                    .OfRegion("us")
                    .Select(keyspace => keyspace.Name)
                    .Append("west")
                    .All(name => ForcedFailoverTests.ViewOf(First).FindActive(name)?.Ranges[0].Readers is [_, ..])
            )
        );
        await ForcedFailoverTests.UntilReadersHaveAsync(
            Cluster,
            First,
            Timestamp.FromTime(DateTimeOffset.UtcNow.AddSeconds(1))
        );

        await Cluster.CutRegionAsync("us");
        _goesOn.SetResult();
        foreach (var saga in Sagas)
            Assert.Equal(EndOf(saga.IsAllowed), await StatusAtTheEndAsync(Cluster.Nodes[1], saga.Name));
        var upTo = Text(await SendAsync(First, Failover, 200, """{"mode":"forced","to":"eu"}"""), "acceptLossAfter");
        await OperateAsync(Failover, $$"""{"mode":"forced","to":"eu","acceptLossAfter":"{{upTo}}"}""");

        Assert.Equal((0, 0), await _nodes.EffectsAsync("us:open-paid"));
        await ResumeAsync();
        await AssertEffectsAsync();
    }

    [LongFact]
    public async Task Their_records_are_recovered_after_one_replica_is_lost_and_one_is_damaged()
    {
        await StartAsync(new());
        await HoldAsync();
        var calls = new RangeId(await RangeOfAsync(SystemKeyspaces.Calls));
        await Cluster.UntilAsync(async () =>
            (await SendAsync(First, $"GET /v1/ranges/{calls}", 200))
                .GetProperty("replicas")
                .EnumerateArray()
                .All(replica => replica.TryGetProperty("lag", out var lag) && lag.GetInt64() == 0)
        );

        string[] directories = [DirectoryOn(1), DirectoryOn(2)];
        await Cluster.KillAsync(Cluster.Nodes[1]);
        await Cluster.KillAsync(Cluster.Nodes[2]);
        Directory.Delete(directories[0], recursive: true);
        foreach (var file in Directory.GetFiles(directories[1], "hard-state-*"))
            await File.WriteAllTextAsync(file, "damaged", Token);
        await Task.WhenAll(Cluster.RestartAsync(1), Cluster.RestartAsync(2));
        var preview = await SendAsync(First, "POST /v1/admin/recover", 200, """{"lostNodes":[]}""");
        Assert.Equal(1, preview.GetProperty("ranges").GetArrayLength());
        await OperateAsync("POST /v1/admin/recover", $$"""{"lostNodes":[],"confirm":"{{Text(preview, "plan")}}"}""");

        await AssertEffectsAsync();

        string DirectoryOn(int node) => Cluster.Service<NodeStorage>(node).DirectoryOf(calls);
    }

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    private static string EndOf(bool isAllowed) => isAllowed ? "completed" : "compensated";

    private async Task StartAsync(BankNodes nodes)
    {
        await (_nodes = nodes).InitializeAsync();
        foreach (var node in Cluster.Nodes)
            node.Http.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
    }

    private async Task HoldAsync()
    {
        foreach (var (name, heldIn, isAllowed) in Sagas)
        {
            var isHeld = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _nodes.Bank.Scripts[_prefix + name] = run =>
            {
                if (!run.Context.IdempotencyKey.EndsWith(heldIn, StringComparison.Ordinal))
                    return Task.CompletedTask;
                isHeld.TrySetResult();
                return _goesOn.Task.WaitAsync(run.Context.CancellationToken);
            };
            var input = $$"""{"account":"{{name}}","amount":5,"isAllowed":{{(isAllowed ? "true" : "false")}}}""";
            await SendAsync(
                First,
                "POST /v1/sagas",
                202,
                $$"""{"id":"{{_prefix}}{{name}}","definition":"pay","input":{{input}}}"""
            );
            await isHeld.Task.WaitAsync(Hanging.Limit, Token);
        }
    }

    /// <summary>After a restore or a failover, sagas wait for a person.</summary>
    private async Task ResumeAsync()
    {
        foreach (var id in Sagas.Select(saga => _prefix + saga.Name))
        {
            await Cluster.UntilAsync(async () =>
                (await SendAsync(First, $"GET /v1/sagas/{id}", 200)).GetProperty("paused").GetBoolean()
            );
            await SendAsync(First, $"POST /v1/sagas/{id}/resume", 200, "{}");
        }
    }

    private async Task AssertEffectsAsync()
    {
        _goesOn.TrySetResult();
        foreach (var (name, _, isAllowed) in Sagas)
        {
            Assert.Equal(
                (name, EndOf(isAllowed), (1L, isAllowed ? 0L : 1L), isAllowed ? -5L : 0L),
                (
                    name,
                    await StatusAtTheEndAsync(First, name),
                    await _nodes.EffectsAsync(_prefix + name),
                    await _nodes.NumberAsync($"balance/{name}")
                )
            );
        }
    }

    private async Task<string> StatusAtTheEndAsync(ClusterNode node, string name) =>
        Text(await SendAsync(node, $"GET /v1/sagas/{_prefix}{name}?wait=60s", 200), "status");

    private async Task<long> RangeOfAsync(string keyspace) =>
        (await SendAsync(First, $"GET /v1/ranges?keyspace={keyspace}", 200))
            .GetProperty("ranges")[0]
            .GetProperty("id")
            .GetInt64();

    private async Task OperateAsync(string request, string? body)
    {
        var operation = Text(await SendAsync(First, request, 202, body), "id");
        await Cluster.UntilAsync(async () =>
            Text(await SendAsync(First, $"GET /v1/operations/{operation}", 200), "state") == "done"
        );
    }
}
