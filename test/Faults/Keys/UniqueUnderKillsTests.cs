using System.Text.Json.Nodes;
using GrainDb.Client;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Eventual;
using GrainDb.Faults.Scenarios;

namespace GrainDb.Faults.Keys;

/// <summary>No two users have the same address at any moment, whichever node is killed while writers race.</summary>
public sealed class UniqueUnderKillsTests
{
    private const int Racers = 64;
    private const int Changers = 12;
    private const int Addresses = 4;

    /// <summary>The users lie in the first two ranges, and the reservations in the third.</summary>
    private const string Prefix = "r";
    private const string End = "r0/end";

    private volatile Milestone _milestone = new(Changers, times: 1);
    private volatile bool _stops;
    private int _refusals;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Of_64_writers_that_race_for_an_address_while_a_node_is_killed_exactly_one_gets_it()
    {
        await using var cluster = await FaultCluster.StartAsync(FaultRun.Nodes, new LoopbackNetwork(), null, Ending);
        using var db = Connect(cluster);
        var users = UsersOf(db);

        foreach (var (round, victim) in cluster.Nodes.Index())
        {
            // Each round races for the address of the round before, whose owner is deleted.
            var racers = Enumerable
                .Range(0, Racers)
                .Select(racer => TryStoreAsync(db, way: racer, KeyOf($"{round}/{racer}", racer), new("ada"), ttl: null))
                .ToList();

            // The last round loses its node when the race is decided, and the others while it is open.
            var isDecided = victim == cluster.Nodes[^1];
            if (isDecided)
                await Task.WhenAny(racers);
            var waiting = racers.Count(racer => !racer.IsCompleted);
            await victim.KillAsync(Ending);
            var refusers = await Task.WhenAll(racers).WaitAsync(Hanging.Limit, Ending);
            Report.Say($"round {round}: {waiting} of {Racers} writers were under way at the kill");
            Assert.True(isDecided || waiting > 0, "the race was over before the kill");

            var owner = Assert.Single(await users.ScanAsync(KeyRange.Prefix(Prefix)).ToListAsync(Ending)).Key;
            var winner = Assert.Single(refusers.Index(), each => each.Item is null).Index;
            Assert.Equal(KeyOf($"{round}/{winner}", winner), owner);
            Assert.All(refusers.OfType<Key>(), refuser => Assert.Equal(owner, refuser));
            await users.DeleteAsync(owner, Ending);
            victim.Start();
            await cluster.ReadyAsync(Ending);
        }
    }

    [LongFact]
    public async Task Changes_deletions_expiries_and_verifying_never_leave_an_address_with_two_users()
    {
        await using var cluster = await FaultCluster.StartAsync(FaultRun.Nodes, new LoopbackNetwork(), null, Ending);
        using var db = Connect(cluster);
        var users = UsersOf(db);
        var from = await users.PutAsync(End, new(Email: null), null, Ending);
        var watch = users
            .WatchAsync(Prefix, from, Ending)
            .TakeWhile(change => change.Key != End)
            .ToListAsync(Ending)
            .AsTask();
        List<Task> writers =
        [
            .. Enumerable.Range(0, Changers).Select(writer => ChangeAsync(db, writer)),
            VerifyAsync(users),
        ];

        foreach (var victim in cluster.Nodes)
        {
            await AllWriteAsync();
            await victim.KillAsync(Ending);
            await AllWriteAsync();
            victim.Start();
            await cluster.ReadyAsync(Ending);
        }

        _stops = true;
        await Task.WhenAll(writers).WaitAsync(Hanging.Limit, Ending);
        await users.DeleteAsync(End, Ending);
        var changes = await watch.WaitAsync(Hanging.Limit, Ending);

        // The feed has every commit and every expiry in their order, so this is each state that the users ever had.
        Dictionary<Key, string?> addresses = [];
        foreach (var commit in changes.GroupBy(change => change.Version))
        {
            foreach (var change in commit)
                addresses[change.Key] = change.Value?.Email;
            Assert.Distinct(addresses.Values.OfType<string>());
        }

        var (puts, expiries) = (changes.Count(change => !change.IsDeleted), changes.Count(change => change.IsExpired));
        var deletions = changes.Count - puts - expiries;
        Report.Say($"{puts} puts, {deletions} deletions, {expiries} expiries, {_refusals} refusals");
        Assert.DoesNotContain(0, new[] { puts, deletions, expiries, _refusals });

        async Task AllWriteAsync()
        {
            _milestone = new(Changers, times: 20);
            await await Task.WhenAny([.. writers, watch, _milestone.Reached]).WaitAsync(Hanging.Limit, Ending);
        }
    }

