using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using GrainDb.Client;
using GrainDb.Faults.Recording;

namespace GrainDb.Faults.Keys;

/// <summary>The writes of the client that tell an outcome. The end of a lease or a lock tells none.</summary>
/// <param name="url">A node that is up when effects are checked.</param>
/// <param name="steady">Prepares and checks. It must outwait every outage.</param>
/// <param name="lease">Lives as long as the test.</param>
/// <param name="token">Ends the test.</param>
internal sealed class ClientWrites(string url, GrainDbClient steady, Lease lease, CancellationToken token)
{
    private const string Strong = "default";
    private const string Second = "second";
    private const string Written = "written";
    private const string Definition = """
        {"steps":[{"name":"wait","service":"inventory","action":"reserve","compensation":"release","waitFor":"go"}]}
        """;

    /// <summary>Its step stays open, forward and backward, because its service never answers.</summary>
    private const string OpenStep = """
        {"steps":[{"name":"open","service":"away","action":"do","compensation":"undo",
            "retry":{"firstPause":"1m","longestPause":"1m"}}]}
        """;

    private static readonly (string Name, string Conflict)[] Eventual =
    [
        ("siblings", "siblings"),
        ("counters", "crdt:counter"),
        ("sets", "crdt:orset"),
        ("maps", "crdt:lwwmap"),
        ("registers", "crdt:register"),
    ];

    private readonly Keyspace<Blob> _keys = steady.Keyspace(Strong);

    /// <summary>A grant that failed gives no id, so each call has its own ttl, in milliseconds.</summary>
    private readonly ConcurrentDictionary<string, int> _ttls = new(StringComparer.Ordinal);

    /// <summary>The server's settings for <see cref="All"/>: a saga service on a port where nobody listens.</summary>
    public static Dictionary<string, string> NewEnvironment()
    {
        var away = $"http://127.0.0.1:{TestPorts.Take()}";
        return new(StringComparer.Ordinal)
        {
            ["GrainDb__SagaTargets__0"] = away,
            ["GrainDb__SagaServices__away__Url"] = away,
            ["GrainDb__SagaServices__away__Actions__do"] = "undo",
        };
    }

    public static async Task<ClientWrites> CreateAsync(string url, GrainDbClient steady, CancellationToken token)
    {
        // One partition each, because every start opens them anew.
        using var http = ClientPatience.Unhurried.NewHttpClient();
        foreach (var (name, conflict) in Eventual)
        {
            var settings = new
            {
                family = "eventual",
                conflict,
                partitions = 1,
            };
            using var created = await http.PutAsJsonAsync(new Uri($"{url}/v1/keyspaces/{name}"), settings, token);
            created.EnsureSuccessStatusCode();
        }

        await steady.CreateKeyspaceAsync(Second, cancellationToken: token);
        await steady.Sagas.DefineAsync("waits", 1, Definition, token);
        return new(url, steady, await steady.GrantLeaseAsync(TimeSpan.FromHours(1), token), token);
    }

    /// <summary>Those whose condition is false when they are called.</summary>
    public IEnumerable<ClientWrite> Refused() =>
        [
            new("refused add", (db, key) => AddAsync(db.Keyspace(Strong), key), WasWrittenAsync)
            {
                Prepare = PutAsync,
                Tempt = DeleteAsync,
            },
            new(
                "refused add with a lease",
                (db, key) => AddAsync(db.Keyspace(Strong).With(lease), key),
                WasWrittenAsync
            )
            {
                Prepare = PutAsync,
                Tempt = DeleteAsync,
            },
            new("refused delete", (db, key) => db.Keyspace(Strong).DeleteIfExistsAsync(key, token), WasDeletedAsync)
            {
                Tempt = PutAsync,
            },
            new("failed check in one range", (db, key) => CheckAndPutAsync(db, key, Strong), WasWrittenAsync)
            {
                Tempt = PutAsync,
            },
            new("failed check in two ranges", (db, key) => CheckAndPutAsync(db, key, Second), WasWrittenAsync)
            {
                Tempt = PutAsync,
            },
        ];

