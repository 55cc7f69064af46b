using System.Collections.Frozen;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client;

namespace GrainDb.Paths.Tests.Values;

#pragma warning disable CA1051 // Public fields are the subject.

/// <summary>What random values do not show: attributes, the user's descriptions, and other keyspaces.</summary>
[Collection(nameof(Databases))]
public sealed partial class MemberTests(Databases databases)
{
    private readonly GrainDbClient _db = databases.Client;
    private readonly string _key = $"members/{Guid.NewGuid():N}";

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Every_kind_of_keyspace_keeps_the_members()
    {
        (int, Animal) value = (1, new Dog("Rex", 3));
        await _db.CreateKeyspaceAsync("maps", KeyspaceKind.Maps, Ending);
        await _db.CreateKeyspaceAsync("registers", KeyspaceKind.Registers, Ending);
        var eventual = _db.EventualKeyspace<(int, Animal)>("cache");
        var (maps, registers) = (_db.Maps<(int, Animal)>("maps"), _db.Registers<(int, Animal)>("registers"));

        await eventual.PutAsync(_key, value, context: null, cancellationToken: Ending);
        await maps.SetAsync(_key, "field", value, Ending);
        await registers.SetAsync(_key, value, Ending);

        Assert.Equal([value], (await eventual.GetAsync(_key, Ending)).Values);
        Assert.Equal(value, (await maps.GetAsync(_key, Ending))["field"]);
        Assert.Equal(value, await registers.GetAsync(_key, Ending));
        Exception[] others =
        [
            await Assert.ThrowsAsync<ValueFormatException>(() =>
                _db.EventualKeyspace<int>("cache").GetAsync(_key, Ending)
            ),
            await Assert.ThrowsAsync<ValueFormatException>(() => _db.Maps<int>("maps").GetAsync(_key, Ending)),
            await Assert.ThrowsAsync<ValueFormatException>(() =>
                _db.Registers<int>("registers").GetAsync(_key, Ending)
            ),
        ];
        Assert.All(others, other =>
            Assert.StartsWith(
                $"The value of '{_key}' has another type than Int32",
                other.Message,
                StringComparison.Ordinal
            )
        );
    }

    [Fact]
    public async Task A_tuple_that_the_users_description_would_empty_is_refused_at_any_depth()
    {
        var (type, value) = (WithoutFields.Default.Route, new Route([new() { ["a"] = (1, 2) }], new()));
        var reflected = JsonSerializerOptions.Web.GetTypeInfo<object>();
        Func<Task>[] puts =
        [
            () => _db.Keyspace("default", type).PutAsync(_key, value, cancellationToken: Ending),
            () => _db.Keyspace("default", reflected).PutAsync(_key, new object[] { (1, 2) }, cancellationToken: Ending),
            () => _db.EventualKeyspace("cache", type).PutAsync(_key, value, null, cancellationToken: Ending),
            () => _db.Maps("maps", type).SetAsync(_key, "field", value, Ending),
            () => _db.Registers("registers", type).SetAsync(_key, value, Ending),
            () => _db.Sagas.StartAsync("sale", "1", value, type, Ending),
            () => _db.Sagas.SignalAsync("1", "paid", value, type, Ending),
            () => databases.InSilo.Keyspace("default", type).PutAsync(_key, value, cancellationToken: Ending),
        ];

        foreach (var put in puts)
            Assert.Contains(
                "IncludeFields",
                (await Assert.ThrowsAsync<NotSupportedException>(put)).Message,
                StringComparison.Ordinal
            );
    }

    [Fact]
    public async Task Otherwise_the_users_description_decides()
    {
        await _db.Keyspace("default", WithoutFields.Default.Route)
            .PutAsync(_key, new([new() { ["a"] = null }], new()), cancellationToken: Ending);
        Assert.Equal("""{"Legs":[{"a":null}],"Empty":{}}""", await StoredAsync());

        await _db.Keyspace("default", WithFields.Default.Route)
            .PutAsync(_key, new([new() { ["a"] = (1, 2) }], new()), cancellationToken: Ending);
        Assert.Equal("""{"Legs":[{"a":{"Item1":1,"Item2":2}}],"Empty":{}}""", await StoredAsync());
    }

