using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client;
using GrainDb.Client.Core.Values;
using GrainDb.Client.Wire;

namespace GrainDb.Paths.Tests.Values;

/// <summary>What an update carries over, without a database. The JSON here has ' in the place of ".</summary>
public sealed partial class UnknownMemberTests
{
    private static readonly JsonSerializerOptions WithRefs = new(JsonSerializerDefaults.Web)
    {
        ReferenceHandler = ReferenceHandler.Preserve,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver(),
    };

    [Theory]
    [InlineData("{'text':'a'}", "{'text':'b'}")]
    [InlineData("{'text':'a','isHidden':true}", "{'text':'b','isHidden':true}")]
    [InlineData("{'Text':'a','x':1}", "{'text':'b','x':1}")]
    [InlineData(@"{'te\u0078t':'a','\u00e4':'\ud800'}", @"{'text':'b','\u00e4':'\ud800'}")]
    [InlineData("\uFEFF { 'text' : 'a', 'x' : [1.10, {'y':1e999}] }", "{'text':'b','x':[1.10, {'y':1e999}]}")]
    [InlineData("{'$type':'Later.Quiz','text':'a','votes':3}", "{'$type':'Later.Quiz','text':'b','votes':3}")]
    [InlineData("{'text':'a','x':{'$id':'1'},'y':{'$ref':'1'}}", "{'text':'b','x':{'$id':'1'},'y':{'$ref':'1'}}")]
    [InlineData("{'x':1,'text'", "{'text':'b'}")]
    [InlineData("[{'x':1}]", "{'text':'b'}")]
    [InlineData("", "{'text':'b'}")]
    public void Members_that_the_class_does_not_name_stay_as_they_are(string stored, string expected) =>
        Assert.Equal(expected, Replace(stored, new Line("b")));

    [Fact]
    public void Ignored_computed_converted_and_omitted_members_are_known()
    {
        const string Stored =
            "{'gone':1,'goneField':1,'setOnly':1,'computed':{'x':1},'converted':{'x':1},"
            + "'any':{'x':1},'optional':'a','x':1}";

        Assert.Equal(
            "{'computed':{'text':'c'},'converted':{},'any':{},'x':1}",
            Replace(Stored, new Special { Converted = new("b"), Any = new() })
        );
    }

    [Fact]
    public void A_generated_contract_knows_its_ignored_members_and_tells_cases_apart() =>
        Assert.Equal(
            "{'Line':{'Text':'b','text':'other'},'x':1}",
            Replace("{'Line':{'Text':'a','text':'other'},'Gone':1,'x':1}", new(new("b")), UnknownJson.Default.Generated)
        );

    [Fact]
    public void Extension_data_decides_for_its_own_object_only() =>
        Assert.Equal(
            "{'line':{'text':'b','y':2}}",
            Replace("{'line':{'text':'a','y':2},'x':1}", new WithRest(new("b")))
        );

    [Fact]
    public void Members_are_kept_in_nested_objects_structs_and_members_with_a_private_setter() =>
        Assert.Equal(
            "{'line':{'text':'b','x':1},'point':{'x':2,'z':3},'hidden':{'text':'h','w':4}}",
            Replace(
                "{'line':{'text':'a','x':1},'point':{'x':1,'z':3},'hidden':{'text':'a','w':4}}",
                new Nested(new("b"), new(2))
            )
        );

    [Fact]
    public void Nothing_is_carried_into_an_object_that_is_gone() =>
        Assert.Equal(
            "{'line':null,'point':null,'hidden':{'text':'h'}}",
            Replace("{'line':{'text':'a','x':1},'point':{'x':1,'z':3}}", new Nested(null, null))
        );

    [Fact]
    public void Keys_of_a_dictionary_are_no_members_but_its_values_have_some()
    {
        const string Id = "0a000000-0000-0000-0000-00000000000b";
        var stored = $"{{'{Id.ToUpperInvariant()}':{{'text':'a','x':1}},'{Guid.Empty}':{{'text':'a','x':2}}}}";

        Assert.Equal(
            $"{{'{Id}':{{'text':'b','x':1}}}}",
            Replace(stored, new Dictionary<Guid, Line> { [new(Id)] = new("b") })
        );
        Assert.Equal("{'a':2}", Replace("{'a':1,'b':1}", new Dictionary<string, int> { ["a"] = 2 }));
    }