    public IEnumerable<ClientWrite> All() =>
        [.. Refused(), .. OfStrongKeys(), .. OfEventualKeys(), .. OfDataTypes(), .. OfSagas(), .. OfOthers()];

    private static Func<GrainDbClient, string, Task<bool>> Does(Func<GrainDbClient, string, Task> call) =>
        async (db, name) =>
        {
            await call(db, name);
            return true;
        };

    private IEnumerable<ClientWrite> OfStrongKeys() =>
        [
            new("put", Does((db, key) => db.Keyspace(Strong).PutAsync(key, Written, null, token)), WasWrittenAsync),
            new("add", (db, key) => AddAsync(db.Keyspace(Strong), key), WasWrittenAsync),
            new("add with a lease", (db, key) => AddAsync(db.Keyspace(Second).With(lease), key), WasWrittenAsync),
            new(
                "update",
                Does((db, key) => db.Keyspace(Strong).UpdateAsync(key, _ => Written, null, token)),
                WasWrittenAsync
            )
            {
                Prepare = PutAsync,
            },
            new(
                "update of a version",
                async (db, key) =>
                    await db.Keyspace(Strong).TryUpdateAsync(key, Written, await VersionAsync(key), null, token)
                        is not null,
                WasWrittenAsync
            )
            {
                Prepare = PutAsync,
            },
            Deletes("delete", Does((db, key) => db.Keyspace(Strong).DeleteAsync(key, token))),
            Deletes("delete if exists", (db, key) => db.Keyspace(Strong).DeleteIfExistsAsync(key, token)),
            Deletes("delete of a version", async (db, key) =>
                await db.Keyspace(Strong).TryDeleteAsync(key, await VersionAsync(key), token)
            ),
            Deletes("delete by range", async (db, key) =>
                await db.Keyspace(Strong).DeleteRangeAsync(KeyRange.Between(key, $"{key}!"), token) > 0
            ),
            new(
                "increment",
                Does((db, key) => db.Keyspace(Strong).IncrementAsync(key, cancellationToken: token)),
                key => _keys.ExistsAsync(key, token)
            ),
            new(
                "put many",
                Does((db, key) => db.Keyspace(Strong).PutManyAsync([((Key)key, (Blob)Written)], null, token)),
                WasWrittenAsync
            ),
            new("check in two ranges", (db, key) => CheckAndPutAsync(db, key, Second), WasWrittenAsync)
            {
                Prepare = PutAsync,
            },
            new("transaction in one range", Does((db, key) => TransactAsync(db, key, [Strong])), WasWrittenAsync),
            new(
                "transaction in two ranges",
                Does((db, key) => TransactAsync(db, key, [Strong, Second])),
                WasWrittenAsync
            ),
            new(
                "lock",
                async (db, key) =>
                {
                    await using var held = await db.Keyspace(Strong).TryLockAsync(key, Written, null, token);
                    return held is not null;
                },
                WasWrittenAsync
            ),
        ];

    private IEnumerable<ClientWrite> OfEventualKeys()
    {
        var siblings = steady.EventualKeyspace("siblings");
        return
        [
            new(
                "eventual put",
                Does((db, key) => db.EventualKeyspace("siblings").PutAsync(key, Written, context: null, null, token)),
                async key => (await siblings.GetAsync(key, token)).Values.Count > 0
            ),
            new(
                "eventual delete",
                (db, key) => db.EventualKeyspace("siblings").DeleteIfExistsAsync(key, token),
                async key => (await siblings.GetAsync(key, token)).Values.Count == 0
            )
            {
                Prepare = key => siblings.PutAsync(key, "before", context: null, null, token),
            },
        ];
    }