    [Fact]
    public async Task Attributes_hold_for_fields()
    {
        var read = await RoundTripAsync(
            new Attributed
            {
                Renamed = 1,
                Ignored = 2,
                Day = DayOfWeek.Friday,
                Included = 4,
            }
        );

        Assert.Equal("""{"included":4,"n":1,"day":"Friday"}""", await StoredAsync());
        Assert.Equal((1, 0, DayOfWeek.Friday, 4), (read.Renamed, read.Ignored, read.Day, read.Included));
    }

    [Fact]
    public async Task A_collection_keeps_its_comparer_and_a_getter_that_computes_changes_nothing()
    {
        var book = new Book
        {
            Pages =
            [
                ["first"],
                ["second"],
            ],
            Index = 1,
        };
        book.Words["Ada"] = 1;

        var read = await RoundTripAsync(book);

        Assert.Equal(1, read.Words["ADA"]);
        Assert.Equal(
            [
                ["first"],
                ["second"],
            ],
            read.Pages
        );
        Assert.Equal((4, true), (read.Total, read.Tags.Contains("new")));
    }

    [Fact]
    public async Task A_read_does_not_change_a_collection_that_instances_share()
    {
        await _db.Keyspace("default")
            .PutAsync(_key, """{"defaults":["old"],"chosen":["mine"]}""", cancellationToken: Ending);

        var read = (await _db.Keyspace<Sharing>("default").GetAsync(_key, Ending))!.Value;

        Assert.Equal(["shared"], read.Defaults);
        Assert.Equal(["mine"], read.Chosen);
    }

    [Fact]
    public async Task A_read_does_not_change_a_static_collection_that_a_getter_chooses()
    {
        await _db.Keyspace("default")
            .PutAsync(_key, """{"isAdmin":false,"rights":["all"]}""", cancellationToken: Ending);

        await _db.Keyspace<User>("default").GetAsync(_key, Ending);

        Assert.Equal(["read"], new User().Rights);
    }

    [Fact]
    public async Task A_collection_that_a_getter_creates_or_finds_in_a_private_member_is_filled()
    {
        var user = new User();
        user.Notes.Add("note");
        user.Groups.Add("group");

        var read = await RoundTripAsync(user);

        Assert.Equal(["note", "group"], read.Notes.Concat(read.Groups));
    }