    [Fact]
    public void Members_follow_the_class_of_an_object()
    {
        var (poll, line) = ($"'$type':'{typeof(Poll)}'", "'text':'b'");
        var stored = $"{{{poll},'votes':1,'text':'a','x':1}}";

        Assert.Equal(
            $"{{{poll},'votes':2,{line},'x':1}}",
            Replace<Line>(stored, new Poll("b", 2)).Replace(@"\u002B", "+", StringComparison.Ordinal)
        );
        Assert.Equal($"{{{line}}}", Replace(stored, new Line("b")));
        Assert.DoesNotContain(
            "'x'",
            Replace<Line>("{'$type':'Later','x':1}", new Poll("b", 2)),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void An_update_as_the_subclass_itself_keeps_its_name()
    {
        var stored = Replace<Line>("", new Heading("a"));

        Assert.Equal(stored.Replace("'a'", "'b'", StringComparison.Ordinal), Replace(stored, new Heading("b")));
    }

    [Fact]
    public void Members_follow_the_case_of_a_union()
    {
        Assert.Equal("{'r':2,'x':1}", Replace<OneOrMany>("{'r':1,'x':1}", new Circle(2)));
        Assert.Equal("[{'r':1,'x':1}]", Replace<OneOrMany?>("[{'r':1,'x':1}]", new Circle[] { new(1) }));
        Assert.Equal("[{'r':1}]", Replace<OneOrMany>("{'r':1,'x':1}", new Circle[] { new(1) }));
        Assert.Equal("'none'", Replace<OneOrMany>("{'r':1,'x':1}", "none"));
        Assert.Equal("[{'r':1,'x':1}]", Replace<Drawn[]>("[{'r':1,'x':1},{'side':1,'x':2}]", [new Circle(1)]));
        Assert.Equal("{'side':2}", Replace<Drawn>("{'r':1,'x':1}", new Square(2)));
    }

    [Fact]
    public void Members_follow_the_class_that_a_classifier_finds()
    {
        Assert.Equal("{'lives':8,'x':1}", Replace<Pet>("{'lives':9,'x':1}", new Cat(8)));
        Assert.Equal("{'tricks':1}", Replace<Pet>("{'lives':9,'x':1}", new Dog(1)));
    }

    [Fact]
    public void Extension_data_that_a_read_does_not_fill_keeps_nothing()
    {
        Assert.Empty(JsonSerializer.Deserialize("""{"x":1}""", UnknownJson.Default.UnsetRest)!.Rest);
        Assert.Equal("{'x':1}", Replace("{'x':1}", new(), UnknownJson.Default.UnsetRest));
    }

    [Fact]
    public void Members_follow_a_class_that_an_attribute_lists()
    {
        Assert.Equal("{'kind':1,'r':2,'x':1}", Replace<Figure>("{'kind':1,'r':1,'x':1}", new Circle(2)));
        Assert.Equal("{'kind':'base'}", Replace("{'kind':1,'r':1,'x':1}", new Figure()));
        Assert.Equal("{'kind':'later','x':1}", Replace("{'kind':'later','x':1}", new Figure()));
    }

    [Theory]
    [InlineData(
        "[{'text':'a','x':1},{'TEXT':'b','x':2}]",
        "bca",
        "[{'text':'b','x':2},{'text':'c'},{'text':'a','x':1}]"
    )]
    [InlineData("[{'text':'a','x':1},{'text':'b','x':2}]", "b", "[{'text':'b','x':2}]")]
    [InlineData("[{'text':'a','x':1},{'text':'b'}]", "ac", "[{'text':'a','x':1},{'text':'c'}]")]
    [InlineData("[{'text':'a','x':1},{'text':'a','x':2}]", "aa", "[{'text':'a','x':1},{'text':'a','x':2}]")]
    [InlineData("[{'text':'a','x':1},{'text':'a','x':1}]", "a", "[{'text':'a','x':1}]")]
    [InlineData("[null,{'text':'a','x':1}]", "", "[]")]
    public void An_unchanged_element_keeps_its_members_wherever_it_moves(
        string stored,
        string texts,
        string expected
    ) => Assert.Equal(expected, Replace(stored, Lines(texts)));

    [Theory]
    [InlineData("[{'text':'a','x':1}]", "b")]
    [InlineData("[{'text':'a','x':1},{'text':'b'}]", "bb")]
    [InlineData("[{'text':'a','x':1},{'text':'a','x':2}]", "a")]
    [InlineData("[{'text':'a'},{'text':'a','x':2}]", "a")]
    public void An_element_that_may_have_changed_is_refused_by_the_name_of_its_member(string stored, string texts)
    {
        var refusal = Assert.Throws<NotSupportedException>(() => Replace(stored, Lines(texts)));

        Assert.Contains("member 'x'", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_element_from_before_a_member_is_unchanged() =>
        Assert.Equal("[{'z':3,'x':0}]", Replace("[{'z':3}]", new Point?[] { new(0) }));

    [Fact]
    public void Elements_are_found_in_a_collection_whose_read_reorders_them()
    {
        var lines = Enumerable.Range(0, 20).Select(n => $"{{'text':'{n}','x':{n}}}").ToList();

        var json = Update<ImmutableHashSet<Line>>($"[{string.Join(',', lines)}]", set => set.Add(new("new")));

        Assert.All(lines, line => Assert.Contains(line, json, StringComparison.Ordinal));
    }

    [Fact]
    public void A_carried_object_gets_a_free_number_and_its_references_follow_their_objects()
    {
        const string Stored =
            "{'$id':'1','lines':{'$id':'2','$values':[{'$id':'3','text':'a'},{'$id':'4','text':'b'}]},"
            + "'x':{'$id':'5','owner':{'$ref':'1'},'kept':{'$ref':'4'},'removed':{'$ref':'3'}},'y':{'$ref':'5'}}";

        Assert.Equal(
            "{'$id':'1','lines':{'$id':'2','$values':[{'$id':'3','text':'b'}]},"
                + "'x':{'$id':'4','owner':{'$ref':'1'},'kept':{'$ref':'3'},'removed':{'$id':'5','text':'a'}},"
                + "'y':{'$ref':'4'}}",
            UpdateGraph(Stored, node => node.Lines!.RemoveAt(0))
        );
    }

    [Fact]
    public void An_element_that_refers_to_its_owner_does_not_change_with_it() =>
        Assert.Equal(
            "{'$id':'1','text':'new','lines':{'$id':'2','$values':[{'$id':'3','other':{'$ref':'1'},'x':1}]}}",
            UpdateGraph("{'$id':'1','lines':{'$id':'2','$values':[{'$id':'3','other':{'$ref':'1'},'x':1}]}}", node =>
                node.Text = "new"
            )
        );

    [Fact]
    public void A_shared_object_keeps_its_members_when_another_takes_one_of_its_places() =>
        Assert.Equal(
            "{'$id':'1','other':{'$id':'2','text':'new'},'lines':{'$id':'3','$values':[{'$id':'4','text':'a','x':1}]}}",
            UpdateGraph(
                "{'$id':'1','other':{'$id':'2','text':'a','x':1},'lines':{'$id':'3','$values':[{'$ref':'2'}]}}",
                node => node.Other = new() { Text = "new" }
            )
        );

    [Fact]
    public void A_reference_that_no_reader_could_resolve_is_refused()
    {
        const string IntoUnknown = "{'$id':'1','x':{'$id':'2'},'other':{'$ref':'2'}}";
        const string Backwards =
            "{'$id':'1','lines':{'$id':'2','$values':[{'$id':'3','text':'a'},{'$id':'4','x':{'$ref':'3'}}]}}";

        Assert.Throws<NotSupportedException>(() => Replace(IntoUnknown, new(), WithRefs.GetTypeInfo<Node>()));
        Assert.Throws<NotSupportedException>(() => UpdateGraph(Backwards, node => node.Lines!.Reverse()));
    }

    private static List<Line> Lines(string texts) => [.. texts.Select(text => new Line($"{text}"))];

    private static Blob ToBlob(string json) => new(Encoding.UTF8.GetBytes(json.Replace('\'', '"')), "application/json");

    private static string Replace<T>(string stored, T value, JsonTypeInfo<T>? type = null)
    {
        var format = new JsonFormat<T>(type ?? ValueJson.Reflect<T>());
        return format.KeepUnknown("key", format.Write(value), ToBlob(stored)).Text.Replace('"', '\'');
    }

    private static string Update<T>(string stored, Func<T, T> change) =>
        Replace(stored, change(ValueJson.Read(ToBlob(stored).Bytes.Span, ValueJson.Reflect<T>())));

    private static string UpdateGraph(string stored, Action<Node> change)
    {
        var node = ValueJson.Read(ToBlob(stored).Bytes.Span, WithRefs.GetTypeInfo<Node>());
        change(node);
        var json = Replace(stored, node, WithRefs.GetTypeInfo<Node>());
        Assert.NotNull(ValueJson.Read(ToBlob(json).Bytes.Span, WithRefs.GetTypeInfo<Node>()));
        return json;
    }

    internal record Line(string Text);

    internal sealed record Poll(string Text, int Votes) : Line(Text);

#pragma warning disable CA1852 // Only a subclass that is not sealed has a contract for subclasses of its own.
    internal record Heading(string Text) : Line(Text);
#pragma warning restore CA1852

    internal sealed record Square(int Side);

    internal union OneOrMany(Circle, Circle[], string);

    [JsonUnion(TypeClassifier = typeof(JsonUnionTypeStructuralClassifier))]
    internal union Drawn(Circle, Square);

    [JsonPolymorphic(TypeClassifier = typeof(PetClassifier))]
    [JsonDerivedType(typeof(Cat))]
    [JsonDerivedType(typeof(Dog))]
    internal abstract record Pet;

    internal sealed record Cat(int Lives) : Pet;

    internal sealed record Dog(int Tricks) : Pet;

    internal sealed class PetClassifier : JsonTypeClassifierFactory<Pet>
    {
        public override JsonTypeClassifier CreateJsonClassifier(
            JsonTypeClassifierContext context,
            JsonSerializerOptions options
        ) =>
            (ref reader) =>
                JsonElement.ParseValue(ref reader).TryGetProperty("lives", out _) ? typeof(Cat) : typeof(Dog);
    }

    internal sealed class UnsetRest
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement> Rest { get; } = [];
    }

    internal readonly record struct Point(int X);

    internal sealed record Nested(Line? Line, Point? Point)
    {
        public Line Hidden { get; private set; } = new("h");
    }

    internal sealed record WithRest(Line Line)
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; init; }
    }

    internal sealed record Generated(Line Line)
    {
        [JsonIgnore]
        public int Gone { get; init; }
    }

    [JsonPolymorphic(TypeDiscriminatorPropertyName = "kind", IgnoreUnrecognizedTypeDiscriminators = true)]
    [JsonDerivedType(typeof(Figure), "base")]
    [JsonDerivedType(typeof(Circle), 1)]
    internal record Figure;

    internal sealed record Circle(int R) : Figure;

    internal sealed class Node
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? Text { get; set; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public Node? Other { get; set; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public List<Node>? Lines { get; set; }
    }

    internal sealed class Special
    {
        [JsonIgnore]
        public int GoneField = 1;

        [JsonIgnore]
        public int Gone { get; set; }

        public int SetOnly
        {
            set => Gone = value;
        }

        public Line Computed => new(Optional ?? "c");

        [JsonConverter(typeof(EmptyLines))]
        public Line? Converted { get; set; }

        public object? Any { get; set; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? Optional { get; set; }
    }

    internal sealed class EmptyLines : JsonConverter<Line>
    {
        public override Line Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(JsonElement.ParseValue(ref reader).GetRawText());

        public override void Write(Utf8JsonWriter writer, Line value, JsonSerializerOptions options) =>
            writer.WriteRawValue("{}");
    }

    [JsonSerializable(typeof(Generated))]
    [JsonSerializable(typeof(UnsetRest))]
    private sealed partial class UnknownJson : JsonSerializerContext;
}
