using GrainDb.Client;
using GrainDb.Grains.Node;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cli.Tests;

/// <summary>What an operator does beside a unique rule.</summary>
[Collection(nameof(CliCluster))]
public sealed class UniqueVerbTests(CliCluster fixture)
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_put_and_an_import_are_refused_unless_the_rule_is_suspended_or_dropped()
    {
        var (user, seats) = (fixture.User, Seats(fixture.Client, "default"));
        var file = user.Piping("key,value\nseats/eve,7\n");
        await seats.PutAsync("seats/ada", 7, cancellationToken: Token);

        await user.FailsAsync(3, "graindb unique suspend seat -k default", "put", "seats/eve", "7");
        await file.FailsAsync(3, "graindb unique suspend seat -k default", "import");
        await user.SucceedsAsync("unique", "suspend", "seat");
        await file.SucceedsAsync("import");

        Assert.Matches(@"seat +suspended +no +seats/\*", (await user.SucceedsAsync("unique", "list")).Text);
        Assert.Equal([(new Key("seats/eve"), new Key("seats/ada"))], await seats.VerifyUniqueAsync("seat", Token));
        Assert.Matches("seat +verified +yes", (await user.SucceedsAsync("unique", "list")).Text);
        await user.SucceedsAsync("unique", "drop", "seat");
        await user.SucceedsAsync("put", "seats/eve", "8");
        await user.FailsAsync(3, "no unique rule 'seat' is registered", "unique", "suspend", "seat");
    }

    [Fact, OnlyInCi]
    public async Task A_restored_rule_is_in_force_and_is_verified_anew_if_the_moment_was_before_its_verification()
    {
        using var directory = new TemporaryDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(new() { Nodes = 1 });
        cluster.Nodes[0].Services.GetRequiredService<NodeOptions>().BackupDirectory = directory.Path;
        var user = new User(cluster.Nodes[0].Address.ToString());
        using var db = new GrainDbClient(cluster.Nodes[0].Address.ToString());
        var before = await db.Keyspace<int>("default").PutAsync("seats/ada", 7, cancellationToken: Token);
        await Seats(db, "default").VerifyUniqueAsync("seat", Token);
        await user.SucceedsAsync("backup", "--to", "all");

        await user.SucceedsAsync("restore", "all", "-k", "default", "--as", "late");
        await user.SucceedsAsync("restore", "all", "-k", "default", "--as", "early", "--at", before);

        foreach (var (keyspace, state) in new[] { ("late", "verified"), ("early", "unverified") })
        {
            Assert.Matches($"seat +{state} +yes", (await user.SucceedsAsync("unique", "list", "-k", keyspace)).Text);
            await user.FailsAsync(3, "unique_rule_required", "put", "seats/eve", "7", "-k", keyspace);
            await Assert.ThrowsAsync<DuplicateValueException>(() =>
                Seats(db, keyspace).PutAsync("seats/eve", 7, cancellationToken: Token)
            );
        }
    }

    private static Keyspace<int> Seats(GrainDbClient db, string keyspace) =>
        db.Keyspace<int>(keyspace).WithUnique("seat", "seats/", [seat => seat]);
}