    [Fact]
    public async Task A_value_of_the_plain_serializer_opens_although_its_members_name_no_class()
    {
        var plain = JsonSerializer.Serialize(new Order().Pay(5), JsonSerializerOptions.Web);
        await _db.Keyspace("default").PutAsync(_key, plain, cancellationToken: Ending);

        var read = (await _db.Keyspace<Order>("default").GetAsync(_key, Ending))!.Value;

        Assert.Equal((5, 0, new Paid(0)), (read.Total, read.Events.Count, read.Last));
        Assert.Equal([new Paid(1)], (await RoundTripAsync(read.Pay(1))).Events);
        Assert.Equal(
            """{"events":[{"$type":"P","amount":1}],"last":{"$type":"P","amount":1},"total":6}""",
            (await StoredAsync())
                .Replace("\\u002B", "+", StringComparison.Ordinal)
                .Replace($"{typeof(Paid)}", "P", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task A_member_that_names_an_unknown_class_is_not_skipped()
    {
        await _db.Keyspace("default")
            .PutAsync(_key, """{"events":[{"$type":"Shop.Refunded"}]}""", cancellationToken: Ending);

        await Assert.ThrowsAsync<NotSupportedException>(() => _db.Keyspace<Order>("default").GetAsync(_key, Ending));
    }

    [Fact]
    public async Task A_hierarchy_with_attributes_keeps_its_own_names_and_refuses_a_class_that_it_lacks()
    {
        Assert.Equal(new Circle(2), await RoundTripAsync<Figure>(new Circle(2)));
        Assert.Equal("""{"$type":"circle","radius":2}""", await StoredAsync());

        await Assert.ThrowsAsync<NotSupportedException>(() => RoundTripAsync<Figure>(new Ring(2, 1)));
        await Assert.ThrowsAsync<NotSupportedException>(() => RoundTripAsync<Circle>(new Ring(2, 1)));
    }

    [Fact]
    public async Task A_value_that_contains_itself_is_refused()
    {
        var loop = new Link();
        loop.Next = loop;
        var generated = WithoutFields.Default.Link;
        Func<Task>[] puts =
        [
            () => RoundTripAsync(loop),
            () => _db.Keyspace("default", generated).PutAsync(_key, loop, cancellationToken: Ending),
            () => _db.EventualKeyspace<Link>("cache").PutAsync(_key, loop, null, cancellationToken: Ending),
            () => _db.Maps<Link>("maps").SetAsync(_key, "field", loop, Ending),
            () => _db.Registers("registers", generated).SetAsync(_key, loop, Ending),
            () => _db.Sagas.StartAsync("sale", "1", loop, generated, Ending),
            () => databases.InSilo.Keyspace<Link>("default").PutAsync(_key, loop, cancellationToken: Ending),
        ];

        foreach (var put in puts)
        {
            var refusal = await Assert.ThrowsAsync<NotSupportedException>(put);
            Assert.Contains("cannot be written as JSON", refusal.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Anonymous_values_and_untyped_members_are_stored()
    {
        await RoundTripAsync<object>(
            new { Name = "a", More = new Dictionary<string, object> { ["b"] = (1, new Dog("Rex", 3)) } }
        );

        Assert.Equal("""{"name":"a","more":{"b":{"item1":1,"item2":{"age":3,"name":"Rex"}}}}""", await StoredAsync());
    }

    private async Task<T> RoundTripAsync<T>(T value)
    {
        await _db.Keyspace<T>("default").PutAsync(_key, value, cancellationToken: Ending);
        return (await _db.Keyspace<T>("default").GetAsync(_key, Ending))!.Value;
    }

    private async Task<string> StoredAsync() => (await _db.Keyspace("default").GetAsync(_key, Ending))!.Value.Text;

    public sealed record Route(List<Dictionary<string, (int, int)?>> Legs, Nothing Empty);

    public sealed record Nothing;

    [JsonSerializable(typeof(Route))]
    [JsonSerializable(typeof(Link))]
    private sealed partial class WithoutFields : JsonSerializerContext;

    [JsonSourceGenerationOptions(IncludeFields = true)]
    [JsonSerializable(typeof(Route))]
    private sealed partial class WithFields : JsonSerializerContext;

    public sealed class Attributed
    {
        [JsonPropertyName("n")]
        public int Renamed;

        [JsonIgnore]
        public int Ignored;

        [JsonConverter(typeof(JsonStringEnumConverter))]
        public DayOfWeek Day;

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? Absent;

        [JsonInclude]
        public int Included;

        public Action? Callback = () => { };
    }

    public sealed class Book
    {
        private readonly int _total = 2;

        public Dictionary<string, int> Words { get; } = new(StringComparer.OrdinalIgnoreCase);

        public List<List<string>> Pages { get; init; } = [];

        /// <summary>Is stored before the index on which it depends.</summary>
        public List<string> Open => Pages[Index];

        public int Index { get; init; }

        public int Total => 2 * _total;

        public Dictionary<string, int>.KeyCollection Known => Words.Keys;

        public FrozenSet<string> Tags { get; } = ["new"];
    }

    public sealed class Sharing
    {
        private static readonly List<string> Shared = ["shared"];

        public List<string> Defaults => Shared;

        public IReadOnlyList<string> Chosen { get; } = Shared;
    }

    public sealed class User
    {
        private static readonly List<string> OfAdmins = ["all"];
        private static readonly List<string> OfOthers = ["read"];
        private readonly Lazy<List<string>> _groups = new();

        public bool IsAdmin { get; set; }

        public IReadOnlyList<string> Rights => IsAdmin ? OfAdmins : OfOthers;

        public List<string> Notes => field ??= [];

        public List<string> Groups => _groups.Value;
    }

    public abstract record Happened;

    public sealed record Paid(int Amount) : Happened;

    public sealed class Order
    {
        private readonly List<Happened> _events = [];

        public IReadOnlyList<Happened> Events => _events.AsReadOnly();

        public Happened Last { get; private set; } = new Paid(0);

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public Happened? Cancelled { get; }

        public int Total { get; private set; }

        public Order Pay(int amount)
        {
            (Last, Total) = (new Paid(amount), Total + amount);
            _events.Add(Last);
            return this;
        }
    }

    [JsonDerivedType(typeof(Circle), "circle")]
    public abstract record Figure;

    public record Circle(int Radius) : Figure;

    public sealed record Ring(int Radius, int Hole) : Circle(Radius);

    public class Link
    {
        public Link? Next { get; set; }
    }
}
