using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json;
using GrainDb.Providers.Storage;
using Orleans.Storage;

namespace GrainDb.Providers.Tests.Events;

public sealed class StateComparisonTests(Hosts hosts)
{
    [Fact]
    public void Ordinary_states_come_back_from_JSON()
    {
        var time = new DateTime(2026, 1, 2, 3, 4, 5, 6, DateTimeKind.Utc);
        var shrunk = new Dictionary<string, List<decimal>> { ["gone"] = [], ["a"] = [1.10m] };
        shrunk.Remove("gone");
        var cycle = new Box<object>();
        cycle.Value = cycle;

        Assert.Null(DifferenceOf((time, new DateTimeOffset(time), Guid.NewGuid(), 0.1, Way.OwnNode, new Uri("urn:b"))));
        Assert.Null(DifferenceOf((shrunk, new HashSet<int> { 2, 1 }, new byte[3], ImmutableList.Create("a"))));
        Assert.Null(
            DifferenceOf(new ConcurrentDictionary<string, int>(Enumerable.Range(0, 99).ToDictionary(each => $"{each}")))
        );
        Assert.Null(DifferenceOf<LedgerEvent[]>([new Booked("a")]));
        Assert.Null(DifferenceOf(GrainId.Create("a", "b")));
        Assert.Null(DifferenceOf(hosts.Grain<ILedger>(Way.Network)));
        Assert.Null(DifferenceOf(cycle));
    }

    [Fact]
    public void What_JSON_loses_is_named()
    {
        var state = new LedgerState();
        state.Apply(new("secret"));

        Assert.Equal("LedgerState.Secrets", DifferenceOf(new Dictionary<int, LedgerState[]> { [1] = [state] }));
        Assert.Equal("Box`1.Value", DifferenceOf(new Stack<int>([1, 2])));
        Assert.Matches(
            "^Box`1.Value: an OrdinalIgnoreCaseComparer comes back as",
            DifferenceOf(new HashSet<string>(StringComparer.OrdinalIgnoreCase))
        );
        Assert.Equal("Box`1.Value: an Int32 comes back as an Int64", DifferenceOf<object>(1));
        Assert.Equal("Box`1.Value", DifferenceOf((state.Texts, state.Texts)));
    }

    [Fact]
    public void A_value_that_changes_its_type_in_an_object_is_named_with_its_entry_and_both_types()
    {
        (object Value, string Change)[] cases =
        [
            (1.5m, "a Decimal comes back as a Double"),
            (Guid.NewGuid(), "a Guid comes back as a String"),
            (Way.OwnNode, "a Way comes back as an Int64"),
            ("2026-01-02T03:04:05Z", "a String comes back as a DateTime"),
            (
                new Dictionary<string, object>(StringComparer.Ordinal) { ["inner"] = 1 },
                "an Int32 comes back as an Int64"
            ),
        ];

        Assert.All(cases, each =>
            Assert.Equal(
                $"Box`1.Value[\"a\\nb\"]: {each.Change}",
                DifferenceOf(
                    new Dictionary<string, object>(StringComparer.Ordinal) { ["sound"] = 1L, ["a\nb"] = each.Value },
                    StoredAs.Event
                )
            )
        );
        Assert.Equal(
            "Box`1.Value: a List<Int32> comes back as null",
            StateComparison.FindDifference(new Box<List<int>> { Value = [] }, new Box<List<int>>())
        );
    }

    [Fact]
    public void The_comparer_of_an_immutable_collection_counts()
    {
        var plain = ImmutableDictionary.Create<string, int>();

        Assert.Null(StateComparison.FindDifference(plain.Add("a", 1), plain.Add("a", 1)));
        Assert.NotNull(StateComparison.FindDifference(plain.WithComparers(StringComparer.OrdinalIgnoreCase), plain));
    }

    [Fact]
    public void Caches_and_marked_members_of_an_event_do_not_count_but_private_data_does()
    {
        var cached = new Cached { Text = "a", Ignored = 1 };
        Assert.Equal(("A", "aa"), (cached.Upper, cached.Twice));
        Assert.Null(DifferenceOf(cached, StoredAs.Event));
        Assert.Equal("Cached.Ignored", DifferenceOf(cached, StoredAs.Copy));
        cached.Hide(3);
        Assert.Equal("Cached.Hidden", DifferenceOf(cached, StoredAs.Event));
    }

    [Fact]
    public void An_event_may_come_back_in_other_objects()
    {
        List<int> shared = [1];
        Assert.Null(DifferenceOf((shared, shared), StoredAs.Event));
        Assert.NotNull(DifferenceOf((shared, shared), StoredAs.Copy));
        Assert.Null(DifferenceOf(new Dictionary<string, int>(StringComparer.Ordinal) { ["a"] = 1 }, StoredAs.Event));
        Assert.Null(StateComparison.FindDifference((IReadOnlyList<int>)[1], shared, StoredAs.Event));
        Assert.NotNull(StateComparison.FindDifference((IReadOnlyList<int>)[2], shared, StoredAs.Event));
        Assert.Null(
            StateComparison.FindDifference(JsonElement.Parse("[ 1 ]"), JsonElement.Parse("[1]"), StoredAs.Event)
        );
    }

    [Theory, InlineData(nameof(StoredAs.Event)), InlineData(nameof(StoredAs.Copy))]
    public void A_lost_value_of_any_common_type_is_found(string kind)
    {
        object[] values =
        [
            1.5m,
            Guid.NewGuid(),
            DateTime.UnixEpoch,
            DateTimeOffset.UnixEpoch,
            TimeSpan.MaxValue,
            Way.OwnNode,
            DateOnly.MaxValue,
            GrainId.Create("a", "b"),
            KeyValuePair.Create(0, new Note()),
        ];
        Assert.All(values, value =>
            Assert.NotNull(
                StateComparison.FindDifference(
                    value,
                    Activator.CreateInstance(value.GetType()),
                    Enum.Parse<StoredAs>(kind)
                )
            )
        );
    }

    private string? DifferenceOf<T>(T value, StoredAs kind = StoredAs.Snapshot)
    {
        var serializer = hosts[Way.Network].GetRequiredService<IGrainStorageSerializer>();
        var state = new Box<T> { Value = value };
        return StateComparison.FindDifference(state, serializer.Deserialize<Box<T>>(serializer.Serialize(state)), kind);
    }
}

[GenerateSerializer]
public sealed class Box<T>
{
    [Id(0)]
    public T? Value { get; set; }
}

#pragma warning disable ORLEANS0004 // Its caches have no mark.
[GenerateSerializer]
public sealed class Cached
{
    private string? _upper;
    private int _hidden;

    [Id(0)]
    public string Text { get; set; } = "";

    [Id(1), Newtonsoft.Json.JsonIgnore]
    public int Ignored { get; set; }

    public string Upper => _upper ??= Text.ToUpperInvariant();

    public string Twice => field ??= Text + Text;

    public string Unsteady => $"{Text}{Guid.NewGuid()}";

    public int Hidden => _hidden;

    public void Hide(int value) => _hidden = value;
}
