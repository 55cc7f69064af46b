using System.Collections.Concurrent;
using System.Collections.Immutable;
using GrainDb.Providers.Views;
using Orleans.Storage;
using Xunit;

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
        Assert.Equal("Box`1.Value", DifferenceOf(new HashSet<string>(StringComparer.OrdinalIgnoreCase)));
        Assert.Equal("Box`1.Value", DifferenceOf<object>(1));
        Assert.Equal("Box`1.Value", DifferenceOf((state.Texts, state.Texts)));
    }

    [Fact]
    public void The_comparer_of_an_immutable_collection_counts()
    {
        var plain = ImmutableDictionary.Create<string, int>();

        Assert.Null(StateComparison.FindDifference(plain.Add("a", 1), plain.Add("a", 1)));
        Assert.NotNull(StateComparison.FindDifference(plain.WithComparers(StringComparer.OrdinalIgnoreCase), plain));
    }

    private string? DifferenceOf<T>(T value)
    {
        var serializer = hosts[Way.Network].GetRequiredService<IGrainStorageSerializer>();
        var state = new Box<T> { Value = value };
        return StateComparison.FindDifference(state, serializer.Deserialize<Box<T>>(serializer.Serialize(state)));
    }
}

[GenerateSerializer]
public sealed class Box<T>
{
    [Id(0)]
    public T? Value { get; set; }
}
