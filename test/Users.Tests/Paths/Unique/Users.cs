using System.Text.Json.Serialization;
using GrainDb.Client;
using GrainDb.Interfaces.Transactions;
using GrainDb.Server;
using GrainDb.Updates;

namespace GrainDb.Paths.Tests.Unique;

public sealed record User(string? Email, string? Nick = null, int Visits = 0)
{
    [JsonIgnore]
    public string? Unstored { get; init; }
}

/// <summary>The calls of a transaction. A put of null deletes the user.</summary>
public delegate Task PutInTransaction(string id, User? user);

/// <summary>
/// Users with a unique address, on one path. An id stands for a key that no other test uses. The keyspace has two
/// ranges, so a user and its reservation commit in two phases.
/// </summary>
public abstract class Users(string test)
{
    public const string Keyspace = "unique-values";

    public string Prefix => $"users/{test}/";

    public string Email => $"email-{test}";

    protected static CancellationToken Ending => TestContext.Current.CancellationToken;

    /// <summary>The same users with another rule, which is named after this test.</summary>
    public abstract Users With(string name, params Func<User, object?>[] fields);

    public abstract Task<string> PutAsync(string id, User user, TimeSpan? ttl = null);

    public abstract Task<string?> TryAddAsync(string id, User user);

    public abstract Task<string?> TryUpdateAsync(string id, User user, string version);

    public abstract Task<(User? User, string? Version)> UpdateOrSkipAsync(string id, Func<User?, Update<User>> change);

    public abstract Task UpdateAsync(string id, Func<User, User> change);

    public abstract Task PutManyAsync(params (string Id, User User)[] rows);

    public abstract Task TransactAsync(Func<PutInTransaction, Task> work);

    /// <summary>The entry that has a value of a rule, without the prefix of its key.</summary>
    public abstract Task<Entry<User>?> FindAsync(string rule, params object?[] fields);

    /// <summary>The id that has an address in a transaction, after puts that it does not await.</summary>
    public abstract Task<string?> FindAfterAsync(string email, params (string Id, User User)[] puts);

    /// <summary>Stores a user with <c>UpdateAsync</c> in a new lease.</summary>
    public abstract Task<(IAsyncDisposable Lease, string? Digest)> LeaseAsync(string id, User user);

    /// <summary>Each duplicate as <c>key=owner</c>.</summary>
    public abstract Task<IEnumerable<string>> VerifyAsync(string name);

    /// <summary>Null unless this path throws the exception for a duplicate.</summary>
    public abstract (string Name, string Owner, string? Key)? DuplicateOf(Exception exception);

    public string NameOf(string rule) => $"{rule}-{test}";

    public Users WithEmail() => With("email", user => user.Email?.ToLowerInvariant());

    /// <summary>Null if the write succeeds; else the id of the user who has the value.</summary>
    public async Task<string?> RefuserOfAsync(Func<Task> write, string rule = "email")
    {
        try
        {
            await write();
            return null;
        }
        catch (Exception exception) when (DuplicateOf(exception) is var (name, owner, key))
        {
            Assert.Equal(NameOf(rule), name);
            Assert.Contains($"'{owner}'", exception.Message, StringComparison.Ordinal);
            Assert.Contains($"'{key}'", exception.Message, StringComparison.Ordinal);
            Assert.NotEqual(owner, key);
            return owner[Prefix.Length..];
        }
    }

    protected string Test => test;
}

public sealed class ClientUsers(GrainDbClient db, string test, Keyspace<User>? ruled = null) : Users(test)
{
    public Keyspace<User> Own { get; } = ruled ?? db.Keyspace<User>(Keyspace);

    public override Users With(string name, params Func<User, object?>[] fields) =>
        new ClientUsers(db, Test, Own.WithUnique(NameOf(name), Prefix, fields));

    public override Task<string> PutAsync(string id, User user, TimeSpan? ttl = null) =>
        Own.PutAsync(Prefix + id, user, ttl, Ending);

    public override Task<string?> TryAddAsync(string id, User user) => Own.TryAddAsync(Prefix + id, user, null, Ending);

    public override Task<string?> TryUpdateAsync(string id, User user, string version) =>
        Own.TryUpdateAsync(Prefix + id, user, version, null, Ending);

    public override async Task<(User? User, string? Version)> UpdateOrSkipAsync(
        string id,
        Func<User?, Update<User>> change
    )
    {
        var entry = await Own.UpdateOrSkipAsync(Prefix + id, found => change(found?.Value), null, Ending);
        return (entry?.Value, entry?.Version);
    }

    public override Task UpdateAsync(string id, Func<User, User> change) =>
        Own.UpdateAsync(Prefix + id, found => change(found!.Value), null, Ending);

    public override Task PutManyAsync(params (string Id, User User)[] rows) =>
        Own.PutManyAsync(rows.Select(row => (new Key(Prefix + row.Id), row.User)), null, Ending);

    public override Task TransactAsync(Func<PutInTransaction, Task> work) =>
        db.TransactAsync(
            txn =>
                work(
                    (id, user) =>
                        user is null
                            ? txn.DeleteAsync(Own, Prefix + id, Ending)
                            : txn.PutAsync(Own, Prefix + id, user, null, Ending)
                ),
            new() { RetryFor = Hanging.Limit, Isolation = Isolation.Snapshot },
            Ending
        );

