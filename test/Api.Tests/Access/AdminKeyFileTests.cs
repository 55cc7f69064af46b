using GrainDb.Api.Access;
using GrainDb.Api.Tests.Fakes;
using GrainDb.Interfaces.Access;
using GrainDb.Membership.Starting;
using GrainDb.Silo.Access;

namespace GrainDb.Api.Tests.Access;

public sealed class AdminKeyFileTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly FakeAccess _keys = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string KeyPath => Path.Combine(_directory.Path, "admin.key");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Only_one_node_writes_the_first_key_and_the_others_name_it()
    {
        await Of("node1").EnsureFirstAsync(KeyPath, Token);

        Assert.Equal(
            "the oldest admin key is 'admin.key of node1'",
            await Of("node2").EnsureFirstAsync(KeyPath + "2", Token)
        );
        await AssertOneFileAsync(keys: 1);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_start_after_a_crash_leaves_a_file_with_a_valid_key(bool wasStored)
    {
        var (key, secret) = ApiKeySecret.Create("first", Role.Admin, TimeProvider.System);
        await File.WriteAllTextAsync(KeyPath + ".new", secret + "\n", Token);
        await _keys.TryAddAsync(key, unless: _ => !wasStored, Token);

        await Of("node1").EnsureFirstAsync(KeyPath, Token);

        await AssertOneFileAsync(keys: 1);
    }

    [Fact]
    public async Task An_operator_who_lost_the_key_gets_one_more_and_not_one_at_each_start()
    {
        await Of("node1").EnsureFirstAsync(KeyPath, Token);
        File.Delete(KeyPath);

        await Of("node1").AddAsync(KeyPath, Token);
        await Of("node1").AddAsync(KeyPath, Token);

        await AssertOneFileAsync(keys: 2);
    }

    [Fact]
    public async Task The_key_of_init_is_not_stored_again_after_its_revocation()
    {
        var (key, _) = ApiKeySecret.Create("init", Role.Admin, TimeProvider.System);
        await Of("node1").StoreAsync(key, Token);
        Assert.NotNull(await _keys.RemoveAsync(key.Id, Token));

        await Of("node1").StoreAsync(key, Token);

        Assert.Empty(await _keys.RefreshAsync(Token));
    }

    [Fact]
    public async Task The_key_of_another_database_is_kept_under_another_name()
    {
        await File.WriteAllTextAsync(KeyPath + ".old1", "oldest", Token);
        await File.WriteAllTextAsync(KeyPath, "earlier", Token);

        var notice = await Of("node1").EnsureFirstAsync(KeyPath, Token);

        Assert.EndsWith($"the earlier file is now {KeyPath}.old2", notice, StringComparison.Ordinal);
        Assert.Equal("oldest", await File.ReadAllTextAsync(KeyPath + ".old1", Token));
        Assert.Equal("earlier", await File.ReadAllTextAsync(KeyPath + ".old2", Token));
        var secret = (await File.ReadAllTextAsync(KeyPath, Token)).Trim();
        Assert.True(ApiKeySecret.Matches(Assert.Single(await _keys.RefreshAsync(Token)), secret));
    }

    [Fact]
    public async Task No_key_is_stored_before_the_name_of_its_file_is_durable()
    {
        var file = new AdminKeyFile(
            _keys,
            _keys,
            "node1",
            directory => throw new IOException($"no sync of {Directory.GetFiles(directory).Single()}"),
            TimeProvider.System
        );

        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() => file.EnsureFirstAsync(KeyPath, Token));

        Assert.EndsWith($"no sync of {KeyPath}.new", refusal.Message, StringComparison.Ordinal);
        Assert.Empty(await _keys.RefreshAsync(Token));
    }

    private AdminKeyFile Of(string node) => new(_keys, _keys, node, syncDirectory: _ => { }, TimeProvider.System);

    private async Task AssertOneFileAsync(int keys)
    {
        Assert.Equal([KeyPath], Directory.GetFiles(_directory.Path));
        var (stored, secret) = (await _keys.RefreshAsync(Token), (await File.ReadAllTextAsync(KeyPath, Token)).Trim());
        Assert.Equal(keys, stored.Count);
        Assert.Contains(stored, key => key.Role == Role.Admin && ApiKeySecret.Matches(key, secret));
    }
}
