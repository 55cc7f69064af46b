using System.Diagnostics;
using System.Net;
using GrainDb.Engine.Backups;
using GrainDb.Engine.Wal;
using GrainDb.Silo.Tests.Servers;

namespace GrainDb.Silo.Tests.Backups;

/// <summary>Disks that are put back, damaged files, deleted keyspaces, and stores that fail.</summary>
public sealed class DisasterTests : BucketTestBase
{
    [LongFact]
    public async Task After_disks_are_put_back_no_backup_continues_what_they_lack()
    {
        await using var store = await StartStoreAsync(("BackupEvery", "10s"));
        await StartAsync("one node", Variables);
        await PutAsync("/v1/kv/default/b", [1]);
        await AwaitBackupAsync();
        await KillAsync();
        await using (var copy = GrainDbProcess.StartThrough(["cp", "-a", ".", "../copy"], DataDirectory, Variables))
            await copy.EndsWellAsync(Token);
        await StartAsync("one node", Variables);
        await PutAsync("/v1/kv/default/a", [1]);
        await SendAsync("DELETE", "/v1/kv/default/b");
        var abandoned = await AwaitBackupAsync();
        await KillAsync();
        Directory.Delete(DataDirectory, recursive: true);
        Directory.Move(Path.GetFullPath("../copy", DataDirectory), DataDirectory);

        await StartAsync("one node", Variables);
        await PutAsync("/v1/kv/default/c", [1]);
        var scheduled = await AwaitBackupAsync();
        await SaveAsync("mine", since: abandoned);

        await RunAsync(0, "restore", scheduled, "-k", "default", "--as", "scheduled");
        await RunAsync(0, "restore", "mine", "-k", "default", "--as", "mine");
        Assert.Equal(("b c mark", "b c mark"), (await KeysAsync("scheduled"), await KeysAsync("mine")));
    }

    [LongFact]
    public async Task Damage_fails_only_the_restore_that_needs_it_and_ends_the_chain()
    {
        using var directory = new TemporaryDirectory();
        var backups = new BackupDirectory(new NativeFileSystem(), directory.Path);
        (Variables["GrainDb__Backups"], Variables["GrainDb__BackupEvery"]) = (directory.Path, "10s");
        await StartAsync("one node", Variables);
        await SendAsync("PUT", "/v1/kv/cache/a", "1");
        await SendAsync("PUT", "/v1/keyspaces/shop", "{}");
        await PutAsync("/v1/kv/shop/a", [1]);
        var first = await AwaitBackupAsync();
        await SendAsync("PUT", "/v1/kv/cache/b", "1");
        await AwaitBackupAsync();
        foreach (var file in backups.ChainOf(backups.Open(first)))
        {
            var bytes = await File.ReadAllBytesAsync(directory[file.FileName], Token);
            foreach (
                var part in file.Manifest.Parts.Where(part =>
                    part is { Keyspace.Name: "cache" or "shop", Blocks.Length: > 0 }
                )
            )
                bytes[part.Blocks.Offset + part.Blocks.Length - 1] ^= 1;
            await File.WriteAllBytesAsync(directory[file.FileName], bytes, Token);
        }

        await RunAsync(0, "restore", "latest", "-k", "cache", "--as", "sound");
        Assert.Matches("is damaged", await RunAsync(3, "restore", "latest", "-k", "shop", "--as", "damaged"));

        await AwaitBackupAsync();
        await RunAsync(0, "restore", "latest", "-k", "shop", "--as", "again");
        Assert.Equal("a", await KeysAsync("again"));
    }

    [LongFact]
    public async Task The_moment_before_a_deletion_comes_back_although_the_store_was_away()
    {
        await using var store = await StartStoreAsync(("BackupEvery", "30m"));
        await StartAsync("one node", Variables);
        await UntilAsync(async () => (await StatusAsync())["newest"] is not null);
        await SendAsync("PUT", "/v1/keyspaces/orders", "{}");
        await PutAsync("/v1/kv/orders/o1", [1]);
        var before = await PutAsync("/v1/kv/orders/o2", [1]);
        store.Relay.Refuses = _ => StoreRelay.SlowDown;

        await RunAsync(0, "keyspace", "delete", "orders", "--confirm", "orders");
        await GetAsync("/v1/keyspaces/orders", HttpStatusCode.NotFound);
        store.Relay.Refuses = null;

        await RunAsync(0, "restore", "latest", "-k", "orders", "--at", before);
        Assert.Equal("o1 o2", await KeysAsync("orders"));
        Variables.Remove("GrainDb__BackupEvery");
        await ReplaceClusterAsync();
        await RunAsync(0, "restore", "latest");
        Assert.DoesNotMatch("orders", await GetAsync("/v1/keyspaces"));
        await SendAsync("PUT", "/v1/keyspaces/orders", "{}"); // an empty one makes room
        await RunAsync(0, "restore", "latest", "--at", before);
        Assert.Equal("o1 o2", await KeysAsync("orders"));
    }