    private IEnumerable<ClientWrite> OfDataTypes()
    {
        ClientWrite counter = new(
            "counter",
            Does((db, key) => db.Counters("counters").IncrementAsync(key, cancellationToken: token)),
            async key => await steady.Counters("counters").GetAsync(key, token) != 0
        );
        ClientWrite set = new(
            "add to a set",
            Does((db, key) => db.Sets("sets").AddAsync(key, [Written], token)),
            async key => (await steady.Sets("sets").GetAsync(key, token)).Count > 0
        );
        ClientWrite map = new(
            "field of a map",
            Does((db, key) => db.Maps<string>("maps").SetAsync(key, "field", Written, token)),
            async key => (await steady.Maps<string>("maps").GetAsync(key, token)).Count > 0
        );
        ClientWrite register = new(
            "register",
            Does((db, key) => db.Registers<string>("registers").SetAsync(key, Written, token)),
            async key => await steady.Registers<string>("registers").GetAsync(key, token) is not null
        );
        return
        [
            counter,
            set,
            map,
            register,
            Undoes(counter, "delete a counter", (db, key) => db.Counters("counters").DeleteAsync(key, token)),
            Undoes(set, "remove from a set", (db, key) => db.Sets("sets").RemoveAsync(key, [Written], token)),
            Undoes(set, "delete a set", (db, key) => db.Sets("sets").DeleteAsync(key, token)),
            Undoes(map, "remove a field", (db, key) => db.Maps<string>("maps").RemoveAsync(key, ["field"], token)),
            Undoes(map, "delete a map", (db, key) => db.Maps<string>("maps").DeleteAsync(key, token)),
            Undoes(register, "delete a register", (db, key) =>
                db.Registers<string>("registers").DeleteAsync(key, token)
            ),
        ];
    }

    private IEnumerable<ClientWrite> OfSagas()
    {
        var pause = Steers("pause a saga", (db, id) => db.Sagas.PauseAsync(id, token), "operator") with
        {
            HasEffect = async id => (await steady.Sagas.GetAsync(id, token)).IsPaused,
        };
        return
        [
            new("define a saga", Does((db, name) => db.Sagas.DefineAsync(name, 1, Definition, token)), async name =>
                (await GetAsync($"/v1/saga-definitions/{name}/1")).HasValue
            ),
            new("start a saga", Does((db, id) => db.Sagas.StartAsync("waits", id, token)), HasSagaAsync),
            pause,
            Undoes(pause, "resume a saga", (db, id) => db.Sagas.ResumeAsync(id, token)),
            Steers("signal a saga", (db, id) => db.Sagas.SignalAsync(id, "go", token), "signalReceived"),
            Steers("cancel a saga", (db, id) => db.Sagas.CancelAsync(id, token), "cancelRequested"),
            Steers("close a saga", (db, id) => db.Sagas.CloseAsync(id, "by hand", token), "operator"),
            Settles(
                "retry a step",
                (db, id) => db.Sagas.RetryStepAsync(id, "open", "by hand", token),
                isBackward: false
            ),
            Settles("skip a step", (db, id) => db.Sagas.SkipStepAsync(id, "open", "by hand", token), isBackward: false),
            Settles(
                "mark a step undone",
                (db, id) => db.Sagas.MarkUndoneAsync(id, "open", "by hand", token),
                isBackward: true
            ),
        ];
    }

    private IEnumerable<ClientWrite> OfOthers() =>
        [
            new(
                "grant a lease",
                Does((db, name) => db.GrantLeaseAsync(TimeSpan.FromMilliseconds(TtlOf(name)), token)),
                HasLeaseAsync
            ),
            new(
                "create a keyspace",
                Does(
                    async (db, name) =>
                    {
                        await db.CreateKeyspaceAsync(name, cancellationToken: token);
                        await steady.DeleteKeyspaceAsync(name, token); // each would lengthen every start
                    }
                ),
                HasKeyspaceAsync
            )
            {
                UndoesItself = true,
            },
            new("delete a keyspace", Does((db, name) => db.DeleteKeyspaceAsync(name, token)), async name =>
                !await HasKeyspaceAsync(name)
            )
            {
                Prepare = name => steady.CreateKeyspaceAsync(name, cancellationToken: token),
            },
        ];

    private ClientWrite Deletes(string kind, Func<GrainDbClient, string, Task<bool>> call) =>
        new(kind, call, WasDeletedAsync) { Prepare = PutAsync };

