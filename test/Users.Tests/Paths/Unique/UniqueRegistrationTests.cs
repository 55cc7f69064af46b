using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Client;
using GrainDb.Client.Http;
using GrainDb.Client.Tests;
using GrainDb.Paths.Tests.Table;

namespace GrainDb.Paths.Tests.Unique;

/// <summary>When a unique rule is in force, and whom the database refuses then.</summary>
public sealed class UniqueRegistrationTests(ClusterFixture fixture) : UniqueTest(fixture)
{
    private const string Required = "unique_rule_required";
    private const string Unverified = "unique_rule_unverified";

    [JsonConverter(typeof(JsonStringEnumConverter<Provider>))]
    public enum Provider
    {
        Google,
        GitHub,
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_new_rule_gives_away_no_address_that_is_in_use(Way way)
    {
        var users = Open(way);
        await Unbound.PutAsync("ada", Ada);

        Func<Task>[] calls =
        [
            () => users.PutAsync("eve", Ada),
            () => users.PutManyAsync(("eve", Ada)),
            () => users.TransactAsync(put => put("eve", Ada)),
            () => users.FindAsync("email", Ada.Email),
            () => users.FindAfterAsync(Ada.Email!),
        ];
        await users.PutAsync("ada", Ada with { Visits = 1 });
        await users.TransactAsync(put => put("ada", Ada));
        foreach (var call in calls)
            Assert.Contains(
                "VerifyUniqueAsync",
                (await RefusalAsync(Unverified, call)).Message,
                StringComparison.Ordinal
            );

        Assert.Empty(await users.VerifyAsync("email"));
        Assert.Equal("ada", await users.RefuserOfAsync(() => users.PutAsync("eve", Ada)));
        Assert.Equal(new Key("ada"), (await users.FindAsync("email", Ada.Email))?.Key);
        Assert.Equal("ada:ada", await ListAsync());
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_rule_without_keys_registers_itself_and_every_put_without_it_is_refused(Way way)
    {
        var (bare, db) = (Bare(way), way == Way.Client ? Fixture.Client : Fixture.InNode);
        Assert.Null(await Open(way).FindAsync("email", Ada.Email));
        var version = await Open(way).PutAsync("ada", Ada);
        var other = db.Keyspace<long>("default");

        Func<Task>[] writes =
        [
            () => bare.PutAsync("eve", Ada),
            () => bare.TryUpdateAsync("ada", Bob, version),
            () => bare.UpdateAsync("ada", _ => Bob),
            () => bare.PutManyAsync(("eve", Ada)),
            () => bare.LeaseAsync("eve", Ada),
            () => bare.TransactAsync(put => put("eve", Ada)),
            () => bare.TransactAsync(put => put("eve", Ada with { Nick = new('x', 5000) })),
            () => bare.With("nick", user => user.Nick).PutAsync("eve", Ada),
            () => db.Keyspace<long>(Users.Keyspace).IncrementAsync(bare.Prefix + "n", 1, null, Ending),
            () =>
                db.TransactAsync(new TransactionRequest().Put(other, Test, 1).Put(bare.Own, KeyOf("eve"), Ada), Ending),
            () =>
                db.TransactAsync(new TransactionRequest().Put(bare.Own, KeyOf("eve"), Ada).Put(other, Test, 1), Ending),
        ];

        foreach (var write in writes)
            Assert.Contains(bare.Email, (await RefusalAsync(Required, write)).Message, StringComparison.Ordinal);
        Assert.Equal(("ada:ada", false), (await ListAsync(), await other.ExistsAsync(Test, Ending)));
        await DeleteAsync("ada");
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task Puts_that_reserve_nothing_obey_the_rule_too(Way way)
    {
        var (users, nobody) = (Open(way), new User(Email: null));
        await Unbound.PutAsync("0", nobody);
        await users.PutAsync("0", nobody); // so this client takes the rule for unregistered
        await Open(way == Way.Client ? Way.TestCluster : Way.Client).VerifyAsync("email");

        await users.TransactAsync(put => put("1", nobody with { Nick = new('x', 5000) }));
        await users.PutAsync("2", nobody);
        await users.PutManyAsync(("3", nobody));

        Assert.Equal("0: 1: 2: 3:", await ListAsync());
    }

    [Theory]
    [InlineData(Way.Client, "put")]
    [InlineData(Way.Client, "transaction")]
    [InlineData(Way.TestCluster, "put")]
    [InlineData(Way.TestCluster, "request")]
    public async Task A_first_user_without_an_address_puts_the_rule_in_force_too(Way way, string firstWrite)
    {
        var (users, nobody) = (Open(way), new User(Email: null));
        Assert.Null(await users.FindAsync("email", Ada.Email));
        await (
            firstWrite switch
            {
                "put" => users.PutAsync("ada", nobody),
                "transaction" => users.TransactAsync(put => put("ada", nobody)),
                _ => users.PutManyAsync(("ada", nobody)),
            }
        );

        await users.PutAsync("ada", Ada);

        await RefusalAsync(Required, () => Unbound.PutAsync("eve", Ada));
    }

    [Fact]
    public async Task A_verification_does_not_need_a_snapshot_to_outlast_it()
    {
        using var handler = new WatchedHandler();
        using var db = Connect(handler);
        handler.Around = (request, send) =>
            request.RequestUri!.Query is var query
            && query.Contains("cursor=", StringComparison.Ordinal)
            && !query.Contains("snapshot=false", StringComparison.Ordinal)
                ? RefuseAsync(HttpStatusCode.Gone, "snapshot_too_old")
                : send();
        var nobody = Enumerable.Range(0, 5001).Select(number => ($"{number}", new User(Email: null)));
        await Unbound.PutManyAsync([.. nobody, ("ada", Ada), ("twin", Ada)]);

        Assert.Equal(["twin=ada"], await new Users(db, Test).WithEmail().VerifyAsync("email"));
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_rule_does_not_trust_the_verification_of_keys_with_another_end(Way way)
    {
        var begun = await SendAsync(HttpMethod.Put, RulePath, $$"""{"prefix":"{{Unbound.Prefix}}","suffix":"/x"}""");
        var ticket = JsonElement.Parse(begun.Body).GetProperty("ticket");
        await SendAsync(HttpMethod.Post, $"{RulePath}/verified", $$"""{"ticket":"{{ticket}}"}""");
        await Unbound.PutAsync("ada", Ada);

        await Assert.ThrowsAsync<InvalidOperationException>(() => Open(way).PutAsync("eve", Ada));
    }

    [Fact]
    public async Task A_user_is_saved_although_its_leader_learns_of_the_registration_late()
    {
        using var handler = new WatchedHandler();
        using var db = Connect(handler);
        await Unbound.PutAsync("ada", Ada);
        await SendAsync(HttpMethod.Put, RulePath, $$"""{"prefix":"{{Unbound.Prefix}}","enforced":false}""");
        var puts = 0;
        handler.Around = (request, send) =>
            request.Method == HttpMethod.Put && ++puts <= 2 ? RefuseAsync(HttpStatusCode.Conflict, Unverified) : send();

        await new Users(db, Test).WithEmail().PutAsync("ada", Ada with { Visits = 1 });

        Assert.Equal(1, (await GetAsync("ada"))?.Value.Visits);
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_suspended_rule_admits_an_import_and_no_new_value_until_it_is_verified(Way way)
    {
        var users = Open(way);
        await users.PutAsync("ada", Ada);

        await SuspendAsync();
        await Unbound.PutManyAsync(("bob", Bob), ("twin", Ada));

        // The client still takes the rule for verified, so the leader refuses the first of these.
        await RefusalAsync(Unverified, () => users.PutAsync("eve", Bob));
        await RefusalAsync(Unverified, () => users.TransactAsync(put => put("eve", Bob)));
        await RefusalAsync(Unverified, () => users.FindAsync("email", Bob.Email));
        await users.TransactAsync(put => put("ada", Ada with { Visits = 1 }));
        Assert.Equal(1, (await users.FindAsync("email", Ada.Email))?.Value.Visits);

        Assert.Equal(["twin=ada"], await users.VerifyAsync("email"));
        await users.PutAsync("twin", Ada with { Visits = 1 });
        Assert.Equal("bob", await users.RefuserOfAsync(() => users.PutAsync("eve", Bob)));
        await RefusalAsync(Required, () => Unbound.PutAsync("eve", Bob));
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_lookup_notices_a_suspension_that_its_client_has_not_heard_of(Way way)
    {
        var users = Open(way);
        await users.PutAsync("ada", Ada);
        await SuspendAsync();
        await Unbound.PutAsync("bob", Bob);

        await RefusalAsync(Unverified, () => users.FindAsync("email", Bob.Email));
    }

    [Theory]
    [InlineData(Way.Client, "put")]
    [InlineData(Way.Client, "lookup in a transaction")]
    [InlineData(Way.TestCluster, "put in a transaction")]
    [InlineData(Way.TestCluster, "lookup")]
    public async Task A_rule_of_0_7_0_verifies_itself_and_locks_no_old_client_out(Way way, string firstUse)
    {
        var users = Open(way);
        await Unbound.PutAsync("ada", Ada);
        await SignUpAsync("bob", Bob.Email!, rule: null);

        var owner = firstUse switch
        {
            "put" => await users.RefuserOfAsync(() => users.PutAsync("eve", Ada)),
            "put in a transaction" => await users.RefuserOfAsync(() => users.TransactAsync(put => put("eve", Ada))),
            "lookup" => (await users.FindAsync("email", Ada.Email))?.Key.ToString(),
            _ => await users.FindAfterAsync(Ada.Email!),
        };

        Assert.Equal("ada", owner);
        Assert.Equal(HttpStatusCode.OK, await SignUpAsync("dan", "dan@", rule: null));
        await users.VerifyAsync("email");
        Assert.Equal(HttpStatusCode.Conflict, await SignUpAsync("fay", "fay@", rule: null));
        Assert.Equal("ada:ada bob:bob dan:dan", await ListAsync());
    }

    [Fact]
    public async Task A_key_that_a_rule_of_0_7_0_cannot_read_stops_no_sign_up_and_the_verification_names_it()
    {
        var users = Unbound.With("email", user => user.Email!.Trim());
        await Unbound.PutManyAsync(("ada", Ada), ("null", new(Email: null)));
        await Fixture.Client.Keyspace(Users.Keyspace).PutAsync(KeyOf("count"), "[]", null, Ending);
        await SignUpAsync("bob", Bob.Email!, rule: null);

        await users.PutAsync("dan", new("dan@"));

        Assert.Equal("ada", await users.RefuserOfAsync(() => users.PutAsync("eve", Ada)));
        var unread = await Assert.ThrowsAsync<ValueFormatException>(() => users.VerifyAsync("email"));
        Assert.Equal(KeyOf("count"), unread.Key.ToString());
    }

    [Fact]
    public async Task A_rule_binds_the_keys_of_a_keyspace_with_hashed_ranges()
    {
        await Fixture.CreateAsync("/v1/keyspaces/unique-hashed", """{"partitioning":"hash","partitions":2}""");
        var bare = Fixture.Client.Keyspace<int>("unique-hashed");

        await bare.WithUnique("seat", "seats/", [seat => seat]).PutAsync("seats/ada", 7, null, Ending);

        await RefusalAsync(Required, () => bare.PutAsync("seats/eve", 7, null, Ending));
        await bare.PutAsync("rows/eve", 7, null, Ending);
    }

    [Fact]
    public async Task Beside_a_node_of_0_7_0_no_put_names_the_rule_and_nothing_fails()
    {
        using var handler = new WatchedHandler();
        using var db = Connect(handler);
        handler.Around = (request, send) =>
            request.RequestUri!.AbsolutePath.Contains("/unique-rules/", StringComparison.Ordinal)
                ? RefuseAsync(HttpStatusCode.NotFound, "route_not_found")
                : send();
        var users = new Users(db, Test).WithEmail();
        await Unbound.PutAsync("ada", Ada);

        // The real node refuses a put that names a rule which is not registered.
        await users.PutAsync("bob", Bob);
        await users.TransactAsync(put => put("dan", new("dan@")));
        Assert.Null(await users.FindAsync("email", "nobody@"));
        Assert.Empty(await users.VerifyAsync("email"));

        Assert.Equal("ada", await users.RefuserOfAsync(() => users.PutAsync("eve", Ada)));
        await Unbound.PutAsync("fay", new("fay@"));
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task The_next_new_value_ends_a_verification_that_has_crashed(Way way)
    {
        await Unbound.PutAsync("ada", Ada);
        await SendAsync(HttpMethod.Put, RulePath, $$"""{"prefix":"{{Unbound.Prefix}}"}""");

        Assert.Equal("ada", await Unbound.RefuserOfAsync(() => Open(way).PutAsync("eve", Ada)));
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_client_goes_on_after_its_rule_was_dropped(Way way)
    {
        var users = Open(way);
        await users.PutAsync("ada", Ada);
        Assert.Equal(HttpStatusCode.NoContent, (await SendAsync(HttpMethod.Delete, RulePath)).Status);
        await Unbound.PutAsync("bob", Bob);

        Assert.Equal("bob", await users.RefuserOfAsync(() => users.TransactAsync(put => put("eve", Bob))));
    }

    [Fact]
    public async Task A_program_in_another_language_registers_verifies_and_obeys_a_rule()
    {
        var (rule, path) = (Unbound.Email, $"/v1/kv/{Users.Keyspace}/{KeyOf("gus")}");
        Assert.Equal(HttpStatusCode.Conflict, await SignUpAsync("gus", "gus@", rule));
        var begun = await SendAsync(HttpMethod.Put, RulePath, $$"""{"prefix":"{{Unbound.Prefix}}"}""");
        Assert.Equal(HttpStatusCode.Conflict, await SignUpAsync("gus", "gus@", rule));
        var ticket = JsonElement.Parse(begun.Body).GetProperty("ticket");

        await SendAsync(HttpMethod.Post, $"{RulePath}/verified", $$"""{"ticket":"{{ticket}}"}""");

        Assert.Equal(HttpStatusCode.OK, await SignUpAsync("gus", "gus@", rule));
        Assert.Equal(
            HttpStatusCode.OK,
            (await SendAsync(HttpMethod.Put, $"{path}?unique={rule}", Json("gus@"))).Status
        );
        Assert.Contains(Required, (await SendAsync(HttpMethod.Put, path, Json("x@"))).Body, StringComparison.Ordinal);
        Assert.Contains(Required, await BatchAsync(Put(KeyOf("gus"), Json("x@"), null)), StringComparison.Ordinal);
        Assert.DoesNotContain(
            "unique_",
            await BatchAsync(Put(KeyOf("gus"), Json("gus@"), rule)),
            StringComparison.Ordinal
        );
        Assert.Equal(HttpStatusCode.BadRequest, (await SendAsync(HttpMethod.Put, $"{path}?unique=A,", "{}")).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await SendAsync(HttpMethod.Put, RulePath, "{}")).Status);
        Assert.Equal("gus", await Unbound.RefuserOfAsync(() => Open(Way.TestCluster).PutAsync("eve", new("gus@"))));

        async Task<string> BatchAsync(string put) =>
            (await SendAsync(HttpMethod.Post, "/v1/batch", $$"""{"ops":[{{put}}]}""")).Body;
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_new_rule_refuses_an_enum_that_is_stored_as_names_and_one_of_0_7_0_keeps_it(Way way)
    {
        var logins = (way == Way.Client ? Fixture.Client : Fixture.InNode).Keyspace<Login>(Users.Keyspace);
        var login = new Login([new(Provider.GitHub)], DayOfWeek.Friday);
        var named = logins.WithUnique(Unbound.Email, Unbound.Prefix, [each => each.Accounts[0].Provider]);

        var refusal = await Assert.ThrowsAsync<NotSupportedException>(() =>
            named.PutAsync(KeyOf("1"), login, null, Ending)
        );

        Assert.Contains("ToString()", refusal.Message, StringComparison.Ordinal);
        await logins.PutAsync(KeyOf("1"), login, null, Ending);
        await Fixture.Client.Keyspace(Users.Keyspace).PutAsync(ReservationOf("1"), KeyOf("1"), null, Ending);
        await Assert.ThrowsAsync<DuplicateValueException>(() => named.PutAsync(KeyOf("2"), login, null, Ending));
        await logins
            .WithUnique(Test, $"days/{Test}/", [each => each.Day])
            .PutAsync($"days/{Test}/1", login, null, Ending);
    }

    private static async Task<GrainDbException> RefusalAsync(string code, Func<Task> call)
    {
        var refusal = await Assert.ThrowsAsync<GrainDbException>(call);
        Assert.Equal((code, Outcome.NotApplied), (refusal.Code, refusal.Outcome));
        return refusal;
    }

    private static Task<HttpResponseMessage> RefuseAsync(HttpStatusCode status, string code) =>
        Task.FromResult(
            new HttpResponseMessage(status)
            {
                Content = new StringContent(
                    $$"""{"code":"{{code}}","outcome":"notApplied"}""",
                    Encoding.UTF8,
                    "application/problem+json"
                ),
            }
        );

    private static string Json(string email) => $$"""{"email":"{{email}}"}""";

    private static string Put(string key, string json, string? rule, string member = "json") =>
        $$$"""
            {"put":{"keyspace":"{{{Users.Keyspace}}}","key":"{{{key}}}",
                    "{{{member}}}":{{{json}}},"unique":{{{JsonSerializer.Serialize(rule)}}}}}
            """;

    private GrainDbClient Connect(WatchedHandler handler) =>
        new(new Transport(ClusterFixture.OptionsFor(Fixture.Cluster), handler, TimeProvider.System));

    private string KeyOf(string id) => Unbound.Prefix + id;

    private string ReservationOf(string text) =>
        $"unique/{Unbound.Email}/{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)))}";

    /// <summary>Stores a user with its reservation. Without the rule's name, a client of 0.7.0 does that.</summary>
    private async Task<HttpStatusCode> SignUpAsync(string id, string email, string? rule)
    {
        var (user, reservation) = (
            Put(KeyOf(id), Json(email), rule),
            Put(ReservationOf(email), $"\"{KeyOf(id)}\"", rule, "value")
        );
        return (await SendAsync(HttpMethod.Post, "/v1/transact", $$"""{"writes":[{{user}},{{reservation}}]}""")).Status;
    }

    public sealed record Account(Provider Provider);

    public sealed record Login(List<Account> Accounts, DayOfWeek Day);
}
