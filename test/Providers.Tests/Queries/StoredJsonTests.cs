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

    [Theory, InlineData(Form.Reflected), InlineData(Form.Newtonsoft), InlineData(Form.SystemJson)]
    public async Task A_query_names_a_value_that_was_saved_before_its_computed_member(Form form)
    {
        await using var shelf = new Shelf<Bill>(hosts, form);
        await shelf.PutAsync(new Bill { Net = 300, Lines = [new() { Net = 200 }] });
        await shelf.PutJsonAsync("""{"Net":200,"Lines":[{"Net":200}]}""");

        await RefusesAsync(() => shelf.CheckAsync(b => b.IsLarge));
        await RefusesAsync(() => shelf.CheckAsync(b => b.Lines.Any(line => line.IsLarge)));
        await RefusesAsync(() => shelf.CheckOrderAsync(b => b.Gross));
        await RefusesAsync(() => shelf.SumAsync(b => b.Gross));
        await RefusesAsync(() => shelf.CheckGroupsAsync(b => b.IsLarge, b => b.Net));
        await shelf.IndexAsync(b => b.Gross);
        await RefusesAsync(() => shelf.CheckAsync(b => b.Gross > 100));
        await shelf.CheckAsync(b => b.Net > 100);

        static async Task RefusesAsync(Func<Task> query) =>
            Assert.Matches("001.? was saved without", (await Assert.ThrowsAsync<NotSupportedException>(query)).Message);
    }

    [Theory, InlineData(Form.Reflected), InlineData(Form.Newtonsoft)]
    public async Task A_left_out_default_and_json_of_another_class_do_not_stop_a_query_of_a_computed_member(Form form)
    {
        await using var shelf = new Shelf<Bill>(hosts, form) { HasNamedSerializer = true };
        await shelf.PutAsync(
            new Bill { Net = 1, Lines = [new() { Net = 1 }, new() { Net = 200 }] },
            new() { Net = 200 }
        );
        await shelf.PutJsonAsync("""{"note":"of another class"}""");

        await shelf.CheckAsync(b => b.IsLarge);
        await shelf.CheckAsync(b => b.Lines.Any(line => line.IsLarge));
        await shelf.PutUnreadableAsync("""{"Lines":"none"}""");
        await shelf.CheckAsync(b => b.Gross > 100);
    }

    [Theory, InlineData(Form.Reflected), InlineData(Form.Newtonsoft)]
    public async Task A_computed_member_that_asks_the_clock_is_refused(Form form)
    {
        await using var shelf = new Shelf<Bill>(hosts, form);

        var refusal = await Assert.ThrowsAsync<NotSupportedException>(() => shelf.CheckAsync(b => b.IsOverdue));
        await Assert.ThrowsAsync<NotSupportedException>(() => shelf.CheckOrderAsync(b => b.OverdueLines));

        Assert.Contains("b.IsOverdue: it depends on the present time", refusal.Message, StringComparison.Ordinal);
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

    public sealed class Bill
    {
        public decimal Net { get; set; }

        public DateTime Due { get; set; }

        public List<Bill> Lines { get; set; } = [];

        public decimal Gross => Net * 1.2m;

        public bool IsLarge => Net > 100;

        public bool IsOverdue => Due < DateTime.Today;

        public int OverdueLines => Lines.Count(line => line.IsOverdue);
    }
}
