using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace GrainDb.Server.Tests;

[Collection(nameof(UserSilo))]
public sealed class ManyKeysTests(UserSilo silo)
{
    private readonly LocalKeyspace<int> _numbers = silo.Db.Keyspace<int>("default");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task More_rows_than_a_batch_are_stored_counted_paged_and_deleted()
    {
        var range = LocalKeyRange.Prefix("many/");
        var rows = Enumerable.Range(0, 2100).Select(i => ($"many/{i:0000}", i));

        Assert.Equal(2102, await _numbers.PutManyAsync([.. rows, ("many/2099", -1), ("many0", 1)], null, Token));

        Assert.Equal(2100, await _numbers.CountAsync(range, Token));
        Assert.Equal(2, await _numbers.CountAsync(LocalKeyRange.Between("many/0001", "many/0003"), Token));
        Assert.Equal(
            [7, null, -1, 7],
            (await _numbers.GetManyAsync(["many/0007", "many/none", "many/2099", "many/0007"], Token)).Select(entry =>
                entry?.Value
            )
        );
        Assert.Equal("many/2099", await _numbers.ScanKeysAsync(range.Reversed(), Token).FirstAsync(Token));
        var first = await _numbers.ScanPageAsync(range, 2, cancellationToken: Token);

        Assert.Equal(2100, await _numbers.DeleteRangeAsync(range, Token));

        Assert.True(await _numbers.ExistsAsync("many0", Token));
        Assert.False(await _numbers.ExistsAsync("many/2000", Token));
        var second = await _numbers.ScanPageAsync(range, 3, first.Cursor, Token);
        Assert.Equal([0, 1, 2, 3, 4], first.Items.Concat(second.Items).Select(entry => entry.Value));
    }

    [Theory, OnlyInCi]
    [InlineData(KeyspacePartitioning.Range)]
    [InlineData(KeyspacePartitioning.Hash)]
    public async Task A_count_goes_on_behind_its_short_first_page(KeyspacePartitioning partitioning)
    {
        const int Keys = 25_000;
        var name = $"counted-{(int)partitioning}";
        byte[][] splitKeys =
        [
            [.. "a"u8],
            [.. "k/2"u8],
            [.. "k/7"u8],
            [.. "z"u8],
        ];
        await silo.Db.CreateKeyspaceAsync(
            new KeyspaceDescriptor
            {
                Name = name,
                Partitioning = partitioning,
                Partitions = splitKeys.Length + 1,
                SplitKeys = partitioning == KeyspacePartitioning.Range ? splitKeys : [],
            },
            Token
        );
        var numbers = silo.Db.Keyspace<int>(name);
        var rows = Enumerable.Range(0, Keys).Select(i => ($"k/{i}", i));
        await numbers.PutManyAsync([.. rows, ("k", 0), ("k0", 0), ("z", 0)], null, Token);

        Assert.Equal(Keys, await numbers.CountAsync(LocalKeyRange.Prefix("k/").Reversed(), Token));
        Assert.Equal(Keys + 3, await numbers.CountAsync(LocalKeyRange.All, Token));
    }

    [Fact, OnlyInCi]
    public async Task A_failed_batch_says_how_many_rows_are_stored()
    {
        var bytes = silo.Db.Keyspace("default");
        (string, byte[])[] rows = [("partly/1", [1]), ("partly/2", [2]), ("partly/3", new byte[2 << 20])];

        var failure = await Assert.ThrowsAsync<GrainDbException>(() => bytes.PutManyAsync(rows, null, Token));

        Assert.Equal((ErrorCode.ValueTooLarge, 2), (failure.Failure.Code, failure.Stored));
    }

    [Fact]
    public async Task Only_All_deletes_all_keys_and_a_deleted_keyspace_is_no_longer_listed()
    {
        await silo.Db.CreateKeyspaceAsync("doomed", Token);
        var doomed = silo.Db.Keyspace<int>("doomed");
        await doomed.PutAsync("key", 1, cancellationToken: Token);

        foreach (var mistake in new[] { LocalKeyRange.Prefix(""), LocalKeyRange.Between("a", "") })
            await Assert.ThrowsAsync<GrainDbException>(() => doomed.DeleteRangeAsync(mistake, Token));
        Assert.Equal(1, await doomed.DeleteRangeAsync(LocalKeyRange.All, Token));
        Assert.Contains(await silo.Db.ListKeyspacesAsync(Token), keyspace => keyspace.Name == "doomed");
        await silo.Db.DeleteKeyspaceAsync("doomed", Token);

        Assert.DoesNotContain(await silo.Db.ListKeyspacesAsync(Token), keyspace => keyspace.Name == "doomed");
    }

    [Fact]
    public async Task Split_keys_may_come_in_any_order()
    {
        await silo.Db.CreateKeyspaceAsync("months", Token);

        await silo.Db.SetSplitKeysAsync("months", ["m", "c", "m"], Token);

        var months = (await silo.Db.ListKeyspacesAsync(Token)).Single(keyspace => keyspace.Name == "months");
        Assert.Equal(["c"u8.ToArray(), "m"u8.ToArray()], months.SplitKeys);
        await silo.Db.DeleteKeyspaceAsync("months", Token);
    }

    [Fact]
    public async Task Updates_at_the_same_time_all_count_and_keep_the_expiry_of_the_first()
    {
        var first = await _numbers.UpdateAsync("updated", _ => 1, TimeSpan.FromHours(1), Token);

        await Task.WhenAll(
            Enumerable.Range(0, 8).Select(_ => _numbers.UpdateAsync("updated", entry => entry!.Value + 1, null, Token))
        );

        var last = await _numbers.GetAsync("updated", Token);
        Assert.NotNull(first.ExpiresAt);
        Assert.Equal((9, first.ExpiresAt), (last!.Value, last.ExpiresAt));
    }

    [Fact]
    public async Task The_node_check_is_healthy_once_the_node_is_ready()
    {
        await silo.Db.WaitUntilReadyAsync(Token);
        var collection = new ServiceCollection().AddLogging().AddSingleton(silo.Db);
        collection.AddHealthChecks().AddGrainDbNodeCheck();
        await using var services = collection.BuildServiceProvider();

        var report = await services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Token);

        Assert.Equal(HealthStatus.Healthy, report.Entries["graindb-node"].Status);
    }
}
