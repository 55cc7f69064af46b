using System.Collections.Concurrent;
using System.Net;
using System.Text;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Leasing;
using GrainDb.Client.Http;
using GrainDb.Client.Remote;

namespace GrainDb.Client.Tests;

/// <summary>Leases, locks and leaders on a cluster. Their ttl is so long that no lease ends by itself.</summary>
public abstract class LockTests(ClusterFixture fixture)
{
    private static readonly TimeSpan Ttl = TimeSpan.FromHours(1);
    private static readonly TransactionOptions Snapshot = new() { Isolation = Isolation.Snapshot };

    private readonly GrainDbClient _db = fixture.Client;
    private readonly Keyspace<Blob> _keys = fixture.Client.Keyspace("default");

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Every_put_of_a_view_goes_with_its_lease_and_a_later_one_is_refused()
    {
        var lease = await _db.GrantLeaseAsync(Ttl, Ending);
        var leased = _keys.With(lease).In(new Session()).At(ReadLevel.Linearizable);
        var version = await _keys.PutAsync("leased/updated", "1", cancellationToken: Ending);
        await leased.PutAsync("leased/put", "1", cancellationToken: Ending);
        await leased.TryAddAsync("leased/added", "1", cancellationToken: Ending);
        await leased.TryUpdateAsync("leased/updated", "2", version, cancellationToken: Ending);
        var changed = await leased.UpdateAsync("leased/changed", _ => "1", cancellationToken: Ending);
        await leased.PutManyAsync([("leased/many", "1")], cancellationToken: Ending);
        await _db.TransactAsync(
            new TransactionRequest().Put(leased, "leased/request", "1").Put(_keys, "leased/stays", "1"),
            Ending
        );
        var rows = await _keys.ScanAsync(KeyRange.Prefix("leased/")).ToListAsync(Ending);
        Assert.NotNull(changed.LeaseDigest);
        Assert.Equal(changed.LeaseDigest, (await _keys.GetAsync("leased/put", Ending))!.LeaseDigest);
        Assert.Equal(
            [.. Enumerable.Repeat(changed.LeaseDigest, 5), null, changed.LeaseDigest],
            rows.Select(row => row.LeaseDigest)
        );

        await lease.DisposeAsync();

        var late = await Assert.ThrowsAsync<GrainDbException>(() =>
            leased.PutAsync("leased/late", "1", cancellationToken: Ending)
        );
        Assert.Equal(("lease_ended", Outcome.NotApplied), (late.Code, late.Outcome));
        var left = await _keys.ScanAsync(KeyRange.Prefix("leased/")).SingleAsync(Ending);
        Assert.Equal(new Key("leased/stays"), left.Key);
    }

