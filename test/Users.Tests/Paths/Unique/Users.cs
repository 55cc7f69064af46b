using System.Text.Json.Serialization;
using GrainDb.Client;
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
/// Users with a unique address, on one host. An id stands for a key that no other test uses. The keyspace has two
/// ranges, so a user and its reservation commit in two phases.
/// </summary>
public sealed class Users(GrainDbClient db, string test, Keyspace<User>? ruled = null)
{
    public const string Keyspace = "unique-values";

    public string Prefix => $"users/{test}/";

    public string Email => $"email-{test}";

    public Keyspace<User> Own { get; } = ruled ?? db.Keyspace<User>(Keyspace);

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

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
        catch (DuplicateValueException exception)
        {
            var (owner, key) = ($"{exception.Owner}", $"{exception.Key}");
            Assert.Equal(NameOf(rule), exception.Name);
            Assert.Contains($"'{owner}'", exception.Message, StringComparison.Ordinal);
            Assert.Contains($"'{key}'", exception.Message, StringComparison.Ordinal);
            Assert.NotEqual(owner, key);
            return owner[Prefix.Length..];
        }
    }

    /// <summary>The same users with another rule, which is named after this test.</summary>
    public Users With(string name, params Func<User, object?>[] fields) =>
        new(db, test, Own.WithUnique(NameOf(name), Prefix, fields));

    public Task<string> PutAsync(string id, User user, TimeSpan? ttl = null) =>
        Own.PutAsync(Prefix + id, user, ttl, Ending);

    public Task<string?> TryAddAsync(string id, User user) => Own.TryAddAsync(Prefix + id, user, null, Ending);

    public Task<string?> TryUpdateAsync(string id, User user, string version) =>
        Own.TryUpdateAsync(Prefix + id, user, version, null, Ending);

    public async Task<(User? User, string? Version)> UpdateOrSkipAsync(string id, Func<User?, Update<User>> change)
    {
        var entry = await Own.UpdateOrSkipAsync(Prefix + id, found => change(found?.Value), null, Ending);
        return (entry?.Value, entry?.Version);
    }

    public Task UpdateAsync(string id, Func<User, User> change) =>
        Own.UpdateAsync(Prefix + id, found => change(found!.Value), null, Ending);

    public Task PutManyAsync(params (string Id, User User)[] rows) =>
        Own.PutManyAsync(rows.Select(row => (new Key(Prefix + row.Id), row.User)), null, Ending);

    public Task TransactAsync(Func<PutInTransaction, Task> work) =>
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

    /// <summary>The entry that has a value of a rule, without the prefix of its key.</summary>
    public async Task<Entry<User>?> FindAsync(string rule, params object?[] fields) =>
        await Own.GetByUniqueAsync(NameOf(rule), fields, Ending) is { } found
            ? found with
            {
                Key = $"{found.Key}"[Prefix.Length..],
            }
            : null;

    /// <summary>The id that has an address in a transaction, after puts that it does not await.</summary>
    public Task<string?> FindAfterAsync(string email, params (string Id, User User)[] puts) =>
        db.TransactAsync(
            async txn =>
            {
                foreach (var (id, user) in puts)
                    _ = txn.PutAsync(Own, Prefix + id, user, null, Ending);
                return (await txn.GetByUniqueAsync(Own, Email, [email], Ending))?.Key.ToString()[Prefix.Length..];
            },
            cancellationToken: Ending
        );

    /// <summary>Stores a user with <c>UpdateAsync</c> in a new lease.</summary>
    public async Task<(IAsyncDisposable Lease, string? Digest)> LeaseAsync(string id, User user)
    {
        var lease = await db.GrantLeaseAsync(TimeSpan.FromHours(1), Ending);
        return (lease, (await Own.With(lease).UpdateAsync(Prefix + id, _ => user, null, Ending)).LeaseDigest);
    }

    /// <summary>Each duplicate as <c>key=owner</c>.</summary>
    public async Task<IEnumerable<string>> VerifyAsync(string name) =>
        (await Own.VerifyUniqueAsync(NameOf(name), Ending)).Select(each =>
            $"{each.Key}={each.Owner}".Replace(Prefix, "")
        );
}