    public override async Task<Entry<User>?> FindAsync(string rule, params object?[] fields) =>
        await Own.GetByUniqueAsync(NameOf(rule), fields, Ending) is { } found
            ? found with
            {
                Key = $"{found.Key}"[Prefix.Length..],
            }
            : null;

    public override Task<string?> FindAfterAsync(string email, params (string Id, User User)[] puts) =>
        db.TransactAsync(
            async txn =>
            {
                foreach (var (id, user) in puts)
                    _ = txn.PutAsync(Own, Prefix + id, user, null, Ending);
                return (await txn.GetByUniqueAsync(Own, Email, [email], Ending))?.Key.ToString()[Prefix.Length..];
            },
            cancellationToken: Ending
        );

    public override async Task<(IAsyncDisposable Lease, string? Digest)> LeaseAsync(string id, User user)
    {
        var lease = await db.GrantLeaseAsync(TimeSpan.FromHours(1), Ending);
        return (lease, (await Own.With(lease).UpdateAsync(Prefix + id, _ => user, null, Ending)).LeaseDigest);
    }

    public override async Task<IEnumerable<string>> VerifyAsync(string name) =>
        (await Own.VerifyUniqueAsync(NameOf(name), Ending)).Select(each =>
            $"{each.Key}={each.Owner}".Replace(Prefix, "")
        );

    public override (string Name, string Owner, string? Key)? DuplicateOf(Exception exception) =>
        exception is DuplicateValueException duplicate
            ? (duplicate.Name, $"{duplicate.Owner}", $"{duplicate.Key}")
            : null;
}

public sealed class SiloUsers(LocalDatabase db, string test, LocalKeyspace<User>? ruled = null) : Users(test)
{
    private readonly LocalKeyspace<User> _own = ruled ?? db.Keyspace<User>(Keyspace);

    public override Users With(string name, params Func<User, object?>[] fields) =>
        new SiloUsers(db, Test, _own.WithUnique(NameOf(name), Prefix, fields));

    public override async Task<string> PutAsync(string id, User user, TimeSpan? ttl = null) =>
        $"{await _own.PutAsync(Prefix + id, user, ttl, Ending)}";

    public override async Task<string?> TryAddAsync(string id, User user) =>
        (await _own.TryAddAsync(Prefix + id, user, null, Ending))?.ToString();

    public override async Task<string?> TryUpdateAsync(string id, User user, string version) =>
        (await _own.TryUpdateAsync(Prefix + id, user, new(Convert.ToUInt64(version, 16)), null, Ending))?.ToString();

    public override async Task<(User? User, string? Version)> UpdateOrSkipAsync(
        string id,
        Func<User?, Update<User>> change
    )
    {
        var entry = await _own.UpdateOrSkipAsync(Prefix + id, found => change(found?.Value), null, Ending);
        return (entry?.Value, entry?.Version.ToString());
    }

    public override Task UpdateAsync(string id, Func<User, User> change) =>
        _own.UpdateAsync(Prefix + id, found => change(found!.Value), null, Ending);

    public override Task PutManyAsync(params (string Id, User User)[] rows) =>
        _own.PutManyAsync(rows.Select(row => (Prefix + row.Id, row.User)), null, Ending);

    public override Task TransactAsync(Func<PutInTransaction, Task> work) =>
        db.TransactAsync(
            txn =>
                work(
                    (id, user) =>
                        user is null ? txn.DeleteAsync(_own, Prefix + id) : txn.PutAsync(_own, Prefix + id, user)
                ),
            IsolationLevel.Snapshot,
            Ending
        );

    public override async Task<Entry<User>?> FindAsync(string rule, params object?[] fields) =>
        await _own.GetByUniqueAsync(NameOf(rule), fields, Ending) is { } found
            ? new(found.Key[Prefix.Length..], found.Value, $"{found.Version}", found.ExpiresAt)
            {
                LeaseDigest = found.LeaseDigest,
            }
            : null;

    public override Task<string?> FindAfterAsync(string email, params (string Id, User User)[] puts) =>
        db.TransactAsync(
            async txn =>
            {
                foreach (var (id, user) in puts)
                    _ = txn.PutAsync(_own, Prefix + id, user);
                return (await txn.GetByUniqueAsync(_own, Email, [email]))?.Key[Prefix.Length..];
            },
            cancellationToken: Ending
        );

    public override async Task<(IAsyncDisposable Lease, string? Digest)> LeaseAsync(string id, User user)
    {
        var lease = await db.GrantLeaseAsync(TimeSpan.FromHours(1), Ending);
        return (lease, (await _own.With(lease).UpdateAsync(Prefix + id, _ => user, null, Ending)).LeaseDigest);
    }

    public override async Task<IEnumerable<string>> VerifyAsync(string name) =>
        (await _own.VerifyUniqueAsync(NameOf(name), Ending)).Select(each =>
            $"{each.Key}={each.Owner}".Replace(Prefix, "")
        );

    public override (string Name, string Owner, string? Key)? DuplicateOf(Exception exception) =>
        exception is Interfaces.Values.DuplicateValueException duplicate
            ? (duplicate.Name, duplicate.Owner, duplicate.Key)
            : null;
}
