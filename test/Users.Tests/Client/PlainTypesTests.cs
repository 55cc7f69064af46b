using System.Text.Json.Serialization;
using GrainDb.Client.Core.Values;

namespace GrainDb.Client.Tests;

/// <summary>A put skips reading its value back only if no value of the type can fail that.</summary>
public sealed class PlainTypesTests
{
    [Theory]
    [InlineData(typeof(Cart), true)]
    [InlineData(typeof(Settable), true)]
    [InlineData(typeof(Dictionary<string, List<int?>>), true)]
    [InlineData(typeof(object), false)]
    [InlineData(typeof(Open), false)]
    [InlineData(typeof(Holding<Open>), false)]
    [InlineData(typeof(Holding<Checked[]>), false)]
    [InlineData(typeof(Holding<Stack<int>>), false)]
    [InlineData(typeof(Computed), false)]
    [InlineData(typeof(Converted), false)]
    [InlineData(typeof(Hooked), false)]
    [InlineData(typeof(Chain), false)]
    [InlineData(typeof(Hiding), false)]
    public void Only_a_type_without_code_of_its_own_is_plain(Type type, bool isPlain) =>
        Assert.Equal(isPlain, PlainTypes.Has(type));

    [Fact]
    public void A_value_that_passes_does_not_let_a_later_one_of_its_type_go_untried()
    {
        ValueJson.Write(new(null), ValueJson.Reflect<Holding<Checked?>>());
        var unreadable = new Holding<Checked?>(new Checked(1) with { Count = -1 });

        Assert.Throws<NotSupportedException>(() => ValueJson.Write(unreadable, ValueJson.Reflect<Holding<Checked?>>()));
    }

    private sealed record Cart(int Number, string? Owner, DayOfWeek Day, DateTimeOffset Placed, Item[] Items);

    private readonly record struct Item([property: JsonPropertyName("p")] decimal Price);

    private sealed class Settable
    {
        public List<string> Names { get; set; } = [];
    }

    private sealed record Holding<T>(T Content);

#pragma warning disable CA1852 // That it is not sealed is its purpose.
    private record Open(int Number);
#pragma warning restore CA1852

    private sealed record Checked(int Count)
    {
        public int Count { get; init; } = Count >= 0 ? Count : throw new InvalidOperationException("It is negative.");
    }

    private sealed record Computed(int Number)
    {
        public int Twice => 2 * Number;
    }

    private sealed record Converted([property: JsonConverter(typeof(JsonStringEnumConverter))] DayOfWeek Day);

    private sealed record Hooked(int Number) : IJsonOnDeserialized
    {
        public void OnDeserialized() => Check(Number);

        private static void Check(int number) => ArgumentOutOfRangeException.ThrowIfNegative(number);
    }

    private sealed record Chain(int Number, Chain? Next);

    private sealed class Hiding
    {
        private int _count;

        public int Add() => ++_count;
    }
}
