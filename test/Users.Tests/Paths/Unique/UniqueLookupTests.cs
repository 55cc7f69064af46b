using GrainDb.Client;
using GrainDb.Client.Tests;
using GrainDb.Paths.Tests.Table;

namespace GrainDb.Paths.Tests.Unique;

/// <summary>What <c>GetByUniqueAsync</c> finds, in the client and in a silo.</summary>
public sealed class UniqueLookupTests(ClusterFixture fixture) : UniqueTest(fixture)
{
    [Theory, MemberData(nameof(Ways))]
    public async Task The_owner_comes_as_a_get_would_give_it(Way way)
    {
        var users = Open(way).With("pair", user => user.Nick, user => user.Visits);
        await users.PutAsync("ada", new("ADA@example.org", "a", 7), TimeSpan.FromHours(1));
        await using var lease = (await users.LeaseAsync("bob", Bob)).Lease;

        Assert.Equal((await GetAsync("ada"))! with { Key = "ada" }, await users.FindAsync("email", Ada.Email));
        Assert.Equal((await GetAsync("bob"))! with { Key = "bob" }, await users.FindAsync("email", Bob.Email));
        Assert.Equal(new Key("ada"), (await users.FindAsync("pair", "a", 7L))?.Key);
        Assert.Null(await users.FindAsync("pair", "a", 8));
        Assert.Null(await users.FindAsync("pair", null, 0));
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_reservation_whose_owner_has_changed_or_gone_finds_nothing(Way way)
    {
        var users = Open(way);
        await users.PutAsync("ada", Ada);
        await users.PutAsync("ada", Bob);
        Assert.Null(await users.FindAsync("email", Ada.Email));

        await DeleteAsync("ada");

        Assert.Null(await users.FindAsync("email", Bob.Email));
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_value_from_before_the_rule_is_found_once_it_is_verified(Way way)
    {
        var users = Open(way);
        await Unbound.PutAsync("ada", Ada);
        await Assert.ThrowsAsync<GrainDbException>(() => users.FindAsync("email", Ada.Email));

        await users.VerifyAsync("email");

        Assert.Equal(Ada, (await users.FindAsync("email", Ada.Email))?.Value);
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_transaction_finds_the_owner_after_its_own_writes(Way way)
    {
        var users = Open(way);
        await users.PutAsync("ada", Ada);

        Assert.Equal("ada", await users.FindAfterAsync(Ada.Email!));
        Assert.Equal("eve", await users.FindAfterAsync(Ada.Email!, ("ada", Bob), ("eve", Ada)));
        Assert.Null(await users.FindAfterAsync("new@", ("dan", new("new@")), ("dan", new("newer@"))));
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task Arguments_that_could_never_find_anything_are_refused(Way way)
    {
        await Assert.ThrowsAsync<ArgumentException>("name", () => Open(way).FindAsync("other", "a"));
        await Assert.ThrowsAsync<ArgumentException>("fields", () => Open(way).FindAsync("email", "a", "b"));
        await Assert.ThrowsAsync<NotSupportedException>(() => Open(way).FindAsync("email", Ada));
    }
}
