using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using GrainDb.Silo.Tests.Servers;

namespace GrainDb.Silo.Tests.Backups;

/// <summary>Processes that back up to SeaweedFS or Azurite, and an operator with the commands of the manual.</summary>
public sealed class ScheduledBackupTests : BucketTestBase
{
    [LongFact]
    public async Task Three_moments_come_back_from_the_bucket_alone_after_a_kill_and_an_outage()
    {
        await using var store = await StartStoreAsync(
            ("BackupEvery", "10s"),
            ("BackupFullEvery", "40s"),
            ("BackupMegabytesPerSecond", "1")
        );
        await StartAsync("three processes", Variables);
        using (
            var body = new StringContent(
                """{"partitioning":"hash","partitions":8}""",
                Encoding.UTF8,
                "application/json"
            )
        )
            (await Http.PutAsync(UrlOf("/v1/keyspaces/shop"), body, Token)).EnsureSuccessStatusCode().Dispose();
        var (writes, moments) = (new ConcurrentQueue<(string Version, string Key, string Value)>(), new List<string>());
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        var load = LoadAsync();

        // Azure shows an upload only from its first block of 8 MiB on.
        var large = await FillAsync("default", store is S3Server ? 5 << 20 : 12 << 20);
        await NoteMomentAsync();
        await KillDuringUploadAsync(store);
        await NoteMomentAsync();
        await AwaitBackupAsync();

        store.Pause();
        var outage = Stopwatch.StartNew();
        await UntilAsync(async () =>
            outage.Elapsed.TotalMinutes >= 1 && (await StatusAsync())["lastError"] is not null
        );
        await NoteMomentAsync(); // so the cluster takes writes
        Assert.Matches($"last backup failed: {store.NamedAs}: .*no response", await RunAsync(1, "status"));
        Assert.Matches("graindb_backup_last_failure{.*cause=\"store\".*} 1", await GetAsync("/metrics", process: 2));
        store.Resume();
        var newest = await AwaitBackupAsync();
        if (store is S3Server) // Azure keeps the blocks of a failed upload for a week
            await UntilAsync(async () => await store.UploadsAsync() is []);
        pace.Dispose();
        await load;
        Assert.All(Processes, node => Assert.DoesNotMatch(store.Secrets, node.Output + node.Errors));
        Assert.Matches("is whole", await RunAsync(0, "backup", "verify", $"{store.Place}/{newest}.backup"));

        // Each new cluster has a schedule too, and puts its own backups beside the others.
        (Variables["GrainDb__BackupEvery"], Variables["GrainDb__BackupMegabytesPerSecond"]) = ("30m", "32");
        foreach (var moment in moments)
        {
            await KillAsync();
            Directory.Delete(DataDirectory, recursive: true);
            await StartAsync("one node", Variables);
            await UntilAsync(async () => (await StatusAsync())["newest"] is not null);
            await RunAsync(0, "restore", "latest", "--at", moment);
            var expected = writes
                .Where(write => string.CompareOrdinal(write.Version, moment) <= 0)
                .GroupBy(write => write.Key, (_, all) => all.Last())
                .ToList();
            Assert.Equal(expected.Count, (await JsonAsync("/v1/kv/shop?limit=1000"))["items"]!.AsArray().Count);
            foreach (var (version, key, value) in expected)
            {
                using var answer = await Http.GetAsync(UrlOf(key), Token);
                Assert.Equal((version, value), (VersionOf(answer), await answer.Content.ReadAsStringAsync(Token)));
            }

            await ReadBackAsync(large);
        }

        async Task LoadAsync()
        {
            for (var number = 0; await pace.WaitForNextTickAsync(Token); number++)
            {
                var (key, value) = ($"/v1/kv/shop/k{number % 199}", $"v{number}");
                writes.Enqueue((await PutAsync(key, Encoding.UTF8.GetBytes(value)), key, value));
            }
        }

        async Task NoteMomentAsync()
        {
            var wanted = writes.Count + 20;
            await UntilAsync(() => load.IsFaulted ? throw load.Exception : Task.FromResult(writes.Count >= wanted));
            moments.Add(writes.Last().Version);
        }
    }

