using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Text;
using GrainDb.Providers.Storage;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;
using Orleans.Serialization;
using Orleans.Storage;
using static GrainDb.Providers.Tests.StateShapes;

namespace GrainDb.Providers.Tests;

/// <summary>Classes that work with Orleans' own serializer, as in 0.7.0, go on working.</summary>
public sealed class WorkingStateTests(Hosts hosts)
{
    private StateFormat Ours => FormatOf(hosts[Way.OwnNode]);

    private StateFormat Orleans => new(Ours.Table, hosts[Way.OwnNode].GetRequiredService<IGrainStorageSerializer>());

    [Fact]
    public void A_setter_with_code_does_not_change_a_field_that_is_stored()
    {
        var state = new Gauge { Max = 10, Level = 7 };

        Assert.Equal(7, Ours.Decode<Gauge>(Ours.Encode(state))!.Level);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void A_getter_may_copy_an_immutable_collection(bool isOld)
    {
        var state = new Copies();
        state.Add("a");

        Assert.Equal(["a"], Ours.Decode<Copies>((isOld ? Orleans : Ours).Encode(state))!.Names);
    }

    [Fact]
    public void A_converter_of_a_base_class_does_not_write_its_subclasses()
    {
        using var host = hosts.BuildBeside(NewName(), silo =>
            silo.AddGrainDbGrainStorageAsDefault(hosts.Connection)
                .Configure<OrleansJsonSerializerOptions>(json =>
                    json.JsonSerializerSettings.Converters.Add(new PetReader())
                )
        );
        var format = FormatOf(host.Services);

        var state = format.Decode<Home>(format.Encode(new Home { Pet = new Dog { Tricks = 2 } }))!;

        Assert.Equal((2, null), (Assert.IsType<Dog>(state.Pet).Tricks, state.Former));
    }

    [Theory, InlineData("$ref", "1"), InlineData("$ref", "#/parts"), InlineData("$id", "1")]
    public void A_key_of_a_dictionary_is_data_also_if_it_looks_like_a_reference(string key, string value)
    {
        var ada = new Person { Name = "ada" };
        var state = new Form
        {
            Fields = { ["first"] = "a", [key] = value },
            Author = ada,
            Editor = ada,
        };

        foreach (var stored in new[] { Orleans.Encode(state), Ours.Encode(state) })
        {
            var read = Ours.Decode<Form>(stored)!;
            Assert.Equal(state.Fields, read.Fields);
            Assert.Same(read.Author, read.Editor);
        }
    }

    [Fact]
    public void Two_members_with_one_initial_object_come_back_apart()
    {
        var state = new Parcel { Receiver = new() { Name = "bob" } };
        state.Sender.Name = "ada";

        var read = Ours.Decode<Parcel>(Ours.Encode(state))!;

        Assert.Equal(("ada", "bob"), (read.Sender.Name, read.Receiver.Name));
    }

    [Theory, InlineData("Summary"), InlineData("Summaries"), InlineData("Frozen"), InlineData("ByGrain")]
    public async Task A_member_that_no_read_can_create_lets_its_state_open_and_refuses_a_value(string member)
    {
        var storage = (GrainDbGrainStorage)hosts[Way.OwnNode].GetRequiredService<IGrainStorage>();
        var grain = GrainId.Create("slot", NewName());
        var old = Orleans.Encode(new Cached().Fill(member));
        await Ours.Table.CommitAsync([Ours.Table.Put(Ours.KeyOf(grain, "cached"), old)], Token);
        var state = new GrainState<Cached>();

        await storage.ReadStateAsync("cached", grain, state, Token);

        Assert.Equal((3, (1, "a")), (state.State!.Total, state.State.Pair));
        state.State.Fill(member);
        var refusal = await Assert.ThrowsAsync<OrleansException>(() =>
            storage.WriteStateAsync("cached", grain, state, Token)
        );
        Assert.Matches($"is not stored.*Cached.{member}.*JsonIgnore", refusal.Message);
        state.State = new Cached().Fill("Ignored");
        await storage.WriteStateAsync("cached", grain, state, Token);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void A_collection_that_no_read_can_create_comes_back_with_its_items(bool isOld)
    {
        var read = Ours.Decode<Views>((isOld ? Orleans : Ours).Encode(new Views().Fill()))!;

        Assert.Equal([2, 4], read.Even);
        Assert.Equal(["a"], read.Keys);
        Assert.Equal(1, read.Frozen!["a"]);
    }

    [Fact]
    public async Task A_state_opens_without_an_object_that_Orleans_refuses_and_is_not_written_with_one()
    {
        var storage = (GrainDbGrainStorage)hosts[Way.OwnNode].GetRequiredService<IGrainStorage>();
        var state = new Views().Fill().Holding(new Summary());
        var old = Orleans.Encode(state);

        var read = Ours.Decode<Views>(old)!;

        Assert.Equal((null, 2), (read.Anything, read.Even.Count()));
        await Assert.ThrowsAsync<OrleansException>(() =>
            storage.WriteStateAsync("views", GrainId.Create("slot", NewName()), new GrainState<Views>(state), Token)
        );
    }

    [Fact]
    public void A_state_with_a_renamed_class_does_not_open_without_its_value()
    {
        var json = Encoding.UTF8.GetString(Ours.Encode(new Views().Fill().Holding(new Dog())).Bytes.Span);
        var renamed = Encoding.UTF8.GetBytes(json.Replace("+Dog", "+Hound", StringComparison.Ordinal));

        Assert.Throws<JsonSerializationException>(() => Ours.Decode<Views>(new(renamed, "application/json")));
    }

    [Fact]
    public void An_immutable_stack_keeps_its_order_and_memory_its_items()
    {
        var state = new Buffers
        {
            Undo = [1, 2],
            Redo = ImmutableStack.Create(3, 4),
            Bytes = new byte[] { 5, 6, 7 }.AsMemory(1),
        };
        state.Samples = new([8]);
        var stored = Ours.Encode(state);

        var read = Ours.Decode<Buffers>(stored)!;

        Assert.Equal((2, 4), (read.Undo.Peek(), read.Redo.Peek()));
        Assert.Equal([6, 7], read.Bytes.ToArray());
        Assert.Equal([8], read.Samples!.Value.ToArray());
        Assert.True(Orleans.Decode<Buffers>(stored)!.Bytes.IsEmpty);
        Assert.Equal(2, Ours.Decode<Buffers>(Orleans.Encode(state))!.Undo.Peek());
    }

    private static StateFormat FormatOf(IServiceProvider silo) =>
        ((GrainDbGrainStorage)silo.GetRequiredService<IGrainStorage>()).Format;

    [GenerateSerializer]
    public sealed class Gauge
    {
        [Id(0)]
        private int _level;

        public int Level
        {
            get => _level;
            set => _level = Math.Min(value, Max);
        }

        [Id(1)]
        public int Max { get; set; }
    }

    [GenerateSerializer]
    public sealed class Copies
    {
        [Id(0), JsonProperty]
        private ImmutableList<string> _names = [];

        public string[] Names => _names.ToArray();

        public void Add(string name) => _names = _names.Add(name);
    }

    [GenerateSerializer]
    public abstract class Pet;

    [GenerateSerializer]
    public sealed class Dog : Pet
    {
        [Id(0)]
        public int Tricks { get; set; }
    }

    [GenerateSerializer]
    public sealed class Home
    {
        [Id(0)]
        public Pet? Pet { get; set; }

        [Id(1)]
        public Pet? Former { get; set; }
    }

    [GenerateSerializer]
    public sealed class Form
    {
        [Id(0)]
        public Dictionary<string, string> Fields { get; set; } = [];

        [Id(1)]
        public Person? Author { get; set; }

        [Id(2)]
        public Person? Editor { get; set; }
    }

    [GenerateSerializer]
    public sealed class Parcel
    {
        public Parcel() => Sender = Receiver = new();

        [Id(0)]
        public Person Sender { get; set; }

        [Id(1)]
        public Person Receiver { get; set; }
    }

    /// <summary>Without <c>[GenerateSerializer]</c>, so Orleans refuses to read its name.</summary>
    public sealed class Summary
    {
        public int Sum { get; set; }
    }

#pragma warning disable ORLEANS0004 // A cache has no [Id].
    [GenerateSerializer]
#pragma warning restore ORLEANS0004
    public sealed class Cached
    {
        [Id(0)]
        public int Total { get; private set; }

        [Id(1)]
        public (int From, string? Name) Pair { get; private set; }

        public Summary? Summary { get; private set; }

        public IReadOnlyList<Summary> Summaries { get; private set; } = [];

        public FrozenSet<int>? Frozen { get; private set; }

        public Dictionary<GrainId, int>? ByGrain { get; private set; }

        [JsonIgnore]
        public Summary? Ignored { get; private set; }

        public Cached Fill(string member)
        {
            (Total, Pair) = (3, (1, "a"));
            _ = member switch
            {
                "Summary" => Summary = new(),
                "Summaries" => Summaries = new List<Summary> { new() },
                "Frozen" => Frozen = [1],
                "ByGrain" => ByGrain = new() { [GrainId.Create("slot", "a")] = 1 },
                _ => (object)(Ignored = new()),
            };
            return this;
        }
    }

    [GenerateSerializer]
    public sealed class Views
    {
        [Id(0)]
        public IEnumerable<int> Even { get; private set; } = [];

        [Id(1)]
        public IReadOnlyCollection<string> Keys { get; private set; } = [];

        [Id(2)]
        public IReadOnlyDictionary<string, int>? Frozen { get; private set; }

        [Id(3)]
        public object? Anything { get; private set; }

        public Views Fill()
        {
            var pairs = new Dictionary<string, int> { ["a"] = 1 };
            (Even, Keys, Frozen) = (
                Enumerable.Range(1, 4).Where(int.IsEvenInteger),
                pairs.Keys,
                pairs.ToFrozenDictionary()
            );
            return this;
        }

        public Views Holding(object value)
        {
            Anything = value;
            return this;
        }
    }

    [GenerateSerializer]
    public sealed class Buffers
    {
        [Id(0)]
        public ImmutableStack<int> Undo { get; set; } = [];

        [Id(1)]
        public IImmutableStack<int> Redo { get; set; } = [];

        [Id(2)]
        public ReadOnlyMemory<byte> Bytes { get; set; }

        [Id(3)]
        public Memory<int>? Samples { get; set; }
    }

    /// <summary>Picks the subclass at a read. No object has just the base class, so it never has to write.</summary>
    private sealed class PetReader : JsonConverter
    {
        public override bool CanConvert(Type objectType) => objectType == typeof(Pet);

        public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer) =>
            throw new NotSupportedException();

        public override object ReadJson(
            JsonReader reader,
            Type objectType,
            object? existingValue,
            JsonSerializer serializer
        ) => new Dog { Tricks = (int)JObject.Load(reader)["Tricks"]! };
    }
}
