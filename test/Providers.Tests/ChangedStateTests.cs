using System.Text.Json;
using GrainDb.Providers.Storage;
using Newtonsoft.Json.Linq;
using Orleans.Storage;

namespace GrainDb.Providers.Tests;

/// <summary>What "Change a grain state" in docs/changing-classes.md says of two releases.</summary>
public sealed class ChangedStateTests(Hosts hosts)
{
    private StateFormat Format => ((GrainDbGrainStorage)hosts[Way.OwnNode].GetRequiredService<IGrainStorage>()).Format;

    [Fact]
    public void A_release_erases_the_member_that_it_lacks_in_spite_of_extension_data()
    {
        var back = ReadAs<Next>(
            ReadAs<Old>(
                new Next
                {
                    Body = "Hello",
                    Editor = new() { Name = "bob" },
                }
            )
        );

        Assert.Equal(("Hello", null), (back.Body, back.Editor));
    }

    [Fact]
    public void A_renamed_member_keeps_its_value_under_its_stored_name()
    {
        Assert.Equal("Hello", ReadAs<Next>(new Old { Text = "Hello" }).Body);
        Assert.Equal("Hello", ReadAs<Old>(new Next { Body = "Hello" }).Text);
    }

    [Fact]
    public void The_extension_data_of_Newtonsoft_can_make_a_state_unreadable()
    {
        var old = ReadAs<OldWithNewtonsoftData>(new Next { Editor = new() { Name = "bob" } });
        old.Author = new() { Name = "ada" };

        var failure = Assert.Throws<Newtonsoft.Json.JsonSerializationException>(() => ReadAs<Next>(old));

        Assert.Contains("object reference '2'", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_state_is_unreadable_if_its_class_had_another_namespace()
    {
        var stored = Format.Encode(new Old()).Text;
        var moved = stored.Replace(typeof(Old).FullName!, $"Elsewhere.{nameof(Old)}", StringComparison.Ordinal);

        Assert.Throws<Newtonsoft.Json.JsonSerializationException>(() => Format.Decode<Old>(moved));
    }

    /// <summary>
    /// Stores a state, and reads it as a release would in which its class is <typeparamref name="T"/>.
    /// </summary>
    private T ReadAs<T>(object state) =>
        Format.Decode<T>(
            Format.Encode(state).Text.Replace(state.GetType().FullName!, typeof(T).FullName, StringComparison.Ordinal)
        )!;

    [GenerateSerializer]
    public sealed class Person
    {
        [Id(0)]
        public string? Name { get; set; }
    }

#pragma warning disable ORLEANS0004 // Extension data is only for JSON.
    [GenerateSerializer]
    public sealed class Old
    {
        [Id(0)]
        public string? Text { get; set; }

        [System.Text.Json.Serialization.JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; set; }
    }

    [GenerateSerializer]
    public sealed class OldWithNewtonsoftData
    {
        [Id(1)]
        public Person? Author { get; set; }

        [Newtonsoft.Json.JsonExtensionData]
        public Dictionary<string, JToken>? Rest { get; set; }
    }
#pragma warning restore ORLEANS0004

    [GenerateSerializer]
    public sealed class Next
    {
        [Id(0), Newtonsoft.Json.JsonProperty("Text")]
        public string? Body { get; set; }

        [Id(1)]
        public Person? Author { get; set; }

        [Id(2)]
        public Person? Editor { get; set; }
    }
}