    [LongFact]
    public async Task An_api_key_whose_scopes_lack_the_reservations_is_told_which_scope_it_needs()
    {
        using var data = new TemporaryDirectory();
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        await using var database = GrainDbProcess.Start(
            data.Path,
            "--data",
            data["db"],
            "--nodes",
            "1",
            "--http",
            url,
            "--auth",
            "keys"
        );
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (
            !database.Output.Contains("graindb ready", StringComparison.Ordinal)
            && await timer.WaitForNextTickAsync(Ending)
        )
            Assert.False(database.HasExited, database.Errors);
        using var narrow = await ConnectAsync("narrow", "users/");
        using var wide = await ConnectAsync("wide", "users/", "unique/email/");
        var users = Open(narrow);

        Func<Task>[] calls =
        [
            () => users.PutAsync("users/ada", new("ada"), null, Ending),
            () => users.PutManyAsync([("users/ada", new("ada")), ("users/bob", new User("bob"))], null, Ending),
            () => narrow.TransactAsync(txn => txn.PutAsync(users, "users/ada", new("ada")), null, Ending),
            () => users.VerifyUniqueAsync("email", Ending),
        ];

        foreach (var call in calls)
        {
            var refusal = await Assert.ThrowsAsync<GrainDbException>(call);
            Assert.Equal(("forbidden", Outcome.NotApplied), (refusal.Code, refusal.Outcome));
            Assert.Contains("scopes must include default:unique/email/", refusal.Detail, StringComparison.Ordinal);
        }

        await Open(wide).PutAsync("users/ada", new("ada"), null, Ending);
        Assert.Empty(await Open(wide).VerifyUniqueAsync("email", Ending));

        static Keyspace<User> Open(GrainDbClient db) =>
            db.Keyspace<User>("default").WithUnique("email", "users/", [user => user.Email]);

        async Task<GrainDbClient> ConnectAsync(string name, params string[] prefixes)
        {
            using var http = new HttpClient();
            var admin = await File.ReadAllTextAsync($"{data["db"]}/admin.key", Ending);
            http.DefaultRequestHeaders.Authorization = new("Bearer", admin.Trim());
            var keyspaces = prefixes.Select(prefix => new { name = "default", prefix });
            using var created = await http.PostAsJsonAsync(
                $"{url}/v1/admin/keys",
                new
                {
                    name,
                    role = "writer",
                    keyspaces,
                },
                Ending
            );
            var key = (await created.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonNode>(Ending))!["key"];
            return new($"{url};Timeout=60;Key={key}");
        }
    }

    private static GrainDbClient Connect(FaultCluster cluster) =>
        new($"{string.Join(',', cluster.Nodes.Select(node => node.Url))};Timeout=60");

    private static Keyspace<User> UsersOf(GrainDbClient db) =>
        db.Keyspace<User>(FaultCluster.Keyspace).WithUnique("email", Prefix, [user => user.Email]);

    private static Key KeyOf(string id, int number) => FaultCluster.RangePrefix(number % 2) + id;

    /// <returns>Null if the user is stored; else the key that has the address.</returns>
    private static async Task<Key?> TryStoreAsync(GrainDbClient db, int way, Key key, User user, TimeSpan? ttl)
    {
        var users = UsersOf(db);
        try
        {
            await (
                (way / 2 % 4) switch
                {
                    0 => users.PutAsync(key, user, ttl, Ending),
                    1 => users.UpdateAsync(key, _ => user, ttl, Ending),
                    2 => db.TransactAsync(new TransactionRequest().Put(users, key, user, ttl), Ending),
                    _ => db.TransactAsync(
                        txn => txn.PutAsync(users, key, user, ttl),
                        new() { RetryFor = Hanging.Limit },
                        Ending
                    ),
                }
            );
            return default(Key?);
        }
        catch (DuplicateValueException duplicate)
        {
            return duplicate.Owner;
        }
    }

    /// <summary>
    /// The first two writers store users with a ttl. Those have few addresses, which they keep until they expire. The
    /// others share their keys, so that they also race for a user.
    /// </summary>
    private async Task ChangeAsync(GrainDbClient db, int writer)
    {
        var random = new Random(Effort.FirstSeed + writer);
        for (var round = 0; !_stops; round++)
        {
            await StartingNodes.GiveWayAsync();
            var (expires, number) = (writer < 2, random.Next(6));
            var key = expires ? KeyOf($"expiring/{writer}/{round / 10}", writer) : KeyOf($"{number}", number);
            var user = new User($"address {(expires ? writer : random.Next(Addresses))}");
            if (!expires && random.Next(4) == 0)
                await UsersOf(db).DeleteAsync(key, Ending);
            else if (
                await TryStoreAsync(db, random.Next(8), key, user, expires ? TimeSpan.FromSeconds(1) : null) is not null
            )
                Interlocked.Increment(ref _refusals);
            _milestone.Count(writer);
        }
    }

    private async Task VerifyAsync(Keyspace<User> users)
    {
        while (!_stops)
        {
            await StartingNodes.GiveWayAsync();
            Assert.Empty(await users.VerifyUniqueAsync("email", Ending));
        }
    }

    public sealed record User(string? Email);
}
