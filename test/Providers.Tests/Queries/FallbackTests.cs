using System.Text.Json;

namespace GrainDb.Providers.Tests.Queries;

/// <summary><c>??</c> in orders, groups, sums and indexes. <see cref="RandomPurchases"/> has its conditions.</summary>
public sealed class FallbackTests(Hosts hosts)
{
    [Theory, InlineData(Form.Reflected), InlineData(Form.Newtonsoft)]
    public async Task A_constant_stands_for_a_member_that_is_null_or_missing(Form form)
    {
        await using var shelf = await FillAsync(form);

        await shelf.CheckGroupsAsync(each => each.Assignee ?? "none", each => each.Points ?? 10);
        await shelf.CheckGroupsAsync(each => each.Label ?? "none", each => each.Weight ?? 0);
        await shelf.CheckGroupsAsync(
            each => (each.Assignee ?? "NONE").ToLowerInvariant(),
            each => (decimal?)each.Hours ?? 1
        );
        await shelf.CheckGroupsAsync(each => each.Points ?? -1, each => (decimal)(each.Hours ?? 0.25));
        await shelf.CheckOrderAsync(each => each.Points ?? long.MaxValue, each => each.Assignee ?? "b");
        await shelf.CheckOrderAsync(each => each.Points ?? 1.5);
        await shelf.CheckOrderAsync(each => each.Due ?? DateTime.MaxValue);
        await shelf.CheckOrderAsync(each => each.Gift!.Sku ?? "b", [1, 0, 2, 3]);
        await shelf.CheckAsync(each => !(each.IsOpen ?? true) || (each.IsOpen ?? false) == false);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task An_index_of_the_member_sorts_nulls_last(bool hasFallback)
    {
        await using var shelf = await FillAsync(Form.Reflected);
        await (
            hasFallback ? shelf.IndexAsync(each => each.Points ?? int.MaxValue) : shelf.IndexAsync(each => each.Points)
        );

        Assert.True(await shelf.CheckOrderAsync(each => each.Points ?? int.MaxValue));
        Assert.True(await shelf.CheckOrderAsync(each => each.Points));
        Assert.True(await shelf.CheckAsync(each => (each.Points ?? 5) > 1));
        Assert.True(await shelf.CheckAsync(each => (each.Points ?? 0) > 1));
    }

    [Fact]
    public async Task Groups_with_null_are_listed_and_their_serialization_says_what_to_write()
    {
        await using var shelf = await FillAsync(Form.Reflected);
        var withNull = await shelf.SumByAsync(each => each.Assignee, each => each.Points);
        var without = await shelf.SumByAsync(each => each.Assignee ?? "none", each => each.Points);

        // ASP.NET serializes the result of an endpoint as its own class, too.
        var refusal = Assert.Throws<ArgumentNullException>(() => JsonSerializer.Serialize<object>(withNull));
        Assert.Contains("?? \"none\"", refusal.Message, StringComparison.Ordinal);
        Assert.Contains(null, withNull.Keys);
        Assert.Equal(
            without.ToDictionary(),
            JsonSerializer.Deserialize<Dictionary<string, decimal>>(JsonSerializer.Serialize<object>(without))
        );
    }

    private async Task<Shelf<Ticket>> FillAsync(Form form)
    {
        var shelf = new Shelf<Ticket>(hosts, form);
        await shelf.PutJsonAsync(
            """{"Assignee":null,"Points":null,"Label":null,"Weight":null,"Gift":null,"Due":null}"""
        );
        await shelf.PutJsonAsync("""{"Assignee":"ada","Points":2,"Hours":1.5,"Gift":{"Sku":"a"},"IsOpen":true}""");
        await shelf.PutJsonAsync("{}");
        await shelf.PutJsonAsync("""{"Assignee":"none","Points":1,"Gift":{"Sku":"c"},"Due":"2027-01-03T00:00:00Z"}""");
        return shelf;
    }

    public sealed class Ticket
    {
        public string? Assignee { get; set; }

        public int? Points { get; set; }

        public double? Hours { get; set; }

        public bool? IsOpen { get; set; }

        public DateTime? Due { get; set; }

        public Position? Gift { get; set; }

        public string? Label { get; set; } = "new";

        public int? Weight { get; set; } = 3;
    }
}
