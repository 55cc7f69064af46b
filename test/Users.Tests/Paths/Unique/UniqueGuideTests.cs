using GrainDb.Client;
using GrainDb.Client.Tests;

#pragma warning disable xUnit1051 // The manual's code passes no cancellation tokens.

namespace GrainDb.Paths.Tests.Unique;

/// <summary>The code of docs/unique-values.md, on both hosts.</summary>
public abstract class UniqueGuideTests(ClusterFixture fixture)
{
    private static string Guide => TextOf("docs/unique-values.md").Split("## Grain states")[0];

    private StringWriter Console => field ??= new();

    [Fact]
    public async Task The_code_prints_what_it_says()
    {
        var db = fixture.Client;

        var users = db.Keyspace<User>("default").WithUnique("email", "users/", [u => u.Email.ToLowerInvariant()]);

        await users.PutAsync("users/ada", new User("ada@example.org"));
        try
        {
            await users.PutAsync("users/eve", new User("ADA@example.org"));
        }
        catch (DuplicateValueException duplicate)
        {
            Console.WriteLine($"{duplicate.Owner} has this {duplicate.Name}"); // prints: users/ada has this email
        }

        var typed = "Ada@Example.org";
        var found = await users.GetByUniqueAsync("email", [typed.ToLowerInvariant()]);
        Console.WriteLine(found?.Key); // prints: users/ada

        var players = users.WithUnique("shirt", "users/", [u => u.Team, u => u.Number]);
        await players.PutAsync("users/bob", new User("bob@example.org", "red", 10));
        await players.PutAsync("users/dan", new User("dan@example.org", "blue", 10));

        var mails = db.Keyspace<string>("default");
        await db.TransactAsync(async txn =>
        {
            await txn.PutAsync(users, "users/fay", new User("fay@example.org"));
            await txn.PutAsync(mails, "mails/welcome/fay", "Welcome!");
        });

        await db.TransactAsync(
            new TransactionRequest()
                .Put(users, "users/ada", new User("fay@example.org"))
                .Put(users, "users/fay", new User("ada@example.org"))
        );

        List<(Key Key, User Value)> rows =
        [
            ("users/hal", new("hal@example.org")),
            ("users/ivy", new("BOB@example.org")),
        ];
        while (true)
        {
            try
            {
                await users.PutManyAsync(rows);
                break;
            }
            catch (DuplicateValueException duplicate)
            {
                Console.WriteLine($"left out {duplicate.Key}"); // prints: left out users/ivy
                rows.RemoveRange(0, (int)(long)duplicate.Data["Stored"]!);
                rows.RemoveAll(row => row.Key == duplicate.Key);
            }
        }

        await db.Keyspace<User>("default").PutAsync("users/old", new User("ada@example.org")); // without the rule

        foreach (var (key, owner) in await users.VerifyUniqueAsync("email"))
            Console.WriteLine($"{key} has the address of {owner}"); // prints: users/old has the address of users/fay

        Assert.Equal(
            Guide.Split("// prints: ")[1..].Select(rest => rest.Split('\n')[0].TrimEnd()),
            $"{Console}".Split(Environment.NewLine)[..^1]
        );
    }

    [Fact]
    public void The_manual_has_the_tested_code() =>
        Assert.All(Guide.Split("```csharp")[1..], block =>
            Assert.Contains(
                Squeeze(block.Split("```")[0]),
                Squeeze(TextOf("test/Users.Tests/Paths/Unique/UniqueGuideTests.cs")),
                StringComparison.Ordinal
            )
        );

    private static string TextOf(string path) => File.ReadAllText(Path.Combine(Repository.Root, path));

    private static string Squeeze(string code) => string.Concat(code.Where(each => !char.IsWhiteSpace(each)));

    public sealed record User(string Email, string? Team = null, int? Number = null);

    [Collection(nameof(SiloFixture))]
    public sealed class InSilo(SiloFixture silos) : UniqueGuideTests(silos);

    public sealed class OverHttp(ClusterFixture cluster) : UniqueGuideTests(cluster);
}