    [LongTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Old_chains_go_but_not_those_of_another_database_or_an_operator(bool isInBucket)
    {
        await using var store = await StartStoreAsync(
            ("BackupEvery", "10s"),
            ("BackupFullEvery", "15s"),
            ("BackupKeep", "10s")
        );
        if (!isInBucket)
            Variables["GrainDb__Backups"] = "backups";
        await StartAsync("one node", Variables);
        var foreign = await AwaitBackupAsync();
        await KillAsync();
        Directory.Delete(DataDirectory, recursive: true);
        await StartAsync("one node", Variables);
        var first = await AwaitBackupAsync();
        await RunAsync(0, "backup", "--to", "auto-mine");

        await UntilAsync(async () => !(await NamesAsync()).Contains(first));

        Assert.Superset(new HashSet<string> { foreign, "auto-mine" }, await NamesAsync());
        var metrics = await GetAsync("/metrics");
        Assert.Matches("graindb_backup_restorable_from_seconds{.*} [1-9]", metrics);
        Assert.Matches("graindb_backup_at_risk{.*reason=\"missing\".*} 0", metrics); // pruning is no loss
        var own = (string)(await JsonAsync("/v1/admin/backups"))["backups"]![0]!["database"]!;
        Assert.Matches(own, await RunAsync(3, "restore", "latest", "-k", "default", "--as", "copy"));
        await RunAsync(0, "restore", "latest", "-k", "default", "--as", "copy", "--database", own);
        await GetAsync("/v1/kv/copy/mark");

        async Task<HashSet<string>> NamesAsync() =>
            [
                .. (await JsonAsync("/v1/admin/backups"))["backups"]!
                    .AsArray()
                    .Select(backup => (string)backup!["name"]!),
            ];
    }

    [LongFact]
    public async Task Ten_times_the_budget_fits_a_small_heap_and_an_idle_keyspace_adds_nothing()
    {
        await using var store = await StartStoreAsync(("MemoryMegabytes", "32"));
        Variables["DOTNET_GCHeapHardLimit"] = $"0x{192 << 20:X}";
        await StartAsync("one node", Variables);
        var written = await FillAsync("default", 320 << 20);

        Assert.InRange(await BackUpAsync("--to", "full"), 320 << 20, 330 << 20);
        Assert.Equal(0, await BackUpAsync("--to", "idle", "--since", "full"));

        await RunAsync(0, "restore", "idle", "-k", "default", "--as", "copy");
        await ReadBackAsync(written.ConvertAll(each => each with { Path = $"/v1/kv/copy/{each.Number}" }));
        await AssertNeverOutOfMemoryAsync();

        async Task<long> BackUpAsync(params string[] arguments)
        {
            var job = JsonNode.Parse(await RunAsync(0, ["backup", "--json", .. arguments]))!;
            var length = await store.LengthOfAsync($"shop/{job["backup"]}.backup");
            var took = (DateTimeOffset)job["endedAt"]! - (DateTimeOffset)job["startedAt"]!;
            TestContext.Current.TestOutputHelper!.WriteLine($"{job["backup"]}: {length} bytes in {took}");
            Assert.InRange(length - (long)job["bytes"]!, 0, 32 << 10);
            return (long)job["bytes"]!;
        }
    }

    [LongFact]
    public async Task Another_region_tells_an_admin_of_a_missing_bucket_until_it_is_there()
    {
        await using var store = await StartStoreAsync(("BackupEvery", "10s"));
        Variables["GrainDb__Backups"] = $"{store.Scheme}later";
        using var directory = new TemporaryDirectory();
        var port = TestPorts.TakeRow(2);
        await using var server = GrainDbProcess.Start(
            directory.Path,
            Variables,
            "--regions=eu,us",
            "--auth=keys",
            $"--http=http://127.0.0.1:{port}"
        );
        await UntilAsync(() =>
            Task.FromResult(server.Output.Split("graindb ready").Length > 2 && File.Exists(directory["data/admin.key"]))
        );
        var admin = (await File.ReadAllTextAsync(directory["data/admin.key"], Token)).Trim();
        await UntilAsync(async () => (await AskAsync(admin, "nodes"))["backups"]?["lastError"] is not null);
        var reader = (string)(await AskAsync(admin, "admin/keys", """{"name":"r","role":"reader"}"""))["key"]!;

        Assert.Matches($"no {store.BucketWord} 'later'", (string?)(await AskAsync(admin, "nodes"))["warnings"]![0]);
        Assert.Matches("failed: an API key .* why$", (string?)(await AskAsync(reader, "nodes"))["warnings"]![0]);
        await store.CreateBucketAsync("later");
        await UntilAsync(async () => (await AskAsync(reader, "nodes"))["backups"]!["newest"] is not null);
        Assert.Empty((await AskAsync(reader, "nodes"))["warnings"]!.AsArray());
        Assert.Single((await AskAsync(admin, "admin/backups"))["jobs"]!.AsArray().DistinctBy(job => $"{job!["node"]}"));

        async Task<JsonNode> AskAsync(string key, string path, string? body = null)
        {
            using var request = new HttpRequestMessage(
                body is null ? HttpMethod.Get : HttpMethod.Post,
                $"http://127.0.0.1:{port + 1}/v1/{path}"
            );
            request.Headers.Authorization = new("Bearer", key);
            request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json");
            using var answer = await Http.SendAsync(request, Token);
            return JsonNode.Parse(await answer.Content.ReadAsStringAsync(Token))!;
        }
    }

    /// <summary>
    /// The first node runs the schedule. It stands still for the last look, so its upload stays open.
    /// </summary>
    private Task KillDuringUploadAsync(BucketServer store) =>
        UntilAsync(async () =>
        {
            if (await store.UploadsAsync() is [])
                return false;
            Processes[0].Pause();
            var isOpen = await store.UploadsAsync() is not [];
            if (isOpen)
                Processes[0].Kill();
            else
                Processes[0].Resume();
            return isOpen;
        });
}