    [LongFact]
    public async Task The_last_state_of_a_deleted_eventual_keyspace_comes_back_although_the_store_was_away()
    {
        await using var store = await StartStoreAsync(("BackupEvery", "30m"));
        await StartAsync("one node", Variables);
        await UntilAsync(async () => (await StatusAsync())["newest"] is not null);
        await SendAsync("PUT", "/v1/keyspaces/carts", """{"family":"eventual"}""");
        await SendAsync("PUT", "/v1/kv/carts/c1", "last");
        var before = await PutAsync("/v1/kv/default/mark", [1]);
        store.Relay.Refuses = _ => StoreRelay.SlowDown;

        await RunAsync(0, "keyspace", "delete", "carts", "--confirm", "carts");
        Assert.Matches("keyspace_not_found", await GetAsync("/v1/kv/carts/c1", HttpStatusCode.NotFound));
        store.Relay.Refuses = null;

        await RunAsync(0, "restore", "latest", "-k", "carts");
        Assert.Equal("last", await GetAsync("/v1/kv/carts/c1"));
        Variables.Remove("GrainDb__BackupEvery");
        await ReplaceClusterAsync();
        await RunAsync(0, "restore", "latest", "--at", before);
        Assert.Equal("last", await GetAsync("/v1/kv/carts/c1"));
    }

    [LongFact]
    public async Task While_full_backups_fail_the_chain_goes_on_and_the_status_tells()
    {
        await using var store = await StartStoreAsync(("BackupEvery", "10s"), ("BackupFullEvery", "25s"));
        await StartAsync("one node", Variables);
        await SendAsync("PUT", "/v1/keyspaces/short", """{"retention":"1m"}""");
        await FillAsync("default", 10 << 20);
        await AwaitBackupAsync();
        store.Relay.Refuses = request => request.ContentLength >= 8 << 20 ? new(400, "InvalidPart") : null;
        await UntilAsync(async () => (await StatusAsync())["lastError"] is not null);
        var moment = await PutAsync("/v1/kv/short/a", [1]);
        await SendAsync("DELETE", "/v1/kv/short/a");

        await AwaitBackupAsync();

        Assert.Matches("InvalidPart", (string?)(await StatusAsync())["lastError"]);
        await RunAsync(0, "restore", "latest", "-k", "short", "--as", "copy", "--at", moment);
        Assert.Equal("a", await KeysAsync("copy"));
        Assert.Single((await JsonAsync("/v1/admin/backups"))["spans"]!.AsArray());
        store.Relay.Refuses = null;
        await UntilAsync(async () => (await StatusAsync())["lastError"] is null);
    }

    /// <summary>The rest of each answer comes only after a put and a get, so a node that waits never gets it.</summary>
    [LongFact]
    public async Task A_restore_outlasts_ten_seconds_of_503_and_clients_wait_for_no_answer_of_the_store()
    {
        await using var store = await StartStoreAsync();
        await StartAsync("one node", Variables);
        var written = await FillAsync("default", 20 << 20);
        (store.Relay.OneIn, store.Relay.BetweenHalves) = (15, ServeAsync);
        await SaveAsync("full", since: null);
        var outage = new Lazy<Stopwatch>(Stopwatch.StartNew);
        var servedInOutage = 0;
        store.Relay.Refuses = _ =>
            store.Relay.Downloaded > 15 << 20
            && (outage.Value.Elapsed.TotalSeconds < 10 || Volatile.Read(ref servedInOutage) < 20)
                ? StoreRelay.SlowDown
                : null;

        var restore = RunAsync(0, "restore", "full", "-k", "default", "--as", "copy");
        var times = new List<double>();
        await UntilAsync(async () =>
        {
            var watch = Stopwatch.StartNew();
            await ServeAsync();
            times.Add(watch.Elapsed.TotalMilliseconds);
            if (outage.IsValueCreated)
                Interlocked.Increment(ref servedInOutage);
            return restore.IsCompleted;
        });
        await restore;

        TestContext.Current.TestOutputHelper!.WriteLine(
            $"a put and a get: {times.Average():F0} ms, at most {times.Max():F0} ms"
        );
        Assert.True(outage.IsValueCreated);
        await ReadBackAsync(written.ConvertAll(each => each with { Path = $"/v1/kv/copy/{each.Number}" }));

        async Task ServeAsync()
        {
            await SendAsync("PUT", "/v1/kv/default/served", "1");
            await SendAsync("GET", "/v1/kv/default/served");
        }
    }
}
