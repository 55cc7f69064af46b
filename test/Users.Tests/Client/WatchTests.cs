namespace GrainDb.Client.Tests;

public abstract class WatchTests(ClusterFixture fixture)
{
    private readonly Keyspace<Blob> _texts = fixture.Client.Keyspace("default");

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_watch_continues_a_scan_without_a_gap()
    {
        await _texts.PutAsync("watch/a", "1", cancellationToken: Ending);
        var scan = _texts.ScanAsync(KeyRange.Prefix("watch/"));
        var first = Assert.Single(await scan.ToListAsync(Ending));
        var second = await _texts.PutAsync("watch/a", "2", TimeSpan.FromHours(1), Ending);
        await _texts.PutAsync("other", "3", cancellationToken: Ending);
        await _texts.DeleteAsync("watch/a", Ending);

        var changes = await _texts.WatchAsync("watch/", scan.ReadTimestamp, Ending).Take(2).ToListAsync(Ending);

        Assert.Equal(["2", null], changes.Select(change => change.IsDeleted ? null : change.Value.Text));
        Assert.Equal([first.Version, second], changes.Select(change => change.PreviousVersion));
        Assert.NotNull(changes[0].ExpiresAt);
        var again = await _texts.WatchAsync("watch/", changes[0].Cursor, Ending).FirstAsync(Ending);
        Assert.Equal(changes[1].Cursor, again.Cursor);
    }

    [Fact, OnlyInCi]
    public async Task Progress_comes_after_the_earlier_changes_and_a_watch_continues_from_it()
    {
        var from = await _texts.PutAsync("quiet", "", cancellationToken: Ending);
        await _texts.PutAsync("quiet/a", "1", cancellationToken: Ending);
        await _texts.PutAsync("quiet", "outside of the prefix", cancellationToken: Ending);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Ending);
        limit.CancelAfter(Hanging.Limit);
        var events = _texts.WatchWithProgressAsync("quiet/", from, limit.Token).SkipWhile(next => next.Change is null);

        var found = await events.DistinctBy(next => next.Cursor).Take(2).ToListAsync(Ending);

        Assert.Equal(("quiet/a", found[0].Cursor), (found[0].Change!.Key.ToString(), found[0].Change!.Cursor));
        Assert.Null(found[1].Change);
        await _texts.PutAsync("quiet/b", "2", cancellationToken: Ending);
        Assert.Equal("quiet/b", (await _texts.WatchAsync("quiet/", found[1].Cursor, Ending).FirstAsync(Ending)).Key);
    }

    [Fact]
    public async Task An_expiry_is_a_delete_for_a_waiting_watch_and_for_one_that_continues()
    {
        var second = TimeSpan.FromSeconds(1);
        var from = await _texts.PutAsync("expiry", "", cancellationToken: Ending);
        var watching = _texts.WatchAsync("expiry/", from, Ending).Take(4).ToListAsync(Ending);
        var put = (
            await fixture.Client.TransactAsync(
                new TransactionRequest().Put(_texts, "expiry/a", "1", second).Put(_texts, "expiry/b", "1", second),
                Ending
            )
        ).Version;

        var changes = await watching;

        Assert.Equal(
            [("expiry/a", true, true, put), ("expiry/b", true, true, put)],
            changes[2..]
                .Select(change => (change.Key.ToString(), change.IsDeleted, change.IsExpired, change.PreviousVersion))
        );
        Assert.Null(await _texts.GetAsOfAsync("expiry/a", changes[2].Version, Ending));
        for (var i = 0; i < 3; i++)
            Assert.Equal(
                changes[i + 1].Cursor,
                (await _texts.WatchAsync("expiry/", changes[i].Cursor, Ending).FirstAsync(Ending)).Cursor
            );
    }

    [Fact, OnlyInCi]
    public async Task More_keys_than_one_answer_holds_expire_at_once_and_in_order()
    {
        string[] keys = [.. Enumerable.Range(0, 2100).Select(number => $"mass/{number:d4}")];
        var request = new TransactionRequest();
        foreach (var key in keys)
            request.Put(_texts, key, "1", TimeSpan.FromSeconds(1));
        var put = (await fixture.Client.TransactAsync(request, Ending)).Version;

        var changes = await _texts.WatchAsync("mass/", put, Ending).Take(keys.Length).ToListAsync(Ending);

        Assert.Equal(keys, changes.Where(change => change.IsExpired).Select(change => change.Key.ToString()));
    }

    [Fact]
    public async Task A_watch_without_a_prefix_has_all_keys()
    {
        var from = await _texts.PutAsync("all/1", "1", cancellationToken: Ending);
        await _texts.PutAsync("all/2", "2", cancellationToken: Ending);

        Assert.True(
            await _texts
                .WatchAsync(from: from, cancellationToken: Ending)
                .AnyAsync(change => change.Key == "all/2", Ending)
        );
    }

    [Fact]
    public async Task A_watch_goes_on_behind_a_value_of_another_type()
    {
        var orders = fixture.Client.Keyspace("default", ShopJson.Default.Order);
        var before = await _texts.PutAsync("types", "", cancellationToken: Ending);
        await _texts.PutAsync("types/1", "no order", cancellationToken: Ending);
        await orders.PutAsync("types/2", new Order("Ada", 2), cancellationToken: Ending);

        var wrong = await Assert.ThrowsAsync<ValueFormatException>(async () =>
            await orders.WatchAsync("types/", before, Ending).FirstAsync(Ending)
        );
        var next = await orders.WatchAsync("types/", wrong.Cursor, Ending).FirstAsync(Ending);

        Assert.Equal(new Key("types/1"), wrong.Key);
        Assert.Equal("Ada", next.Value!.Customer);
        await Assert.ThrowsAsync<ValueFormatException>(async () =>
            await orders.ScanAsync(KeyRange.Prefix("types/")).FirstAsync(Ending)
        );
    }

    [Fact]
    public async Task A_watch_that_the_database_refuses_ends()
    {
        var exception = await Assert.ThrowsAsync<GrainDbException>(async () =>
            await _texts.WatchAsync(from: "nonsense", cancellationToken: Ending).FirstAsync(Ending)
        );

        Assert.Equal("invalid_request", exception.Code);
    }

    [Fact]
    public async Task A_watch_ends_with_its_token()
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(Ending);
        var next = _texts.WatchAsync("never/", cancellationToken: ending.Token).FirstAsync(Ending).AsTask();

        await ending.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => next);
    }

    [Collection(nameof(SiloFixture))]
    public sealed class InSilo(SiloFixture silos) : WatchTests(silos);

    public sealed class OverHttp(ClusterFixture cluster) : WatchTests(cluster);
}