    [Fact]
    public async Task A_write_that_cannot_belong_to_a_lease_refuses_its_view()
    {
        await using var lease = await _db.GrantLeaseAsync(Ttl, Ending);
        var leased = _keys.With(lease);

        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            leased.IncrementAsync("unleased", cancellationToken: Ending)
        );
        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            _db.TransactAsync(
                txn => txn.PutAsync(leased, "unleased", "1", cancellationToken: Ending),
                cancellationToken: Ending
            )
        );
        await Assert.ThrowsAsync<GrainDbException>(() => leased.PutAsync("unleased", "1", Ttl, Ending));
        Assert.Null(await _keys.GetAsync("unleased", Ending));
    }

    [Fact]
    public async Task A_renewal_tells_a_live_lease_from_one_that_somebody_has_ended()
    {
        await using var lease = await _db.GrantLeaseAsync(Ttl, Ending);
        var calls = _db.Backend.Leases;
        Assert.Equal(Renewal.Renewed, await calls.TryRenewAsync(lease.Id, Ttl, Ending));

        await calls.EndAsync(lease.Id, Ending);

        Assert.Equal(Renewal.Ended, await calls.TryRenewAsync(lease.Id, Ttl, Ending));
    }

    [Fact]
    public async Task Holders_take_turns()
    {
        const int Holders = 4;
        var tokens = new List<long>();

        await Task.WhenAll(Enumerable.Range(0, Holders).Select(_ => CountAsync())).WaitAsync(Hanging.Limit, Ending);

        Assert.Equal(Holders, (await _keys.GetAsync("turns/count", Ending))!.Value.Text.Length);
        Assert.Equal(tokens.Order(), tokens);

        async Task CountAsync()
        {
            await using var held = await _keys.LockAsync("turns", "me", Ttl, Ending);
            tokens.Add(held.Token);
            var count = (await _keys.GetAsync("turns/count", Ending))?.Value.Text;
            await _keys.PutAsync("turns/count", count + "|", cancellationToken: Ending);
        }
    }

    [Fact]
    public async Task An_earlier_holder_can_neither_write_nor_release()
    {
        var first = await _keys.LockAsync("fence", "first", Ttl, Ending);
        Assert.Null(await _keys.TryLockAsync("fence", "second", Ttl, Ending));
        Assert.True((await WriteAsync(first)).IsCommitted);
        await _keys.DeleteAsync("fence", Ending);
        await using var second = await _keys.TryLockAsync("fence", "second", Ttl, Ending);
        Assert.False(first.Lost.IsCancellationRequested);

        Assert.Equal([1], (await WriteAsync(first)).FailedChecks);

        Assert.True(first.Lost.IsCancellationRequested);
        await first.DisposeAsync();
        Assert.True((await WriteAsync(second!)).IsCommitted);

        Task<TransactionResult> WriteAsync(LockHandle held) =>
            _db.TransactAsync(
                new TransactionRequest()
                    .CheckExists(_keys, "fence/absent", exists: false)
                    .CheckHeld(held)
                    .Put(_keys, "fence/data", "1"),
                Ending
            );
    }

    [Fact]
    public async Task An_interactive_transaction_does_not_commit_if_its_lock_goes_after_the_check()
    {
        await using var held = await _keys.LockAsync("interactive", "me", Ttl, Ending);
        await _db.TransactAsync(txn => WriteAsync(txn, "held"), cancellationToken: Ending);
        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            _db.TransactAsync(txn => WriteAsync(txn, "snapshot"), Snapshot, Ending)
        );

        var refused = await Assert.ThrowsAsync<GrainDbException>(() =>
            _db.TransactAsync(
                async txn =>
                {
                    await WriteAsync(txn, "lost");
                    await Outside.RunAsync(() => _keys.DeleteAsync("interactive", Ending));
                },
                cancellationToken: Ending
            )
        );

        Assert.Equal(("version_mismatch", Outcome.NotApplied), (refused.Code, refused.Outcome));
        Assert.True(held.Lost.IsCancellationRequested);
        Assert.Equal("held", (await _keys.GetAsync("interactive/data", Ending))!.Value.Text);

        async Task WriteAsync(Transaction txn, string value)
        {
            await txn.CheckHeldAsync(held, Ending);
            await txn.PutAsync(_keys, "interactive/data", value, cancellationToken: Ending);
        }
    }

    [Fact]
    public async Task A_failed_check_that_nobody_awaits_commits_nothing()
    {
        await using var held = await _keys.LockAsync("unawaited", "me", Ttl, Ending);
        await _keys.PutAsync("unawaited", "another", cancellationToken: Ending);

        var refused = await Assert.ThrowsAsync<GrainDbException>(() =>
            _db.TransactAsync(
                txn =>
                {
                    _ = txn.CheckHeldAsync(held, Ending);
                    return txn.PutAsync(_keys, "unawaited/data", "1", cancellationToken: Ending);
                },
                cancellationToken: Ending
            )
        );

        Assert.Equal("version_mismatch", refused.Code);
        Assert.Null(await _keys.GetAsync("unawaited/data", Ending));
    }

    [Fact]
    public async Task A_leader_stands_again_after_a_loss_and_ends_with_its_work()
    {
        var tokens = new List<long>();

        await _keys.LeadAsync("lead", "me", Ttl, WorkAsync, Ending).WaitAsync(Hanging.Limit, Ending);

        Assert.Equal(3, tokens.Distinct().Count());
        Assert.Null(await _keys.GetAsync("lead", Ending));

        async Task WorkAsync(LockHandle held, CancellationToken lost)
        {
            tokens.Add(held.Token);
            if (tokens.Count == 3)
                return;
            await _keys.DeleteAsync("lead", Ending);
            if (tokens.Count == 1)
                await _db.TransactAsync(txn => txn.CheckHeldAsync(held, Ending), cancellationToken: Ending);
            await _db.TransactAsync(new TransactionRequest().CheckHeld(held), Ending);
            await Task.Delay(Timeout.Infinite, lost);
        }
    }

    [Fact]
    public async Task A_leader_releases_the_lock_when_its_work_throws_or_is_stopped()
    {
        await Assert.ThrowsAsync<FormatException>(() =>
            _keys.LeadAsync("stop", "me", Ttl, (_, _) => throw new FormatException(), Ending)
        );
        Assert.Null(await _keys.GetAsync("stop", Ending));

        using var stopping = new CancellationTokenSource();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            _keys.LeadAsync(
                "stop",
                "me",
                Ttl,
                (_, ending) => Task.WhenAll(stopping.CancelAsync(), Cancellation.OfAsync(ending)),
                stopping.Token
            )
        );
        Assert.Null(await _keys.GetAsync("stop", Ending));
    }

    [Fact]
    public async Task A_watcher_gets_the_present_leader_and_each_change()
    {
        var names = _db.Keyspace("default", ShopJson.Default.String);
        await using var leaders = names.WatchLeaderAsync("leader", Ending).GetAsyncEnumerator(Ending);
        Assert.Null(await NextAsync(leaders));

        await _keys.PutAsync("leader/longer", "no JSON", cancellationToken: Ending);
        await (await names.LockAsync("leader", "ada", Ttl, Ending)).DisposeAsync();
        await using var held = await names.LockAsync("leader", "bob", Ttl, Ending);

        Assert.Equal("ada", (await NextAsync(leaders))!.Value);
        Assert.Null(await NextAsync(leaders));
        Assert.Equal(await names.WatchLeaderAsync("leader", Ending).FirstAsync(Ending), await NextAsync(leaders));
    }

    [Fact]
    public async Task A_leader_that_releases_its_lock_and_returns_does_not_stand_again()
    {
        var terms = 0;

        await _keys.LeadAsync("resign", "me", Ttl, WorkAsync, Ending).WaitAsync(Hanging.Limit, Ending);

        Assert.Equal(2, terms);

        async Task WorkAsync(LockHandle held, CancellationToken lost)
        {
            Assert.InRange(++terms, 1, 2);
            if (terms == 1)
                held.NoteLoss(); // a release after a loss is still a loss
            await held.DisposeAsync();
        }
    }

    [Fact]
    public async Task The_check_of_a_lock_that_is_newer_than_the_snapshot_throws_and_keeps_the_lock()
    {
        LockHandle? held = null;

        var refused = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            _db.TransactAsync(
                async txn =>
                {
                    await txn.GetAsync(_keys, "newer", cancellationToken: Ending);
                    held ??= await _keys.LockAsync("newer", "me", Ttl, Ending);
                    await txn.CheckHeldAsync(held, Ending);
                },
                cancellationToken: Ending
            )
        );

        Assert.Contains("after the transaction's snapshot", refused.Message, StringComparison.Ordinal);
        Assert.False(held!.Lost.IsCancellationRequested);
        await held.DisposeAsync();
    }

    [Fact]
    public async Task The_renewal_of_a_lock_notices_that_its_key_was_deleted()
    {
        await using var lease = await _db.GrantLeaseAsync(Ttl, Ending);
        var token = Versions.ToNumber(await _keys.With(lease).PutAsync("renewed", "me", null, Ending));
        Assert.Equal(Renewal.Renewed, await RenewAsync());

        await _keys.DeleteAsync("renewed", Ending);

        Assert.Equal(Renewal.LockGone, await RenewAsync());

        Task<Renewal> RenewAsync() =>
            _db.Backend.Leases.TryRenewLockAsync(lease.Id, new("default", "renewed"), token, Ttl, Ending);
    }

    private static async Task<Entry<T>?> NextAsync<T>(IAsyncEnumerator<Entry<T>?> leaders)
    {
        Assert.True(await leaders.MoveNextAsync().AsTask().WaitAsync(Hanging.Limit, Ending));
        return leaders.Current;
    }

    private Transport Connect(Wire wire) => new(ClusterFixture.OptionsFor(fixture.Cluster), wire, TimeProvider.System);

    /// <summary>Names each request by its method and route, and can change its answer.</summary>
    private sealed class Wire() : DelegatingHandler(new SocketsHttpHandler { UseProxy = false })
    {
        private readonly TaskCompletionSource _watching = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Func<string, HttpResponseMessage, HttpResponseMessage> Change { get; init; } = (_, answer) => answer;

        /// <summary>Whether a renewal tells nothing of the lock's key, as when the node cannot read it.</summary>
        public bool HidesLockKeys { get; init; }

        /// <summary>Without the attempts that a busy cluster asked to repeat.</summary>
        public ConcurrentQueue<string> Answered { get; } = new();

        /// <summary>Completes when a feed is open.</summary>
        public Task Watching => _watching.Task;

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            var name = $"{request.Method} {request.RequestUri!.AbsolutePath.Split('/')[2]}";
            if (HidesLockKeys && name == "POST leases")
                request.RequestUri = new(request.RequestUri.GetLeftPart(UriPartial.Path));

            var answer = await base.SendAsync(request, cancellationToken);
            if (answer.StatusCode is HttpStatusCode.TooManyRequests or >= HttpStatusCode.InternalServerError)
                return answer;
            Answered.Enqueue(name);
            answer = Change(name, answer);
            if (name == "GET watch" && answer.IsSuccessStatusCode)
                _watching.TrySetResult();
            return answer;
        }
    }

    [Collection(nameof(SiloFixture))]
    public sealed class InSilo(SiloFixture silos) : LockTests(silos);

    public sealed class OverHttp(ClusterFixture cluster) : LockTests(cluster)
    {
        [Theory]
        [InlineData(false)]
        [InlineData(true)]
        public async Task The_renewal_of_a_lock_notices_a_put_and_a_delete_of_its_key(bool isUnread)
        {
            var wire = new Wire { HidesLockKeys = isUnread };
            using var transport = Connect(wire);
            var (calls, key) = (new HttpLeases(transport), new Key($"renewed/{isUnread} &+ä"));
            var id = await calls.GrantAsync(Ttl, new("default", key), Ending);
            var token = Versions.ToNumber(await _keys.WithLease(id).PutAsync(key, "me", cancellationToken: Ending));

            Assert.Equal(Renewal.Renewed, await RenewAsync());
            await _keys.PutAsync(key, "me", cancellationToken: Ending);
            Assert.Equal(Renewal.LockGone, await RenewAsync());
            await _keys.DeleteAsync(key, Ending);
            Assert.Equal(Renewal.LockGone, await RenewAsync());
            await calls.EndAsync(id, Ending);
            Assert.Equal(Renewal.Ended, await RenewAsync());

            // A read would take from the rate of the API key.
            Assert.Equal(isUnread, wire.Answered.Contains("GET kv", StringComparer.Ordinal));

            Task<Renewal> RenewAsync() => calls.TryRenewLockAsync(id, new("default", key), token, Ttl, Ending);
        }

        [Fact]
        public async Task A_waiter_follows_the_feed_of_its_key_alone_and_gets_a_higher_token()
        {
            var wire = new Wire();
            using var other = new GrainDbClient(Connect(wire));
            var first = await _keys.LockAsync("wait", "no number", Ttl, Ending);
            await _keys.PutAsync("wait/longer", "1", cancellationToken: Ending);

            var waiting = other.Keyspace("default", ShopJson.Default.Int64).LockAsync("wait", 2, Ttl, Ending);
            await wire.Watching.WaitAsync(Hanging.Limit, Ending);
            await _keys.DeleteAsync("wait/longer", Ending);
            await first.DisposeAsync();

            await using var second = await waiting.WaitAsync(Hanging.Limit, Ending);
            Assert.True(second.Token > first.Token);
            Assert.Equal($"{second.Token:x16}", (await _keys.GetAsync("wait", Ending))!.Version);
            Assert.Equal(
                ["POST leases", "PUT kv", "DELETE leases", "GET kv", "GET watch", "POST leases", "PUT kv"],
                wire.Answered
            );
        }

        [Fact]
        public async Task An_attempt_that_is_cancelled_after_its_put_leaves_no_lock()
        {
            using var giveUp = new CancellationTokenSource();
            var wire = new Wire
            {
                Change = (request, answer) =>
                {
                    if (request != "PUT kv")
                        return answer;
                    giveUp.Cancel();
                    throw new OperationCanceledException(giveUp.Token);
                },
            };
            using var other = new GrainDbClient(Connect(wire));

            await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
                other.Keyspace("default").LockAsync("cancelled", "me", Ttl, giveUp.Token)
            );

            var versions = await _keys.HistoryAsync("cancelled", Ending).ToListAsync(Ending);
            Assert.Equal([true, false], versions.Select(version => version.IsDeleted));
        }

        [Fact]
        public async Task A_leader_waits_out_an_outage_but_not_a_refusal()
        {
            var outages = 1;
            var wire = new Wire
            {
                // As after the time limit: the outcome is unknown, and the client does not repeat it.
                Change = (request, answer) => request == "PUT kv" && outages-- > 0 ? throw Unanswered() : answer,
            };
            using var other = new GrainDbClient(Connect(wire));
            var hasLed = false;

            await other
                .Keyspace("default")
                .LeadAsync("outage", "me", Ttl, (_, _) => Task.FromResult(hasLed = true), Ending);
            var refused = await Assert.ThrowsAsync<GrainDbException>(() =>
                other.Keyspace("missing").LeadAsync("outage", "me", Ttl, (_, _) => Task.CompletedTask, Ending)
            );

            Assert.True(hasLed);
            Assert.Equal("keyspace_not_found", refused.Code);

            static GrainDbException Unanswered() => new(Failure.Unanswered("Nobody answered."));
        }

        [Fact]
        public async Task A_watcher_whose_changes_are_gone_reads_again_and_repeats_nothing()
        {
            var compactions = 2;
            var wire = new Wire
            {
                Change = (request, answer) =>
                {
                    if (request != "GET watch" || compactions-- <= 0)
                        return answer;
                    answer.Dispose();
                    return new(HttpStatusCode.Gone)
                    {
                        Content = new StringContent(
                            """{"code":"cursor_compacted","outcome":"notApplied"}""",
                            Encoding.UTF8,
                            "application/problem+json"
                        ),
                    };
                },
            };
            using var other = new GrainDbClient(Connect(wire));
            await using var leaders = other
                .Keyspace("default")
                .WatchLeaderAsync("gone", Ending)
                .GetAsyncEnumerator(Ending);
            Assert.Null(await NextAsync(leaders));
            var held = await _keys.LockAsync("gone", "ada", Ttl, Ending);

            Assert.Equal("ada", (await NextAsync(leaders))!.Value.Text);
            var next = NextAsync(leaders);
            await wire.Watching.WaitAsync(Hanging.Limit, Ending);
            await held.DisposeAsync();

            Assert.Null(await next);
            Assert.Equal(3, wire.Answered.Count(request => request == "GET kv"));
        }

        [Fact]
        public async Task A_lease_is_lost_as_soon_as_its_client_is_disposed()
        {
            Lease lease;
            using (var other = new GrainDbClient(Connect(new Wire())))
                lease = await other.GrantLeaseAsync(Ttl, Ending);

            Assert.True(lease.Lost.IsCancellationRequested);
            await lease.DisposeAsync();
        }
    }
}
