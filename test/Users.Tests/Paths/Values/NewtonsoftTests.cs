using GrainDb.Client;
using Newtonsoft.Json;

namespace GrainDb.Paths.Tests.Values;

/// <summary>A <see cref="Key"/> and a <see cref="Blob"/> in the default serializer of grain states.</summary>
public sealed class NewtonsoftTests
{
    /// <summary>Those of Orleans, without its converters for ids and addresses.</summary>
    private static readonly JsonSerializerSettings Settings = new()
    {
#pragma warning disable CA2326, CA2327 // It reads only what this test has written.
        TypeNameHandling = TypeNameHandling.All,
#pragma warning restore CA2326, CA2327
        PreserveReferencesHandling = PreserveReferencesHandling.Objects,
        DefaultValueHandling = DefaultValueHandling.Ignore,
        NullValueHandling = NullValueHandling.Ignore,
        ConstructorHandling = ConstructorHandling.AllowNonPublicDefaultConstructor,
    };

    [Fact]
    public void Keys_and_blobs_come_back_whole()
    {
        var state = new State(new(new byte[] { 0xFF, 0 }), "a/ü", new(new byte[] { 0xFE }, "a/b"), new("s", "k"));

        Assert.Equal(
            state,
            JsonConvert.DeserializeObject<State>(JsonConvert.SerializeObject(state, Settings), Settings)
        );
    }

    [Fact]
    public void A_state_that_has_only_their_lengths_is_still_read()
    {
        const string Length = """
            "Bytes":{"$type":"System.ReadOnlyMemory`1[[System.Byte, System.Private.CoreLib]], System.Private.CoreLib",
            "Length":3}
            """;

        var state = JsonConvert.DeserializeObject<State>(
            $$$"""{"Key":{ {{{Length}}} },"Blob":{ {{{Length}}},"MediaType":"a/b","Text":"abc"}}""",
            Settings
        );

        Assert.Equal(new State(default, null, new(default, "a/b"), default), state);
    }

    [Fact]
    public void System_Text_Json_ignores_the_members_for_it() =>
        Assert.Equal(
            """[{"Bytes":"YQ=="},{"Bytes":"YQ==","MediaType":"a/b","Text":"a"}]""",
            System.Text.Json.JsonSerializer.Serialize<object[]>([new Key("a"), new Blob("a"u8.ToArray(), "a/b")])
        );

    public sealed record State(Key Key, Key? Other, Blob Blob, QualifiedKey Qualified);
}