    private ClientWrite Undoes(ClientWrite write, string kind, Func<GrainDbClient, string, Task> call) =>
        new(kind, Does(call), async name => !await write.HasEffect(name))
        {
            Prepare = async name =>
            {
                await write.Prepare(name);
                await write.Call(steady, name);
            },
        };

    private ClientWrite Steers(string kind, Func<GrainDbClient, string, Task> call, string logged) =>
        new(kind, Does(call), async id =>
            await steady.Sagas.HistoryAsync(id, token).AnyAsync(row => row.Event == logged, token)
        )
        {
            Prepare = id => steady.Sagas.StartAsync("waits", id, token),
        };

    private ClientWrite Settles(string kind, Func<GrainDbClient, string, Task> call, bool isBackward) =>
        Steers(kind, call, "operator") with
        {
            Prepare = async id =>
            {
                await steady.Sagas.DefineAsync("open", 1, OpenStep, token);
                await steady.Sagas.StartAsync("open", id, token);
                if (isBackward)
                    await steady.Sagas.CancelAsync(id, token);
            },
        };

    /// <summary>The number is odd, so the server shows it in milliseconds.</summary>
    private int TtlOf(string name) => _ttls.GetOrAdd(name, 3_000_001 + (2 * _ttls.Count));

    private async Task<bool> HasLeaseAsync(string name)
    {
        var page = (await GetAsync("/v1/admin/leases?limit=1000"))!.Value;
        if (page.TryGetProperty("cursor", out _) || page.GetProperty("unavailable").GetArrayLength() > 0)
            throw new InvalidOperationException("the page lacks some leases");
        return page.GetProperty("leases")
            .EnumerateArray()
            .Any(each => each.GetProperty("ttl").ValueEquals($"{TtlOf(name)}ms"));
    }

    private async Task<JsonElement?> GetAsync(string path)
    {
        using var http = ClientPatience.Unhurried.NewHttpClient();
        using var answer = await http.GetAsync(new Uri(url + path), token);
        return answer.StatusCode == HttpStatusCode.NotFound
            ? null
            : await answer.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>(token);
    }

    private Task<string> PutAsync(string key) => _keys.PutAsync(key, "before", null, token);

    private Task DeleteAsync(string key) => _keys.DeleteAsync(key, token);

    private async Task<string> VersionAsync(string key) => (await _keys.GetAsync(key, token))!.Version;

    private async Task<bool> AddAsync(Keyspace<Blob> keys, string key) =>
        await keys.TryAddAsync(key, Written, null, token) is not null;

    private async Task<bool> CheckAndPutAsync(GrainDbClient db, string key, string into)
    {
        var request = new TransactionRequest()
            .CheckExists(db.Keyspace(Strong), key)
            .Put(db.Keyspace(into), key, Written);
        return (await db.TransactAsync(request, token)).IsCommitted;
    }

    private Task TransactAsync(GrainDbClient db, string key, string[] keyspaces) =>
        db.TransactAsync(
            async transaction =>
            {
                foreach (var keyspace in keyspaces)
                    await transaction.PutAsync(db.Keyspace(keyspace), key, Written, cancellationToken: token);
            },
            cancellationToken: token
        );

    private async Task<bool> WasWrittenAsync(string key) =>
        await _keys
            .HistoryAsync(key, token)
            .Concat(steady.Keyspace(Second).HistoryAsync(key, token))
            .AnyAsync(version => !version.IsDeleted && version.Value.Text == Written, token);

    private async Task<bool> WasDeletedAsync(string key) =>
        await _keys.HistoryAsync(key, token).AnyAsync(version => version.IsDeleted, token);

    private async Task<bool> HasKeyspaceAsync(string name) =>
        (await steady.ListKeyspacesAsync(token)).Any(keyspace => keyspace.Name == name);

    private async Task<bool> HasSagaAsync(string id)
    {
        try
        {
            await steady.Sagas.GetAsync(id, token);
            return true;
        }
        catch (GrainDbException missing) when (missing.Code == "saga_not_found")
        {
            return false;
        }
    }
}
