using System.Security.Cryptography;
using GrainDb.Client;
using GrainDb.Client.Tests;
using GrainDb.Paths.Tests.Table;
using GrainDb.Updates;

namespace GrainDb.Paths.Tests.Unique;

/// <summary>What a unique rule does alike in the client and in a silo.</summary>
public sealed class UniqueValueTests(ClusterFixture fixture) : UniqueTest(fixture)
{
    [Theory, MemberData(nameof(Ways))]
    public async Task Every_write_refuses_a_value_that_the_other_path_has_reserved(Way way)
    {
        var (users, shouted) = (Open(way), new User("ADA@example.org"));
        await Open(way == Way.Client ? Way.TestCluster : Way.Client).PutAsync("ada", Ada);
        var version = await users.PutAsync("bob", Bob);

        Func<Task>[] writes =
        [
            () => users.PutAsync("bob", shouted),
            () => users.TryAddAsync("eve", shouted),
            () => users.TryUpdateAsync("bob", shouted, version),
            () => users.UpdateAsync("bob", _ => shouted),
            () => users.UpdateOrSkipAsync("eve", _ => shouted),
            () => users.PutManyAsync(("dan", new("dan@example.org")), ("eve", shouted)),
            () =>
                users.TransactAsync(async put =>
                {
                    await put("dan", new("dan@example.org"));
                    await put("eve", shouted);
                }),
        ];

        foreach (var write in writes)
            Assert.Equal("ada", await users.RefuserOfAsync(write));
        Assert.Equal(("ada:ada bob:bob", 2), (await ListAsync(), await CountReservationsAsync()));
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_condition_that_does_not_hold_is_a_no_and_reserves_nothing(Way way)
    {
        var users = Open(way);
        var first = await users.TryAddAsync("ada", Ada);
        var second = await users.TryUpdateAsync("ada", Ada with { Visits = 1 }, first!);

        Assert.Null(await users.TryAddAsync("ada", Bob));
        Assert.Null(await users.TryUpdateAsync("ada", Bob, first!));
        Assert.Null(await users.TryUpdateAsync("eve", Ada, first!));
        Assert.Equal((second, 1), ((await GetAsync("ada"))!.Version, await CountReservationsAsync()));
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_change_a_deletion_and_the_end_of_a_lease_each_free_the_value(Way way)
    {
        var users = Open(way);
        await users.PutAsync("1", Ada);
        await users.PutAsync("1", Bob);
        await users.PutAsync("2", Ada);
        await DeleteAsync("2");
        var (lease, digest) = await users.LeaseAsync("3", Ada);

        Assert.NotNull(digest);
        Assert.Equal(digest, (await GetAsync("3"))!.LeaseDigest);
        Assert.Equal("3", await users.RefuserOfAsync(() => users.PutAsync("1", Ada)));
        await lease.DisposeAsync();
        await users.PutAsync("4", Ada);
        Assert.Equal("1:bob 4:ada", await ListAsync());
    }

    [Theory, MemberData(nameof(Ways)), OnlyInCi]
    public async Task A_transaction_does_not_bring_back_an_expired_owner_whose_value_another_has_taken(Way way)
    {
        var (users, attempts) = (Open(way), 0);
        var version = await users.PutAsync("ada", Ada, TimeSpan.FromSeconds(1));

        var refuser = await users.RefuserOfAsync(() =>
            users.TransactAsync(async put =>
            {
                await put("ada", Ada with { Visits = 1 });
                if (attempts++ > 0)
                    return;
                await UntilExpiredAsync("ada", version);
                await Outside.RunAsync(() => users.PutAsync("eve", Ada));
            })
        );

        Assert.Equal(("eve", "eve:ada"), (refuser, await ListAsync()));
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task Null_and_a_member_that_is_not_stored_reserve_nothing(Way way)
    {
        var users = Open(way)
            .With("unstored", user => user.Unstored)
            .With("pair", user => user.Visits, user => user.Nick);
        var nobody = new User(Email: null) { Unstored = "same" };

        await users.PutManyAsync(("1", nobody), ("2", nobody));
        await users.PutAsync("3", nobody);

        Assert.Equal(("1: 2: 3:", 0), (await ListAsync(), await CountReservationsAsync()));
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task Each_of_several_rules_holds_and_a_refusal_by_one_reserves_nothing_for_another(Way way)
    {
        var users = Open(way).With("nick", user => user.Nick, user => user.Visits);
        await users.PutAsync("ada", Ada with { Nick = "a1", Visits = 1 });

        Assert.Equal(
            "ada",
            await users.RefuserOfAsync(() => users.PutAsync("bob", Bob with { Nick = "a1", Visits = 1 }), "nick")
        );
        Assert.Equal(1, await CountReservationsAsync());
        await users.PutAsync("bob", Bob with { Nick = "a", Visits = 11 });
        await users.PutAsync("ada", Ada with { Nick = "z", Visits = 1 });
        Assert.Equal("ada", await users.RefuserOfAsync(() => users.PutAsync("eve", Ada)));
        Assert.Equal("ada", await users.RefuserOfAsync(() => users.PutAsync("eve", new(null, "z", 1)), "nick"));
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_batch_can_swap_values_but_not_give_one_to_two_keys(Way way)
    {
        var (users, eve) = (Open(way), new User("eve@example.org"));
        await users.PutManyAsync(("1", Ada), ("2", Bob));

        await users.PutManyAsync(("1", Bob), ("2", Ada));

        Assert.Equal("3", await users.RefuserOfAsync(() => users.PutManyAsync(("3", eve), ("4", eve))));
        Assert.Equal("1", await users.RefuserOfAsync(() => users.PutManyAsync(("0", Bob), ("1", Bob))));
        await users.PutManyAsync(("3", Ada), ("2", new(Email: null)));
        Assert.Equal("1:bob 2: 3:ada", await ListAsync());
        Assert.Equal("3", await users.RefuserOfAsync(() => users.PutAsync("2", Ada)));
    }

    [Theory, MemberData(nameof(Ways)), OnlyInCi]
    public async Task More_rows_than_a_request_can_check_are_stored_taken_over_and_verified(Way way)
    {
        var users = Open(way).With("nick", user => user.Nick);
        (string, User)[] Rows(string kind) =>
            [.. Enumerable.Range(0, 700).Select(each => ($"{kind}{each}", new User($"{each}@", $"{each}")))];
        await users.PutManyAsync(Rows("old"));
        await Unbound.Own.DeleteRangeAsync(KeyRange.Prefix(users.Prefix), Ending);

        await users.PutManyAsync(Rows("new"));
        var refusal = await Assert.ThrowsAsync<DuplicateValueException>(() =>
            users.PutManyAsync([.. Rows("new")[..250], .. Rows("x")[^1..]])
        );
        await SuspendAsync();
        await SuspendAsync("nick");
        await Unbound.PutManyAsync(Rows("same"));

        Assert.Equal(
            (users.Email, $"{users.Prefix}new699", $"{users.Prefix}x699"),
            (refusal.Name, $"{refusal.Owner}", $"{refusal.Key}")
        );
        Assert.Equal(200L, refusal.Data["Stored"]);
        Assert.Equal(700, (await users.VerifyAsync("email")).Count());
    }

    [Theory, MemberData(nameof(Ways)), OnlyInCi]
    public async Task Values_that_one_request_cannot_read_are_verified(Way way)
    {
        var large = new string('x', 1_000_000);
        await Unbound.PutManyAsync([
            .. Enumerable.Range(0, 18).Select(each => ($"{each}", new User($"{each}@", large))),
        ]);

        Assert.Empty(await Open(way).VerifyAsync("email"));

        Assert.Equal(18, await CountReservationsAsync());
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_transaction_judges_each_put_by_its_own_earlier_writes_also_if_it_awaits_none(Way way)
    {
        var (users, eve) = (Open(way), new User("eve@example.org"));
        await users.PutManyAsync(("1", Ada), ("2", Bob));

        Assert.Equal("3", await users.RefuserOfAsync(() => HastilyAsync(("3", eve), ("4", eve))));
        Assert.Equal("2", await users.RefuserOfAsync(() => HastilyAsync(("1", Bob), ("2", Ada))));
        Assert.Equal("3", await users.RefuserOfAsync(() => HastilyAsync(("1", eve), ("3", Ada), ("1", Ada))));
        await HastilyAsync(("2", null), ("1", Bob), ("2", Ada));

        Assert.Equal("1:bob 2:ada", await ListAsync());
        Assert.Equal("1", await users.RefuserOfAsync(() => users.PutAsync("3", Bob)));

        Task HastilyAsync(params (string Id, User? User)[] puts) =>
            users.TransactAsync(put =>
            {
                foreach (var (id, user) in puts)
                    _ = put(id, user);
                return Task.CompletedTask;
            });
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_snapshot_transaction_runs_again_if_the_former_owner_takes_the_value_back(Way way)
    {
        var (users, attempts) = (Open(way), 0);
        await users.PutAsync("ada", Ada);
        await users.PutAsync("ada", Bob);

        var refuser = await users.RefuserOfAsync(() =>
            users.TransactAsync(async put =>
            {
                await put("eve", Ada);
                if (attempts++ == 0)
                    await Outside.RunAsync(() => users.PutAsync("ada", Ada));
            })
        );

        Assert.Equal(("ada", "ada:ada"), (refuser, await ListAsync()));
    }

    [Fact]
    public async Task Of_64_writers_on_both_paths_exactly_one_gets_an_address()
    {
        Users[] paths = [Open(Way.Client), Open(Way.TestCluster)];

        var refusers = await Task.WhenAll(
            Enumerable
                .Range(0, 64)
                .Select(writer =>
                {
                    var (users, id) = (paths[writer % 2], $"{writer}");
                    return users.RefuserOfAsync(() =>
                        writer % 8 < 2 ? users.TransactAsync(put => put(id, Ada)) : users.PutAsync(id, Ada)
                    );
                })
        );

        var winner = Assert.Single(refusers.Index(), each => each.Item is null).Index;
        Assert.Equal([$"{winner}"], refusers.OfType<string>().Distinct());
        Assert.Equal($"{winner}:ada", await ListAsync());
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task Verifying_reserves_old_values_names_duplicates_and_deletes_dead_reservations(Way way)
    {
        var users = Open(way);
        await users.PutManyAsync(("changed", new("old@")), ("deleted", new("gone@")), ("owner", Bob));
        await users.PutAsync("changed", new("new@"));
        await DeleteAsync("deleted");
        await SuspendAsync();
        await Unbound.PutManyAsync(("1", Ada), ("2", Ada), ("3", Bob), ("4", new(Email: null)), ("5", new("gone@")));

        Assert.Equal(["2=1", "3=owner"], await users.VerifyAsync("email"));

        Assert.Equal(4, await CountReservationsAsync());
        Assert.Equal("1", await users.RefuserOfAsync(() => users.PutAsync("6", Ada)));
        Assert.Equal("5", await users.RefuserOfAsync(() => users.PutAsync("6", new("gone@"))));
        await DeleteAsync("1");
        await DeleteAsync("3");
        Assert.Empty(await users.VerifyAsync("email"));
        Assert.Equal("2", await users.RefuserOfAsync(() => users.PutAsync("6", Ada)));
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_transaction_can_keep_a_duplicate_from_before_the_rule_unless_its_key_expires(Way way)
    {
        var users = Open(way).With("nick", user => user.Nick);
        await Unbound.PutManyAsync(("1", Ada), ("2", Ada), ("3", Bob));
        await Unbound.PutAsync("4", Ada, TimeSpan.FromHours(1));
        await users.VerifyAsync("email");
        await users.VerifyAsync("nick");

        await users.TransactAsync(async put =>
        {
            await put("2", Ada with { Visits = 1 });
            await put("2", Ada with { Nick = "two" });
        });

        Assert.Equal(new Key("1"), (await users.FindAsync("email", Ada.Email))?.Key);
        Assert.Equal(new Key("2"), (await users.FindAsync("nick", "two"))?.Key);
        foreach (var id in new[] { "3", "4", "5" })
            Assert.Equal("1", await users.RefuserOfAsync(() => users.TransactAsync(put => put(id, Ada))));
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_transaction_does_not_bring_back_a_duplicate_that_was_corrected_meanwhile(Way way)
    {
        var (users, attempts) = (Open(way), 0);
        await Unbound.PutManyAsync(("1", Ada), ("2", Ada));
        await users.VerifyAsync("email");

        var refuser = await users.RefuserOfAsync(() =>
            users.TransactAsync(async put =>
            {
                await put("2", Ada with { Visits = 1 });
                if (attempts++ == 0)
                    await Outside.RunAsync(() => users.PutAsync("2", Bob));
            })
        );

        Assert.Equal(("1", 1, "1:ada 2:bob"), (refuser, attempts, await ListAsync()));
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task Verifying_leaves_other_keys_beside_the_reservations_alone(Way way)
    {
        await Unbound.Own.PutAsync($"unique/{Unbound.Email}/ada@example.org", Ada, null, Ending);

        await Open(way).VerifyAsync("email");

        Assert.Equal(1, await CountReservationsAsync());
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_put_replaces_a_value_of_another_type_but_takes_nothing_from_one(Way way)
    {
        var users = Open(way);
        await users.PutAsync("ada", Ada);
        await SendAsync(HttpMethod.Put, $"/v1/kv/{Users.Keyspace}/{users.Prefix}ada?unique={users.Email}", "[]");

        var unread = await Assert.ThrowsAnyAsync<FormatException>(() => users.PutAsync("eve", Ada));
        await users.PutAsync("ada", Ada);

        Assert.Contains($"'{users.Prefix}ada'", unread.Message, StringComparison.Ordinal);
        Assert.Equal("ada:ada", await ListAsync());
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_rule_with_the_name_of_another_neither_takes_nor_deletes_its_reservations(Way way)
    {
        var users = Open(way);
        var admins = Unbound.Own.WithUnique(users.Email, $"admins/{Test}/", [user => user.Email]);
        await admins.PutAsync($"admins/{Test}/ada", Ada, null, Ending);

        var put = await Assert.ThrowsAsync<InvalidOperationException>(() => users.PutAsync("ada", Ada));
        await Assert.ThrowsAsync<InvalidOperationException>(() => users.VerifyAsync("email"));

        Assert.Contains("same name", put.Message, StringComparison.Ordinal);
        Assert.Equal(("", 1), (await ListAsync(), await CountReservationsAsync()));
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_rule_that_cannot_work_says_why(Way way)
    {
        Assert.Throws<ArgumentException>("name", () => Open(way).WithEmail());
        Assert.Throws<ArgumentException>("name", () => Bare(way).With("a/b", user => user.Email));
        Assert.Throws<ArgumentException>("fields", () => Bare(way).With("none"));
        await Assert.ThrowsAsync<ArgumentException>("name", () => Open(way).VerifyAsync("other"));
        await Assert.ThrowsAsync<NotSupportedException>(() => Bare(way).With("whole", user => user).PutAsync("1", Ada));
        await Assert.ThrowsAsync<NotSupportedException>(() =>
            Bare(way).With("bytes", _ => new Key(new byte[] { 0xff })).PutAsync("1", Ada)
        );
        var failed = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            Bare(way).With("nick", user => user.Nick!.Trim()).PutAsync("1", Ada)
        );

        Assert.Contains("?.", failed.Message, StringComparison.Ordinal);
        Assert.Equal("", await ListAsync());
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_reservation_has_the_documented_key_and_value(Way way)
    {
        var (local, id) = (new DateTimeOffset(2027, 1, 4, 10, 0, 0, TimeSpan.FromHours(1)), new Guid(Test));
        await Open(way)
            .With(
                "all",
                _ => "ä",
                _ => -7,
                _ => 1.50m,
                _ => true,
                _ => DayOfWeek.Friday,
                _ => id,
                _ => 'c',
                _ => local,
                _ => local.UtcDateTime.ToLocalTime(),
                _ => local.DateTime,
                _ => new DateOnly(2027, 1, 4),
                _ => new TimeOnly(9, 30),
                _ => new Key("users/ä")
            )
            .PutAsync("ada", Ada);
        string[] texts =
        [
            "ä",
            "-7",
            "1.5",
            "true",
            "5",
            $"{id}",
            "c",
            "2027-01-04T09:00:00.0000000Z",
            "2027-01-04T09:00:00.0000000Z",
            "2027-01-04T10:00:00.0000000",
            "2027-01-04",
            "09:30:00.0000000",
            "users/ä",
        ];
        var all = texts.SelectMany(text => (byte[])[0xff, .. System.Text.Encoding.UTF8.GetBytes(text)]).Skip(1);

        foreach (var (rule, fields) in new[] { ("email", "ada@example.org"u8.ToArray()), ("all", [.. all]) })
        {
            var key = $"unique/{Unbound.NameOf(rule)}/{Convert.ToHexStringLower(SHA256.HashData(fields))}";
            var reservation = await Fixture.Client.Keyspace(Users.Keyspace).GetAsync(key, Ending);
            Assert.Equal((Blob)$"{Unbound.Prefix}ada", reservation?.Value);
        }
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task An_update_that_skips_writes_nothing_and_returns_the_entry_as_it_is(Way way)
    {
        var users = Bare(way);
        Assert.Equal((null, null), await users.UpdateOrSkipAsync("ada", VisitOnce));
        await users.PutAsync("ada", Ada);

        var visited = await users.UpdateOrSkipAsync("ada", VisitOnce);

        Assert.Equal(Ada with { Visits = 1 }, visited.User);
        Assert.Equal(visited, await users.UpdateOrSkipAsync("ada", VisitOnce));
        Assert.Equal(visited.Version, (await GetAsync("ada"))!.Version);

        static Update<User> VisitOnce(User? found) =>
            found is not { Visits: 0 } ? Update.Skip : found with { Visits = 1 };
    }
}
