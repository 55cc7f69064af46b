using System.Linq.Expressions;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client;

namespace GrainDb.Paths.Tests.Values;

/// <summary>A <see cref="Key"/> as a member of a value, as an object and as text.</summary>
[Collection(nameof(Databases))]
public sealed partial class KeyMemberTests(Databases databases)
{
    private static readonly Key Binary = new(new byte[] { 0xFF, 0 });
    private static readonly JsonSerializerOptions AsText = new(JsonSerializerDefaults.Web)
    {
        Converters = { new KeyTextConverter() },
        DictionaryKeyPolicy = JsonNamingPolicy.SnakeCaseUpper,
    };

    private readonly GrainDbClient _db = databases.Client;
    private readonly string _prefix = $"comments/{Guid.NewGuid():N}/";

    public static TheoryData<string> Resolvers => ["generated", "reflected", "own"];

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Theory, MemberData(nameof(Resolvers))]
    public async Task An_update_keeps_a_key_and_the_bytes_that_earlier_releases_have_stored(string resolver)
    {
        var comments = Open<Comment>(resolver);
        await comments.PutAsync(_prefix, new("issues/1", "a"), cancellationToken: Ending);

        await comments.UpdateAsync(_prefix, entry => entry!.Value with { Text = "b" }, cancellationToken: Ending);

        Assert.Equal(new("issues/1", "b"), (await comments.GetAsync(_prefix, Ending))!.Value);
        Assert.Equal(
            """{"issue":{"bytes":"aXNzdWVzLzE="},"text":"b","parent":null,"links":null}""",
            (await _db.Keyspace("default").GetAsync(_prefix, Ending))!.Value.Text
        );
    }

    [Theory]
    [InlineData(null, "Bytes")]
    [InlineData(JsonKnownNamingPolicy.CamelCase, "bytes")]
    [InlineData(JsonKnownNamingPolicy.SnakeCaseLower, "bytes")]
    [InlineData(JsonKnownNamingPolicy.SnakeCaseUpper, "BYTES")]
    [InlineData(JsonKnownNamingPolicy.KebabCaseLower, "bytes")]
    [InlineData(JsonKnownNamingPolicy.KebabCaseUpper, "BYTES")]
    public void The_object_follows_the_naming_policy_and_is_read_with_and_without_the_converter(
        JsonKnownNamingPolicy? policy,
        string name
    )
    {
        foreach (var resolver in new IJsonTypeInfoResolver[] { CommentJson.Default, new DefaultJsonTypeInfoResolver() })
        {
            var plain = new JsonSerializerOptions
            {
                TypeInfoResolver = resolver,
                PropertyNamingPolicy = (JsonNamingPolicy?)
                    typeof(JsonNamingPolicy).GetProperty($"{policy}")?.GetValue(obj: null),
            };
            var converting = new JsonSerializerOptions(plain) { Converters = { new KeyTextConverter() } };
            var json = $$"""{"{{name}}":"/wA="}""";

            Assert.All([plain, converting], options =>
            {
                Assert.Equal(json, JsonSerializer.Serialize(Binary, options));
                Assert.Equal(Binary, JsonSerializer.Deserialize<Key>(json, options));
            });
        }
    }

    [Fact]
    public void The_converter_writes_text_in_entries_and_dictionaries()
    {
        var entry = new Entry<Dictionary<Key, Key?>>("a/ü", new() { ["camelCase"] = "b", ["c"] = null }, "1", null);

        var json = JsonSerializer.Serialize(entry, AsText);
        var read = JsonSerializer.Deserialize<Entry<Dictionary<Key, Key?>>>(json, AsText)!;

        Assert.StartsWith("""{"key":"a/\u00FC","value":{"camelCase":"b","c":null},""", json, StringComparison.Ordinal);
        Assert.Equal(entry.Key, read.Key);
        Assert.Equal(entry.Value, read.Value);
    }

    [Fact]
    public void A_dictionary_refuses_a_key_that_its_names_would_change()
    {
        var keys = new Dictionary<Key, int> { [Binary] = 1 };

        Assert.Throws<NotSupportedException>(() => JsonSerializer.Serialize(keys, JsonSerializerOptions.Web));
        Assert.Contains(
            "is not UTF-8",
            Assert.Throws<NotSupportedException>(() => JsonSerializer.Serialize(keys, AsText)).Message,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("null")]
    [InlineData("1")]
    [InlineData("[]")]
    [InlineData("\"\\ud800\"")]
    [InlineData("""{"id":"YQ=="}""")]
    [InlineData("""{"bytes":"no base64!"}""")]
    [InlineData("""{"bytes":null}""")]
    [InlineData("""{"bytes":"YQ==","more":{}}""")]
    public void The_converter_refuses_what_is_no_key(string json) =>
        Assert.Throws<JsonException>(() => JsonSerializer.Deserialize<Key>(json, AsText));

    [Theory, MemberData(nameof(Resolvers))]
    public async Task A_condition_finds_a_key_that_is_stored_as_an_object(string resolver)
    {
        await StoreAsync(asText: false);
        var comments = Open<Comment>(resolver);
        Key[] some = ["issues/2", Binary];
        Key one = "issues/1";

        await AssertFindsAsync(
            comments,
            c => c.Issue == "issues/1",
            c => c.Issue != Binary,
            c => c.Issue == default,
            c => some.Contains(c.Issue),
            c => c.Parent == one,
            c => c.Parent == null,
            c => c.Links != null && c.Links.Contains(one)
        );
    }

    [Theory, MemberData(nameof(Resolvers))]
    public async Task A_condition_on_a_member_with_the_converter_finds_both_forms(string resolver)
    {
        await StoreAsync(asText: false);
        await StoreAsync(asText: true);
        Key[] some = ["issues/2", Binary];
        Key one = "issues/1";
        var everywhere = new JsonSerializerOptions(AsText) { TypeInfoResolver = CommentJson.Default };

        await AssertFindsAsync(
            Open<TextComment>(resolver),
            c => c.Issue == "issues/1",
            c => c.Issue != "issues/1",
            c => c.Issue.Equals(Binary),
            c => c.Issue == default,
            c => some.Contains(c.Issue),
            c => c.Parent == one,
            c => c.Parent == null,
            c => c.Parent != null
        );
        await AssertFindsAsync(
            _db.Keyspace("default", everywhere.GetTypeInfo<Comment>()),
            c => c.Links != null && c.Links.Contains(one),
            c => c.Links != null && c.Links.Any(link => link != one)
        );
        var inSilo = databases.InCluster.Keyspace<TextComment>("default").Query(_prefix);
        Assert.Equal(2, await inSilo.Where(c => c.Issue == one).CountAsync(Ending));
    }

    [Theory, MemberData(nameof(Resolvers))]
    public async Task What_would_see_only_one_form_of_a_member_with_the_converter_is_refused(string resolver)
    {
        var comments = Open<TextComment>(resolver);
        Func<Task>[] uses =
        [
            () => comments.CreateIndexAsync("refused", _prefix, [c => c.Issue], Ending),
            () => comments.CreateIndexAsync("refused", _prefix, [c => c.Parent], Ending),
            () => comments.Query(_prefix).CountByAsync(c => c.Parent, Ending),
            () => comments.Query(_prefix).OrderBy(c => c.Issue).CountAsync(Ending),
        ];

        foreach (var use in uses)
            Assert.Contains(
                "declare the member as a string",
                (await Assert.ThrowsAsync<NotSupportedException>(use)).Message,
                StringComparison.Ordinal
            );
        Assert.Throws<NotSupportedException>(() => comments.Query().Where(c => c.Issue.Bytes.Equals(Binary.Bytes)));
        Assert.Throws<NotSupportedException>(() =>
            comments.Query().Where(c => c.Parent!.Value.Bytes.Equals(Binary.Bytes))
        );
    }

    [Fact, OnlyInCi]
    public async Task An_index_that_the_last_release_has_made_of_the_bytes_is_kept_and_used()
    {
        await StoreAsync(asText: false);
        var (comments, one) = (Open<Comment>("generated"), new Key("issues/1"));
        using var released = new StringContent(
            $$$"""{"prefix":"{{{_prefix}}}","fields":[{"path":"$.issue.bytes","read":{"defaults":["",null]}}]}""",
            null,
            "application/json"
        );
        (
            await databases.Node.Http.PutAsync("/v1/keyspaces/default/indexes/by-issue", released, Ending)
        ).EnsureSuccessStatusCode();

        await comments.CreateIndexAsync("by-issue", _prefix, [c => c.Issue.Bytes], Ending);
        var byBytes = await comments
            .Query(_prefix)
            .Where(c => c.Issue.Bytes.Equals(one.Bytes))
            .PageAsync(9, null, Ending);
        var byKey = await comments.Query(_prefix).Where(c => c.Issue == one).PageAsync(9, null, Ending);
        await comments.DeleteIndexAsync("by-issue", Ending);

        Assert.All([byBytes, byKey], page =>
            Assert.Equal(("by-issue", one), (page.Index, Assert.Single(page.Items).Value.Issue))
        );
    }

    [Fact, OnlyInCi]
    public async Task An_index_on_a_key_serves_its_conditions()
    {
        await StoreAsync(asText: false);
        var (comments, one) = (Open<Comment>("generated"), new Key("issues/1"));

        await comments.CreateIndexAsync("by-key", _prefix, [c => c.Issue], Ending);
        var page = await comments.Query(_prefix).Where(c => c.Issue == one).PageAsync(9, null, Ending);
        await comments.DeleteIndexAsync("by-key", Ending);

        Assert.Equal(("by-key", one), (page.Index, Assert.Single(page.Items).Value.Issue));
    }

    [Fact, OnlyInCi]
    public async Task An_index_that_the_last_release_has_made_of_a_whole_key_is_accepted_and_no_other()
    {
        var (comments, inSilo) = (Open<Comment>("generated"), databases.InCluster.Keyspace<Comment>("default"));
        using var released = new StringContent(
            $$$"""{"prefix":"{{{_prefix}}}","fields":[{"path":"$.issue"}]}""",
            null,
            "application/json"
        );
        (
            await databases.Node.Http.PutAsync("/v1/keyspaces/default/indexes/whole-key", released, Ending)
        ).EnsureSuccessStatusCode();

        await comments.CreateIndexAsync("whole-key", _prefix, [c => c.Issue], Ending);
        await inSilo.CreateIndexAsync("whole-key", _prefix, [c => c.Issue], Ending);
        var other = await Assert.ThrowsAsync<GrainDbException>(() =>
            comments.CreateIndexAsync("whole-key", _prefix, [c => c.Parent], Ending)
        );
        await comments.DeleteIndexAsync("whole-key", Ending);

        Assert.Equal("index_exists", other.Code);
    }

    private Keyspace<T> Open<T>(string resolver) =>
        resolver switch
        {
            "generated" => _db.Keyspace("default", (JsonTypeInfo<T>)CommentJson.Default.GetTypeInfo(typeof(T))!),
            "reflected" => _db.Keyspace("default", JsonSerializerOptions.Web.GetTypeInfo<T>()),
            _ => _db.Keyspace<T>("default"),
        };

    private async Task StoreAsync(bool asText)
    {
        Comment[] comments =
        [
            new("issues/1", "a"),
            new("issues/2", "b", "issues/1", ["issues/1"]),
            new(Binary, "c", Binary, [Binary, "issues/3"]),
            new(default, "d", default(Key), []),
        ];
        var values = comments
            .Select(each => JsonSerializer.SerializeToUtf8Bytes(each, asText ? AsText : JsonSerializerOptions.Web))
            .Append("{}"u8.ToArray());
        await _db.Keyspace("default")
            .PutManyAsync(
                values.Select((json, i) => (new Key($"{_prefix}{asText}{i}"), new Blob(json, "application/json"))),
                cancellationToken: Ending
            );
    }

    private async Task AssertFindsAsync<T>(Keyspace<T> keyspace, params Expression<Func<T, bool>>[] conditions)
    {
        var all = await keyspace.Query(_prefix).ToListAsync(Ending);
        foreach (var condition in conditions)
        {
            var holds = condition.Compile();
            var expected = all.Where(entry => holds(entry.Value)).Select(entry => entry.Key).ToList();
            var found = await keyspace.Query(_prefix).Where(condition).ToListAsync(Ending);

            Assert.NotEmpty(expected);
            Assert.Equal(
                $"{condition}: {string.Join(' ', expected)}",
                $"{condition}: {string.Join(' ', found.Select(entry => entry.Key))}"
            );
        }
    }

    public sealed record Comment(Key Issue, string Text, Key? Parent = null, List<Key>? Links = null);

    public sealed record TextComment(
        [property: JsonConverter(typeof(KeyTextConverter))] Key Issue,
        [property: JsonConverter(typeof(KeyTextConverter))] Key? Parent
    );

    [JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
    [JsonSerializable(typeof(Comment))]
    [JsonSerializable(typeof(TextComment))]
    private sealed partial class CommentJson : JsonSerializerContext;
}
