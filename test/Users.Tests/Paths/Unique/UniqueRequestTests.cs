using GrainDb.Client;
using GrainDb.Client.Http;
using GrainDb.Client.Tests;
using GrainDb.Paths.Tests.Table;

namespace GrainDb.Paths.Tests.Unique;

/// <summary>The requests that the client sends under a unique rule, and what may happen between them.</summary>
public sealed class UniqueRequestTests : UniqueTest, IDisposable
{
    private readonly WatchedHandler _handler = new();
    private readonly GrainDbClient _db;
    private readonly Users _users;

    public UniqueRequestTests(ClusterFixture fixture)
        : base(fixture)
    {
        _db = new(new Transport(ClusterFixture.OptionsFor(fixture.Cluster), _handler, TimeProvider.System));
        _users = new Users(_db, Test).WithEmail();
    }

    public void Dispose()
    {
        _db.Dispose();
        _handler.Dispose();
    }

    [Fact]
    public async Task A_write_that_keeps_its_value_costs_at_most_one_read_more_than_without_the_rule()
    {
        var plain = new Users(_db, $"plain-{Test}");
        await _users.PutManyAsync(("ada", Ada), ("bob", Bob));
        await _users.PutAsync("eve", new("eve@"), TimeSpan.FromHours(1));
        var reservations = await ReservationVersionsAsync();

        Assert.Equal(["PUT"], await RequestsOfAsync(() => plain.PutAsync("ada", Ada)));
        Assert.Equal(["GET", "PUT"], await RequestsOfAsync(() => _users.PutAsync("ada", Ada with { Visits = 1 })));
        Assert.Equal(["GET", "PUT"], await RequestsOfAsync(() => _users.PutAsync("eve", new("eve@"), Ttl.Keep)));
        Assert.Equal(["GET", "PUT"], await RequestsOfAsync(() => _users.UpdateAsync("ada", _ => Ada)));
        Assert.Equal(["POST", "POST"], await RequestsOfAsync(() => _users.PutManyAsync(("ada", Ada), ("bob", Bob))));
        Assert.Equal(reservations, await ReservationVersionsAsync());

        // A begin and a commit. The rule's read travels with the begin.
        Assert.Equal(["POST", "POST"], await RequestsOfAsync(() => plain.TransactAsync(put => put("ada", Ada))));
        Assert.Equal(["POST", "POST"], await RequestsOfAsync(() => _users.TransactAsync(put => put("ada", Ada))));
        Assert.Equal(["GET", "GET", "POST"], await RequestsOfAsync(() => _users.PutAsync("new", new("new@"))));
    }

    [Fact]
    public async Task A_writer_that_is_overtaken_after_its_reads_is_refused() =>
        Assert.Equal(("rival", "rival:ada"), (await OvertakenAsync(), await ListAsync()));

#if DEBUG
    [Fact]
    public async Task Without_the_check_of_the_reservation_the_overtaken_writer_makes_a_duplicate()
    {
        GrainDb.Client.Core.Unique.UniqueFaults.ReservationUnchecked = true;

        Assert.Equal((null, "late:ada rival:ada"), (await OvertakenAsync(), await ListAsync()));
    }
#endif

    [Fact]
    public async Task A_write_that_keeps_its_value_notices_that_its_key_has_lost_it_meanwhile()
    {
        await _users.PutAsync("ada", Ada);
        BeforeFirstWrite(() => Open(Way.Client).PutManyAsync(("ada", Bob), ("eve", Ada)));

        Assert.Equal("eve", await _users.RefuserOfAsync(() => _users.PutAsync("ada", Ada)));
    }

    [Fact, OnlyInCi]
    public async Task A_put_does_not_bring_back_an_expired_owner_whose_value_another_has_taken()
    {
        var version = await _users.PutAsync("ada", Ada, TimeSpan.FromSeconds(1));
        BeforeFirstWrite(async () =>
        {
            await UntilExpiredAsync("ada", version);
            await Open(Way.Client).PutAsync("eve", Ada);
        });

        Assert.Equal("eve", await _users.RefuserOfAsync(() => _users.PutAsync("ada", Ada)));
    }

    [Fact]
    public async Task A_request_writes_the_reservation_of_a_key_that_could_expire_before_its_commit()
    {
        await _users.PutAsync("ada", Ada, TimeSpan.FromHours(1));

        var result = await _db.TransactAsync(new TransactionRequest().Put(_users.Own, KeyOf("ada"), Ada), Ending);

        Assert.Equal([result.Version!], await ReservationVersionsAsync());
    }

    [Fact]
    public async Task Verifying_keeps_a_dead_reservation_that_a_writer_takes_meanwhile()
    {
        await _users.PutAsync("ada", Ada);
        await DeleteAsync("ada");
        BeforeFirstWrite(() => Open(Way.Client).PutAsync("eve", Ada));

        Assert.Empty(await _users.VerifyAsync("email"));

        // Had it been deleted, the second pass would have written it anew.
        Assert.Equal([(await GetAsync("eve"))!.Version], await ReservationVersionsAsync());
    }

