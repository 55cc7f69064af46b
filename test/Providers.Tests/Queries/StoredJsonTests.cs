namespace GrainDb.Providers.Tests.Queries;

/// <summary>Where a read gives a value that is not stored, a query goes by the stored JSON.</summary>
[OnlyInCi]
public sealed class StoredJsonTests(Hosts hosts)
{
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
}
