using GrainDb.Client.Core.Leasing;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Transactions;
using GrainDb.Server.Leasing;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Server.Tests;

/// <summary>What a silo does in its own way. The client's tests have the logic that both share.</summary>
[Collection(nameof(UserSilo))]
public sealed class LocalLockTests(UserSilo silo)
{
    private static readonly TimeSpan Ttl = TimeSpan.FromHours(1);

    private readonly LocalKeyspace<string> _keys = silo.Db.Keyspace<string>("default");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Every_put_of_a_view_goes_with_its_lease_and_a_later_one_is_refused()
    {
        var lease = await silo.Db.GrantLeaseAsync(Ttl, Token);
        var leased = _keys.With(lease);
        var version = await _keys.PutAsync("leased/updated", "1", cancellationToken: Token);
        await leased.PutAsync("leased/put", "1", cancellationToken: Token);
        await leased.TryAddAsync("leased/added", "1", cancellationToken: Token);
        await leased.TryUpdateAsync("leased/updated", "2", version, cancellationToken: Token);
        var changed = await leased.UpdateAsync("leased/changed", _ => "1", cancellationToken: Token);
        await leased.PutManyAsync([("leased/many", "1")], cancellationToken: Token);
        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            silo.Db.TransactAsync(txn => txn.PutAsync(leased, "leased/txn", "1"), cancellationToken: Token)
        );
        Assert.Equal(5, await _keys.ScanAsync("leased/", Token).CountAsync(Token));
        Assert.NotNull(changed.LeaseDigest);
        Assert.Equal(changed.LeaseDigest, (await _keys.GetAsync("leased/put", Token))!.LeaseDigest);
        Assert.True(
            await _keys.ScanAsync("leased/", Token).AllAsync(row => row.LeaseDigest == changed.LeaseDigest, Token)
        );

        await lease.DisposeAsync();

        var late = await Assert.ThrowsAsync<GrainDbException>(() =>
            leased.PutAsync("leased/late", "1", cancellationToken: Token)
        );
        Assert.Equal(ErrorCode.LeaseEnded, late.Failure.Code);
        Assert.Empty(await _keys.ScanAsync("leased/", Token).ToListAsync(Token));
    }

    [Fact]
    public async Task A_renewal_tells_a_live_lease_from_one_that_somebody_has_ended()
    {
        await using var lease = await silo.Db.GrantLeaseAsync(Ttl, Token);
        var calls = new NodeLeaseCalls(
            ActivatorUtilities.CreateInstance<NodeAccess>(silo.Get<IServiceProvider>(), TimeSpan.FromSeconds(60))
        );
        Assert.Equal(Renewal.Renewed, await calls.TryRenewAsync(lease.Id, Ttl, Token));

        Assert.Null(await silo.Get<ILeaseStore>().EndAsync(lease.Id, TimeSpan.FromSeconds(60), Token));

        Assert.Equal(Renewal.Ended, await calls.TryRenewAsync(lease.Id, Ttl, Token));
    }

    [Fact]
    public async Task The_renewal_of_a_lock_notices_that_its_key_was_deleted()
    {
        var calls = new NodeLeaseCalls(
            ActivatorUtilities.CreateInstance<NodeAccess>(silo.Get<IServiceProvider>(), TimeSpan.FromSeconds(60))
        );
        var key = new LockKey("default", "renewed"u8.ToArray());
        await using var lease = await silo.Db.GrantLeaseAsync(Ttl, Token);
        var token = (long)(await _keys.With(lease).PutAsync("renewed", "me", cancellationToken: Token)).Value;
        Assert.Equal(Renewal.Renewed, await calls.TryRenewLockAsync(lease.Id, key, token, Ttl, Token));

        await _keys.DeleteAsync("renewed", cancellationToken: Token);

        Assert.Equal(Renewal.LockGone, await calls.TryRenewLockAsync(lease.Id, key, token, Ttl, Token));
    }

    [Fact]
    public async Task A_watcher_sees_the_lock_go_to_a_waiter_with_a_higher_token()
    {
        var first = await _keys.LockAsync("wait", "ada", Ttl, Token);
        await using var leaders = _keys.WatchLeaderAsync("wait", Token).GetAsyncEnumerator(Token);
        Assert.Equal("ada", await NextAsync());
        var waiting = _keys.LockAsync("wait", "bob", Ttl, Token);
        Assert.Null(await _keys.TryLockAsync("wait", "eve", Ttl, Token));
        await _keys.PutAsync("wait/longer", "eve", cancellationToken: Token);

        await first.DisposeAsync();

        await using var second = await waiting.WaitAsync(Hanging.Limit, Token);
        Assert.True(second.Token > first.Token);
        Assert.Null(await NextAsync());
        Assert.Equal("bob", await NextAsync());
        Assert.Equal((ulong)second.Token, leaders.Current!.Version.Value);

        async Task<string?> NextAsync()
        {
            Assert.True(await leaders.MoveNextAsync().AsTask().WaitAsync(Hanging.Limit, Token));
            return leaders.Current?.Value;
        }
    }

    [Fact]
    public async Task The_check_of_a_lock_that_is_newer_than_the_snapshot_throws_and_keeps_the_lock()
    {
        LocalLockHandle? held = null;

        var refused = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            silo.Db.TransactAsync(
                async txn =>
                {
                    await txn.GetAsync(_keys, "newer");
                    held ??= await _keys.LockAsync("newer", "me", Ttl, Token);
                    await txn.CheckHeldAsync(held);
                },
                IsolationLevel.Serializable,
                Token
            )
        );

        Assert.Contains("after the transaction's snapshot", refused.Message, StringComparison.Ordinal);
        Assert.False(held!.Lost.IsCancellationRequested);
        await held.DisposeAsync();
    }

    [Fact]
    public async Task A_leader_whose_lock_goes_after_the_check_commits_nothing_and_stands_again()
    {
        var terms = 0;

        await _keys.LeadAsync("lead", "me", Ttl, WorkAsync, Token).WaitAsync(Hanging.Limit, Token);

        Assert.Equal("lead/2", (await _keys.ScanAsync("lead", Token).SingleAsync(Token)).Key);

        async Task WorkAsync(LocalLockHandle held, CancellationToken lost)
        {
            terms++;
            await Assert.ThrowsAsync<InvalidOperationException>(() =>
                silo.Db.TransactAsync(txn => txn.CheckHeldAsync(held), cancellationToken: Token)
            );
            await silo.Db.TransactAsync(
                async txn =>
                {
                    _ = txn.CheckHeldAsync(held); // the commit waits for it
                    await txn.PutAsync(_keys, $"lead/{terms}", "written");
                    if (terms == 1)
                        await _keys.DeleteAsync("lead", Token);
                },
                IsolationLevel.Serializable,
                Token
            );
        }
    }
}
