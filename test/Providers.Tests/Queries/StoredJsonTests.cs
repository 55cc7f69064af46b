namespace GrainDb.Providers.Tests.Queries;

/// <summary>The examples of "A query compares the stored JSON" in docs/reference/queries.md.</summary>
[OnlyInCi]
public sealed class StoredJsonTests(Hosts hosts)
{
    [Fact]
    public async Task A_text_among_numbers_meets_no_bound_until_it_is_saved_again()
    {
        await using var shelf = new Shelf<Purchase>(hosts, Form.Newtonsoft);
        await shelf.PutJsonAsync("""{"Customer":"text","Total":"120"}""");
        await shelf.PutAsync(shelf.Values[0] with { Customer = "saved" }, new Purchase { Total = 500 });

        Assert.Equal([120, 120, 500], shelf.Values.Select(p => p.Total));
        await shelf.CheckAsync(p => p.Total > 100, p => p.Customer != "text");
        await shelf.CheckAsync(p => p.Total != 120, p => p.Customer != "saved");
        await shelf.CheckOrderAsync(p => p.Total, [1, 2, 0]);
    }

    [Fact]
    public async Task Named_literals_meet_their_bounds_but_are_ordered_as_texts()
    {
        float[] weights = [float.NaN, float.PositiveInfinity, float.NegativeInfinity, 1, -5];
        await using var shelf = new Shelf<Purchase>(hosts, Form.Newtonsoft);
        await shelf.PutAsync(weights.Select(weight => new Purchase { Weight = weight }));

        await shelf.CheckAsync(p => p.Weight > 0);
        await shelf.CheckAsync(p => p.Weight < 0);
        await shelf.CheckOrderAsync(p => p.Weight, [4, 3, 2, 1, 0]);
    }

    [Theory, InlineData(Form.Reflected), InlineData(Form.Newtonsoft)]
    public async Task A_computed_member_counts_as_it_was_last_stored(Form form)
    {
        await using var shelf = new Shelf<Purchase>(hosts, form);
        await shelf.PutJsonAsync("""{"paid":true,"isOpen":true}""");

        await shelf.CheckAsync(p => p.IsOpen, p => !p.IsOpen);
    }

    [Fact]
    public async Task A_missing_member_whose_initializer_varies_is_ordered_as_the_default_of_its_type()
    {
        await using var shelf = new Shelf<Purchase>(hosts, Form.Reflected);
        await shelf.PutAsync(new Purchase { Placed = DateTimeOffset.UnixEpoch });
        await shelf.PutJsonAsync("{}");

        Assert.True(shelf.Values[1].Placed > shelf.Values[0].Placed);
        await shelf.CheckOrderAsync(p => p.Placed, [1, 0]);
    }

    [Fact]
    public async Task Texts_that_share_200_bytes_are_ordered_by_their_keys_but_compared_in_full()
    {
        var common = new string('x', 200);
        await using var shelf = new Shelf<Purchase>(hosts, Form.Reflected);
        await shelf.PutAsync(new Purchase { Customer = $"{common}b" }, new Purchase { Customer = $"{common}a" });

        await shelf.CheckOrderAsync(p => p.Customer, [0, 1]);
        await shelf.CheckAsync(p => p.Customer == common + "a");
    }

    [Fact]
    public async Task A_guid_in_capitals_is_another_text_until_it_is_saved_again()
    {
        const string Capitals = "BB000000-0000-0000-0000-000000000000";
        var id = new Guid(Capitals);
        await using var shelf = new Shelf<Ticket>(hosts, Form.Reflected);
        await shelf.PutJsonAsync(
            $$$"""{"id":"{{{Capitals}}}","links":["{{{Capitals}}}"],"seats":{"{{{Capitals}}}":1}}"""
        );
        await shelf.PutAsync(
            shelf.Values[0] with
            {
                IsSaved = true,
            },
            new Ticket(new Guid("aa000000-0000-0000-0000-000000000000"), [], [])
        );

        Assert.Equal(id, shelf.Values[0].Id);
        await shelf.CheckAsync(each => each.Id == id, each => each.IsSaved);
        await shelf.CheckAsync(each => each.Id != id, each => !each.IsSaved);
        await shelf.CheckAsync(each => each.Links.Contains(id), each => each.IsSaved);
        await shelf.CheckAsync(each => each.Seats.ContainsKey(id), each => each.IsSaved);
        await shelf.CheckAsync(each => each.Seats[id] > 0, each => each.IsSaved);
        await shelf.CheckOrderAsync(each => each.Id, [0, 2, 1]);
    }

    public sealed record Ticket(Guid Id, Guid[] Links, Dictionary<Guid, int> Seats, bool IsSaved = false);
}
