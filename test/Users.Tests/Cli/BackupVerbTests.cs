using GrainDb.Grains.Node;
using GrainDb.Interfaces.Backups;
using GrainDb.Server;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cli.Tests;

/// <summary>Has a node of its own, because a backup reads the keyspaces of all tests.</summary>
public sealed class BackupVerbTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("graindb-test-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public async Task A_users_silo_backs_up_by_itself_and_the_status_tells_how_that_goes()
    {
        var directory = Path.Combine(_root, "backups");
        await using var cluster = await GrainDbCluster.StartAsync(
            new()
            {
                Nodes = 1,
                ConfigureNode = silo =>
                    silo.AddGrainDb(options =>
                        (options.BackupDirectory, options.BackupEvery) = (directory, TimeSpan.FromHours(2))
                    ),
            }
        );
        var user = new User(cluster.Nodes[0].Address.ToString());
        var backups = cluster.Nodes[0].Services.GetRequiredService<IBackups>();
        using var limit = new CancellationTokenSource(Hanging.Limit);
        using var poll = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (backups.GetStatus()?.Newest is null)
            await poll.WaitForNextTickAsync(limit.Token);
        Assert.Matches(
            @"old: auto-.* every 2 h\.\s+Warning: .* retention of default",
            (await user.SucceedsAsync("status")).Text
        );

        // An eventual keyspace is saved again only after a change.
        var since = backups.GetStatus()!.Newest!;
        foreach (
            var (name, value) in ((string, string?)[])
                [("a", "blue"), ("b", null), ("c", null), ("d", "pink"), ("e", null)]
        )
        {
            if (value is not null)
                await user.SucceedsAsync("put", name, value, "-k", "cache");
            await user.SucceedsAsync("backup", "--to", name, "--since", since);
            var file = await File.ReadAllTextAsync(Path.Combine(directory, $"{since = name}.backup"), limit.Token);
            Assert.Equal(value is not null, file.Contains("blue", StringComparison.Ordinal));
        }

        var restored = await user.SucceedsAsync("restore", "latest", "-k", "cache", "--as", "copy");
        Assert.Matches("from e", restored.Text);
        Assert.DoesNotMatch("Warning", restored.Errors);
        Assert.Matches("pink", (await user.SucceedsAsync("get", "d", "-k", "copy")).Text);

        var members = await user.SucceedsAsync("restore", "latest", "-k", "default", "--as", "orleans-members");
        Assert.Matches("Warning: .*graindb delete --keyspace orleans-members --prefix", members.Errors);

        Directory.Delete(directory, recursive: true);
        await File.WriteAllTextAsync(directory, "no directory", limit.Token);
        await user.FailsAsync(3, "failed", "backup");
        Assert.Matches("Warning: the last backup failed: .*backups", (await user.SucceedsAsync("status")).Text);
    }

    [Fact]
    public async Task An_operator_backs_up_verifies_and_restores_and_is_told_what_is_wrong()
    {
        await using var cluster = await GrainDbCluster.StartAsync(new() { Nodes = 1 });
        var user = new User(cluster.Nodes[0].Address.ToString());
        var offline = new User("no address");
        await user.FailsAsync(3, "--backups DIR", "backup");
        var directory = cluster.Nodes[0].Services.GetRequiredService<NodeOptions>().BackupDirectory = Path.Combine(
            _root,
            "backups"
        );
        var (first, second) = (Path.Combine(directory, "first.backup"), Path.Combine(directory, "second.backup"));

        await user.SucceedsAsync("put", "color", "red");
        await user.SucceedsAsync("put", "color", "green");
        await user.SucceedsAsync("backup", "--to", "first", "--no-history");
        await user.SucceedsAsync("put", "color", "blue");
        await user.SucceedsAsync("backup", "--to", "second", "--since", "first");
        Assert.DoesNotContain(
            "green",
            await File.ReadAllTextAsync(second, TestContext.Current.CancellationToken),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "in 2 files",
            (await offline.SucceedsAsync("backup", "verify", second)).Text,
            StringComparison.Ordinal
        );
        await user.SucceedsAsync("restore", "second", "-k", "default", "--as", "copy");
        Assert.Equal(
            (await user.SucceedsAsync("history", "color", "--limit", "2")).Text,
            (await user.SucceedsAsync("history", "color", "-k", "copy")).Text
        );

        await user.FailsAsync(3, "no such keyspace", "backup", "--leave-out", "cahce");
        await user.SucceedsAsync("backup", "--to", "part", "--since", "second", "--leave-out", "default,cache");
        Assert.Matches("part .* cache,default", (await user.SucceedsAsync("backup", "list")).Text);
        await user.FailsAsync(3, "no keyspace 'default'", "restore", "part", "-k", "default", "--as", "none");

        // No job begins, so the warnings come before the request.
        var refused = await user.FailsAsync(3, "'default' has keys", "restore", "second");
        Assert.Matches("(?s)second holder.*can take effect again.*has keys", refused.Errors);
        await user.FailsAsync(3, "never overwritten", "backup", "--to", "first");
        await user.FailsAsync(3, "not a path", "backup", "--to", "../outside");
        await user.FailsAsync(3, "not a path", "backup", "--since", "../backups/first");
        await user.FailsAsync(3, "not a path", "restore", first);
        await user.FailsAsync(3, "belong to the system", "restore", "first", "-k", "default", "--as", "system.mine");

        var bytes = await File.ReadAllBytesAsync(first, TestContext.Current.CancellationToken);
        bytes[20] ^= 1;
        foreach (
            var (content, words) in ((byte[], string)[])
                [(bytes, "first.backup is damaged"), (bytes[..^100], "first.backup is cut short")]
        )
        {
            await File.WriteAllBytesAsync(first, content, TestContext.Current.CancellationToken);
            await offline.FailsAsync(1, words, "backup", "verify", second);
            await user.FailsAsync(3, words, "restore", "second", "-k", "default", "--as", "broken");
        }

        Assert.Contains(
            "has no backups",
            (await user.SucceedsAsync("backup", "list")).Errors,
            StringComparison.Ordinal
        );
    }
}