    [Fact]
    public async Task A_write_whose_answer_is_lost_takes_effect_once_and_is_no_duplicate_of_itself()
    {
        var lost = 0;
        await _users.VerifyAsync("email");
        _handler.Around = async (request, send) =>
        {
            var answer = await send();
            return request.Method == HttpMethod.Post && lost++ == 0 ? throw new IOException("reset") : answer;
        };

        var version = await _users.TryAddAsync("ada", Ada);

        Assert.Equal(2, lost);
        Assert.Equal(version, (await _users.Own.HistoryAsync(KeyOf("ada"), Ending).SingleAsync(Ending)).Version);
    }

    [Fact]
    public async Task A_repeated_request_fails_by_its_own_check_and_is_no_duplicate_of_its_first_attempt()
    {
        var signUps = _db.Keyspace<long>("default");
        Task<TransactionResult> SignUpAsync(int signUp, string id) =>
            _db.TransactAsync(
                new TransactionRequest()
                    .CheckExists(signUps, $"sign-ups/{Test}/{signUp}", exists: false)
                    .Put(signUps, $"sign-ups/{Test}/{signUp}", 1)
                    .Put(_users.Own, KeyOf(id), Ada),
                Ending
            );
        await SignUpAsync(1, "first");

        Assert.Equal([0], (await SignUpAsync(1, "repeated")).FailedChecks);
        await Assert.ThrowsAsync<DuplicateValueException>(() => SignUpAsync(2, "other"));
    }

    [Fact]
    public async Task A_request_keeps_its_own_results_and_can_hand_a_value_over()
    {
        var (users, numbers) = (_users.Own, _db.Keyspace<long>("default"));
        var version = await _users.PutAsync("ada", Ada);
        TransactionRequest HandOver(bool exists) =>
            new TransactionRequest()
                .CheckVersion(users, KeyOf("ada"), version)
                .CheckExists(users, KeyOf("eve"), exists)
                .Read(users, KeyOf("ada"))
                .Put(users, KeyOf("eve"), Ada)
                .Delete(users, KeyOf("ada"))
                .Increment(numbers, $"handed/{Test}");

        var failed = await _db.TransactAsync(HandOver(exists: true), Ending);
        BeforeFirstWrite(() => RewriteReservationAsync());
        var done = await _db.TransactAsync(HandOver(exists: false), Ending);

        Assert.Equal([1], failed.FailedChecks);
        Assert.Equal(
            (Ada, true, 1),
            (
                done.Get(users, KeyOf("ada"))!.Value,
                done.Existed(users, KeyOf("ada")),
                done.GetNumber(numbers, $"handed/{Test}")
            )
        );
        Assert.Equal(
            "eve",
            await _users.RefuserOfAsync(() => _db.TransactAsync(new TransactionRequest().Put(users, KeyOf("bob"), Ada)))
        );

        async Task RewriteReservationAsync()
        {
            var raw = Fixture.Client.Keyspace(Users.Keyspace);
            var reservation = await raw.ScanAsync(KeyRange.Prefix($"unique/{_users.Email}/")).SingleAsync(Ending);
            await raw.PutAsync(reservation.Key, reservation.Value, null, Ending);
        }
    }

    [Fact]
    public async Task A_lookup_costs_two_reads_and_follows_a_value_that_changes_its_owner_between_them()
    {
        await _users.PutAsync("ada", Ada);
        Assert.Equal(["GET", "GET"], await RequestsOfAsync(() => _users.FindAsync("email", Ada.Email)));
        _handler.Around = async (request, send) =>
        {
            if (request.RequestUri!.AbsolutePath.EndsWith("%2Fada", StringComparison.Ordinal))
                await Open(Way.TestCluster).PutManyAsync(("ada", Bob), ("eve", Ada));
            return await send();
        };

        Assert.Equal(new Key("eve"), (await _users.FindAsync("email", Ada.Email))?.Key);
    }

    [Fact, OnlyInCi]
    public async Task A_request_that_checks_the_versions_of_its_puts_can_have_a_thousand()
    {
        await _users.PutManyAsync([.. Enumerable.Range(0, 1000).Select(each => ($"{each}", new User($"{each}@")))]);
        var outdated = await CheckedPutsAsync(user => user with { Visits = 1 });
        await _users.PutAsync("0", new("other@"));

        Assert.Equal([0], (await _db.TransactAsync(outdated, Ending)).FailedChecks);

        var renaming = await CheckedPutsAsync(user => user with { Email = $"new{user.Email}" });
        var refusal = await Assert.ThrowsAsync<GrainDbException>(() => _db.TransactAsync(renaming, Ending));
        Assert.Equal("txn_too_large", refusal.Code);

        var keeping = await CheckedPutsAsync(user => user with { Visits = 1 });
        Assert.True((await _db.TransactAsync(keeping, Ending)).IsCommitted);

        async Task<TransactionRequest> CheckedPutsAsync(Func<User, User> change)
        {
            var request = new TransactionRequest();
            await foreach (var found in _users.Own.ScanAsync(KeyRange.Prefix(_users.Prefix)).WithCancellation(Ending))
                request
                    .CheckVersion(_users.Own, found.Key, found.Version)
                    .Put(_users.Own, found.Key, change(found.Value));
            return request;
        }
    }

