using GrainDb.Client;

namespace GrainDb.Paths.Tests.Hosts;

/// <summary>One <see cref="ShopRepository"/> serves a web application and a silo.</summary>
/// <param name="db">The client under test.</param>
/// <param name="otherHost">A client of the same database on the other host.</param>
public abstract class RepositoryTests(GrainDbClient db, GrainDbClient otherHost)
{
    private static readonly Article Apple = new("4001", "fruit", 30);

    private readonly string _name = Guid.NewGuid().ToString("N");

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private ShopRepository Shop => new(db, _name);

    private ShopRepository OtherHost => new(otherHost, _name);

    [Fact]
    public async Task A_key_is_added_once_and_replaced_with_a_version_of_either_host()
    {
        var first = await Shop.TryAddAsync("apple", Apple);
        Assert.Null(await Shop.TryAddAsync("apple", Apple with { Price = 1 }));

        var second = await OtherHost.TryReplaceAsync("apple", Apple with { Price = 31 }, first!);

        Assert.Null(await Shop.TryReplaceAsync("apple", Apple with { Price = 2 }, first!));
        Assert.NotNull(await Shop.TryReplaceAsync("apple", Apple with { Price = 32 }, second!));
        Assert.Equal(Apple with { Price = 32 }, await Shop.FindAsync("apple"));
        Assert.True(await Shop.RemoveAsync("apple"));
        Assert.False(await Shop.RemoveAsync("apple"));
        Assert.Null(await Shop.FindAsync("apple"));
    }

    [Fact]
    public async Task Transactions_move_and_sell_no_more_than_there_is()
    {
        Assert.Equal(5, await Shop.RestockAsync("cellar", 5));
        Assert.True(await Shop.TryMoveAsync("cellar", "shelf", 3));
        Assert.False(await Shop.TryMoveAsync("cellar", "shelf", 3));

        var sold = await Task.WhenAll(Enumerable.Range(0, 6).Select(_ => Shop.TrySellAsync("shelf")));

        Assert.Equal(3, sold.Count(isSold => isSold));
        Assert.Equal([2, 0], await Shop.ListStockAsync());
    }

    [Fact]
    public async Task A_query_uses_its_index_and_goes_on_from_the_cursor_of_either_host()
    {
        foreach (var price in (int[])[50, 10, 40, 20, 30])
            await Shop.TryAddAsync($"fruit{100 - price}", new($"{price}", "fruit", price));
        await Shop.TryAddAsync("milk", new("1", "dairy", 15));
        await Shop.CreateIndexAsync();

        var first = await Shop.BrowseAsync("fruit", cursor: null);
        var second = await OtherHost.BrowseAsync("fruit", first.Cursor);
        var third = await Shop.BrowseAsync("fruit", second.Cursor);

        Page<Article>[] pages = [first, second, third];
        Assert.Equal([10, 20, 30, 40, 50], pages.SelectMany(page => page.Items).Select(entry => entry.Value.Price));
        Assert.Equal(($"shelf-{_name}", null), (first.Index, third.Cursor));
        await Shop.DeleteIndexAsync();
        Assert.Equal(
            [new("dairy", 15), new("fruit", 150)],
            (await Shop.SumPricesByShelfAsync()).OrderBy(sum => sum.Value)
        );
    }

    [Fact]
    public async Task A_unique_value_has_one_owner_until_that_goes()
    {
        await OtherHost.TryAddAsync("apple", Apple);

        var refused = await Assert.ThrowsAsync<DuplicateValueException>(() => Shop.TryAddAsync("pear", Apple));

        Assert.Equal(new Key($"{_name}/articles/apple"), refused.Owner);
        Assert.Equal("apple", await Shop.FindSkuAsync(Apple.Barcode));
        await Shop.RemoveAsync("apple");
        await Shop.TryAddAsync("pear", Apple);
        Assert.Equal("pear", await Shop.FindSkuAsync(Apple.Barcode));
    }

    [Fact]
    public async Task Keys_go_with_their_lease_and_a_lock_has_one_holder_on_both_hosts()
    {
        await using var bob = await Shop.CheckInAsync("bob");
        await using (await Shop.CheckInAsync("ada"))
            Assert.Equal(["ada", "bob"], await Shop.ListPresentAsync());
        Assert.Equal(["bob"], await Shop.ListPresentAsync());

        var first = await OtherHost.TryOpenTillAsync("ada");
        Assert.Null(await Shop.TryOpenTillAsync("bob"));
        await first!.DisposeAsync();
        await using var second = await Shop.TryOpenTillAsync("bob");
        Assert.True(second!.Token > first.Token);
    }

    [Fact]
    public async Task The_history_has_each_version()
    {
        await Shop.TryAddAsync("apple", Apple);
        await Shop.SetPriceAsync("apple", 35);
        await Shop.RemoveAsync("apple");

        Assert.Equal([null, 35, 30], await Shop.GetPricesAsync("apple").ToListAsync(Ending));
    }

    [Fact]
    public async Task A_watch_has_each_later_change_and_goes_on_from_the_cursor_of_either_host()
    {
        var from = await Shop.TryAddAsync("apple", Apple);
        var watching = Shop.WatchPricesAsync(from!).Take(3).ToListAsync(Ending).AsTask();

        await Shop.SetPriceAsync("apple", 35);
        await Shop.TryAddAsync("pear", new("4002", "fruit", 40));
        await Shop.RemoveAsync("apple");

        var changes = await watching.WaitAsync(Hanging.Limit, Ending);
        Assert.Equal([("apple", 35), ("pear", 40), ("apple", null)], changes.Select(each => (each.Sku, each.Price)));
        Assert.Equal(changes[1], await OtherHost.WatchPricesAsync(changes[0].Cursor).FirstAsync(Ending));
    }

    [Fact]
    public async Task A_saga_completes_after_its_signal_or_is_undone()
    {
        await Shop.OrderAsync("paid", "apple", 3);
        await OtherHost.OrderAsync("paid", "apple", 3); // a repetition
        await Shop.OrderAsync("cancelled", "apple", 1);

        var paid = await Shop.PayAsync("paid").WaitAsync(Hanging.Limit, Ending);
        var cancelled = await Shop.CancelAsync("cancelled").WaitAsync(Hanging.Limit, Ending);

        Assert.Equal(("completed", "compensated"), (paid.Status, cancelled.Status));
        Assert.Equal(3, paid.Steps[0].Output?.GetProperty("pieces").GetInt32());
    }

    [Collection(nameof(Databases))]
    public sealed class OverHttp(Databases databases) : RepositoryTests(databases.Client, databases.InCluster);

    [Collection(nameof(Databases))]
    public sealed class InTestCluster(Databases databases) : RepositoryTests(databases.InCluster, databases.Client);

    [Collection(nameof(Databases))]
    public sealed class InSilo(Databases databases) : RepositoryTests(databases.InSilo, databases.Silo.HttpDb);
}
