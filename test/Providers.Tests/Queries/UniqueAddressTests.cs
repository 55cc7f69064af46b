using GrainDb.Client;
using Xunit;

namespace GrainDb.Providers.Tests.Queries;

/// <summary>The manual's recipe for a unique value.</summary>
public sealed class UniqueAddressTests(Hosts hosts)
{
    [Fact, OnlyInCi]
    public async Task Racing_writers_leave_each_address_to_one_user_and_no_claim_behind()
    {
        using var db = new GrainDbClient(hosts.Connection);
        var (users, owners) = (db.Keyspace<User>("default"), db.Keyspace<string>("default"));
        string[] ids = ["1", "2", "3", "4"];
        User?[] choices = [new("ada@example.org"), new("Ada@example.org"), new("bob@example.org"), null];
        var random = new Random(Effort.FirstSeed);

        Assert.Single(await Task.WhenAll(ids.Select(id => SaveAsync(id, choices[0]))), isSaved => isSaved);
        for (var round = 0; round < Effort.Of(3, 30); round++)
        {
            await Task.WhenAll(random.GetItems(ids, 6).Zip(random.GetItems(choices, 6), SaveAsync));

            var wanted = users.Query("users/").Select(each => $"{ClaimOf(each.Value)} {each.Key}");
            var claims = owners.ScanAsync(KeyRange.Prefix("emails/")).Select(each => $"{each.Key} users/{each.Value}");
            Assert.Equal(
                await wanted.Order(StringComparer.Ordinal).ToListAsync(Token),
                await claims.ToListAsync(Token)
            );
        }

        await Task.WhenAll(ids.Select(id => SaveAsync(id, user: null)));
        Assert.True(await SaveAsync("5", choices[0]));

        // Creates or changes a user, or deletes it with null. False if another user has the address.
        Task<bool> SaveAsync(string id, User? user) =>
            db.TransactAsync(async txn =>
            {
                if (user is not null && await txn.GetAsync(owners, ClaimOf(user)) is { } owner && owner.Value != id)
                    return false;
                if (await txn.GetAsync(users, $"users/{id}") is { } before)
                    await txn.DeleteAsync(owners, ClaimOf(before.Value));
                if (user is null)
                    await txn.DeleteAsync(users, $"users/{id}");
                else
                {
                    await txn.PutAsync(owners, ClaimOf(user), id);
                    await txn.PutAsync(users, $"users/{id}", user);
                }

                return true;
            });

        static string ClaimOf(User user) => $"emails/{user.Email.ToLowerInvariant()}";
    }

    [Fact]
    public void The_manual_has_the_tested_code()
    {
        var recipe = TextOf("docs/queries.md").Split("###Auniquevalue")[1].Split("```")[1]["csharp".Length..];

        Assert.Contains(recipe, TextOf("test/Providers.Tests/Queries/UniqueAddressTests.cs"), StringComparison.Ordinal);

        static string TextOf(string path) =>
            string.Concat(
                File.ReadAllText(Path.Combine(Repository.Root, path)).Where(each => !char.IsWhiteSpace(each))
            );
    }

    public sealed record User(string Email);
}
