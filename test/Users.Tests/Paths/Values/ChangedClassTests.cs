using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Client;
using GrainDb.Client.Tests;

namespace GrainDb.Paths.Tests.Values;

/// <summary>What docs/changing-classes.md promises for two releases of a class.</summary>
public sealed class ChangedClassTests(ClusterFixture fixture)
{
    private readonly string _name = Guid.NewGuid().ToString("N");

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private string Prefix => $"changed/{_name}/";

    private string Key => $"{Prefix}1";

    [Fact]
    public async Task A_release_that_lacks_a_subclass_keeps_it_for_the_release_that_has_it()
    {
        await Open<Post>().PutAsync(Key, new Poll(["a"], Votes: 3), null, Ending);

        await Open<OldPost>().UpdateAsync(Key, found => found!.Value with { Tags = ["b"] }, null, Ending);
        await fixture
            .InNode.Keyspace<OldPost>("default")
            .UpdateAsync(Key, found => found!.Value with { Tags = ["c"] }, null, Ending);

        Assert.StartsWith("""{"tags":["c"],"$type":""", await StoredAsync(), StringComparison.Ordinal);
        var local = (await fixture.InNode.Keyspace<Post>("default").GetAsync(Key, Ending))!.Value;
        var queried = (await Open<Post>().Query(Prefix).SingleAsync(Ending)).Value;
        Assert.All([local, queried], post => Assert.Equal((3, null), (Assert.IsType<Poll>(post).Votes, post.Rest)));
    }

    [Fact]
    public async Task A_class_with_nothing_but_extension_data_keeps_a_subclass_too()
    {
        await Open<Post>().PutAsync(Key, new Poll(["a"], Votes: 3), null, Ending);

        await Open<Anything>().UpdateAsync(Key, found => found!.Value, null, Ending);

        Assert.IsType<Poll>((await Open<Post>().GetAsync(Key, Ending))!.Value);
    }

    [Fact]
    public async Task A_subclass_that_no_read_would_find_is_refused_also_with_extension_data() =>
        await Assert.ThrowsAsync<NotSupportedException>(() =>
            Open<Post>().PutAsync(Key, new Quote<int>(1), null, Ending)
        );

    [Fact]
    public async Task Without_extension_data_only_the_first_member_names_a_class()
    {
        var late = $$"""{"name":"Rex","$type":"{{typeof(Dog)}}","age":3}""";
        await fixture.Client.Keyspace("default").PutAsync(Key, late, null, Ending);

        Assert.IsType<Animal>((await Open<Animal>().GetAsync(Key, Ending))!.Value);
    }

    [Fact]
    public async Task Extension_data_does_not_keep_a_subclass_that_is_listed_by_an_attribute()
    {
        await Open<Listed>().PutAsync(Key, new ListedPoll(["a"]), null, Ending);

        await Open<OldPost>().UpdateAsync(Key, found => found!.Value, null, Ending);

        await Assert.ThrowsAsync<ValueFormatException>(() => Open<Listed>().GetAsync(Key, Ending));
    }

    [Fact]
    public async Task A_rule_holds_across_a_renamed_member_and_an_enum_with_other_numbers()
    {
        var old = Open<OldLogin>().WithUnique(_name, Prefix, [l => l.Provider.ToString(), l => l.Subject]);
        var next = Open<Login>().WithUnique(_name, Prefix, [l => l.Provider.ToString(), l => l.Account]);
        await old.PutAsync(Key, new(OldProvider.Google, "7"), null, Ending);

        Assert.Empty(await next.VerifyUniqueAsync(_name, Ending));

        await Assert.ThrowsAsync<DuplicateValueException>(() =>
            next.PutAsync($"{Prefix}2", new(Provider.Google, "7"), null, Ending)
        );
        Assert.Equal(1, await next.Query(Prefix).Where(l => l.Account == "7").CountAsync(Ending));
    }

    private Keyspace<T> Open<T>() => fixture.Client.Keyspace<T>("default");

    private async Task<string> StoredAsync() =>
        (await fixture.Client.Keyspace("default").GetAsync(Key, Ending))!.Value.Text;

    public record Anything
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; init; }
    }

    public record OldPost(string[] Tags) : Anything;

    public record Post(string[] Tags)
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; init; }
    }

    public sealed record Poll(string[] Tags, int Votes) : Post(Tags);

    /// <summary>A name does not tell a reader which type arguments to give it.</summary>
    public sealed record Quote<T>(T Source) : Post([]);

    [JsonDerivedType(typeof(ListedPoll), "poll")]
    public record Listed(string[] Tags) : Anything;

    public sealed record ListedPoll(string[] Tags) : Listed(Tags);

    public sealed record OldLogin(OldProvider Provider, string Subject);

    public sealed record Login(Provider Provider, [property: JsonPropertyName("subject")] string Account);

    [JsonConverter(typeof(JsonStringEnumConverter))]
    public enum OldProvider
    {
        GitHub,
        Google,
    }

    [JsonConverter(typeof(JsonStringEnumConverter))]
    public enum Provider
    {
        Apple,
        GitHub,
        Google,
    }
}