    [Fact]
    public async Task A_rule_keeps_its_check_of_a_key_that_the_request_checks_for_something_else()
    {
        await _users.PutAsync("ada", Ada);
        var request = new TransactionRequest().CheckExists(_users.Own, KeyOf("ada")).Put(_users.Own, KeyOf("ada"), Ada);
        BeforeFirstWrite(() => Open(Way.Client).PutManyAsync(("ada", Bob), ("eve", Ada)));

        Assert.Equal("eve", await _users.RefuserOfAsync(() => _db.TransactAsync(request, Ending)));
    }

    [Fact]
    public async Task A_rule_keeps_its_check_if_the_request_expects_another_state_than_the_rule_has_read()
    {
        await _users.PutAsync("ada", Ada);
        var request = new TransactionRequest()
            .CheckExists(_users.Own, KeyOf("ada"), exists: false)
            .Put(_users.Own, KeyOf("ada"), Ada);
        BeforeFirstWrite(async () =>
        {
            await DeleteAsync("ada");
            await Open(Way.Client).PutAsync("eve", Ada);
        });

        Assert.Equal("eve", await _users.RefuserOfAsync(() => _db.TransactAsync(request, Ending)));
    }

    [Fact]
    public async Task Every_view_keeps_the_rule_and_it_binds_only_its_prefix()
    {
        await _users.PutAsync("ada", Ada);

        foreach (
            var view in new[]
            {
                _users.Own.In(new Session()),
                _users.Own.At(ReadLevel.NotOlderThan(TimeSpan.FromMinutes(1))),
            }
        )
            await Assert.ThrowsAsync<DuplicateValueException>(() => view.PutAsync(KeyOf("eve"), Ada, null, Ending));
        await Assert.ThrowsAsync<DuplicateValueException>(() =>
            _users.Own.TryLockAsync(KeyOf("eve"), Ada, null, Ending)
        );
        await _users.Own.PutAsync($"archive/{Test}", Ada, null, Ending);
    }

    [Fact]
    public void What_cannot_obey_a_rule_is_refused_before_anything_is_sent()
    {
        var seats = _db.Keyspace<long>("default").WithUnique("seat", "seats/", [seat => seat]);

        Assert.Throws<InvalidOperationException>(() => new TransactionRequest().Increment(seats, "seats/a"));
        Assert.Throws<InvalidOperationException>(() =>
            new TransactionRequest { IdempotencyKey = "k" }.Put(seats, "seats/a", 1)
        );
        new TransactionRequest { IdempotencyKey = "k" }
            .Put(seats, "a", 1)
            .Increment(seats, "b")
            .Delete(seats, "seats/a");
        foreach (var prefix in new[] { "", "u", "unique/", "unique/users/" })
            Assert.Throws<ArgumentException>("prefix", () => seats.WithUnique("other", prefix, [seat => seat]));
    }

    private Key KeyOf(string id) => _users.Prefix + id;

    private Task<string?> OvertakenAsync()
    {
        BeforeFirstWrite(() => Open(Way.TestCluster).PutAsync("rival", Ada));
        return _users.RefuserOfAsync(() => _users.PutAsync("late", Ada));
    }

    private void BeforeFirstWrite(Func<Task> meanwhile)
    {
        var writes = 0;
        _handler.Around = async (request, send) =>
        {
            if (request.Headers.Contains("Idempotency-Key") && writes++ == 0)
                await meanwhile();
            return await send();
        };
    }

    /// <summary>The methods of the requests for keys. In the background the client also asks for leaders.</summary>
    private async Task<List<string>> RequestsOfAsync(Func<Task> call)
    {
        List<string> methods = [];
        _handler.Around = (request, send) =>
        {
            if (
                request.RequestUri!.Segments
                is [_, _, "kv/" or "transact" or "txn" or "txn/", ..]
                    or [.., "unique-rules/", _]
            )
                methods.Add(request.Method.Method);
            return send();
        };
        await call();
        return [.. methods];
    }

    private async Task<List<string>> ReservationVersionsAsync() =>
        await Fixture
            .Client.Keyspace(Users.Keyspace)
            .ScanAsync(KeyRange.Prefix($"unique/{_users.Email}/"))
            .Select(each => each.Version)
            .ToListAsync(Ending);
}
