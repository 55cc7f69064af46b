using System.Text;
using GrainDb.Client;

namespace GrainDb.Providers.Tests.Queries;

/// <summary>A query of a class passes over the values under its prefix that are no objects.</summary>
public sealed class ObjectsOnlyTests(Hosts hosts)
{
    private static readonly string[] Others = ["7", "\"text\"", "true", "[]", "[1,2]", """[{"Total":1}]"""];

    [Theory, MemberData(nameof(TranslationTests.Forms), MemberType = typeof(TranslationTests))]
    public async Task No_list_count_sum_or_group_has_a_value_that_is_no_object(Form form)
    {
        await using var shelf = new Shelf<Purchase>(hosts, form);
        await shelf.PutAsync(new Purchase { Customer = "ada", Total = 3 }, new Purchase { Total = 1 });
        await shelf.PutJsonAsync("{}");
        await shelf.PutJsonAsync("""{"_":null}""");
        foreach (var json in Others)
            await shelf.PutUnreadableAsync(json);

        Assert.Equal(4L, await shelf.Query.CountAsync(Token));
        await shelf.CheckAsync(p => p.Customer != "ada");
        await shelf.CheckAsync(p => p.Total > 1 || string.IsNullOrEmpty(p.Customer));
        await shelf.CheckAsync(p => !p.Tags.Contains("a"));
        await shelf.CheckAsync(p => p != null);
        await shelf.CheckGroupsAsync(p => p.Total, p => p.Rebate ?? 1);
        Assert.False(await shelf.CheckOrderAsync(p => p.Total));
        await shelf.IndexAsync(p => p.Customer);
        Assert.True(await shelf.CheckAsync(p => p.Customer == null));
        Assert.True(await shelf.CheckOrderAsync(p => p.Customer));
    }

    [Fact]
    public async Task Other_types_keep_the_values_that_their_reads_take()
    {
        await using var numbers = new Shelf<long>(hosts, Form.Reflected);
        await using var anything = new Shelf<object>(hosts, Form.Newtonsoft);
        await using var classes = new Shelf<Position?>(hosts, Form.Reflected);
        await using var pairs = new Shelf<Dictionary<string, int>>(hosts, Form.Reflected);
        await numbers.PutJsonAsync("7");
        await anything.PutJsonAsync("7");
        await classes.PutJsonAsync("null");
        await pairs.PutJsonAsync("""{"a":1,"b":2}""");
        await pairs.PutUnreadableAsync("[1,2]");

        await numbers.CheckAsync(each => each != 1);
        await anything.CheckAsync(_ => true);
        await classes.CheckAsync(_ => true);
        await pairs.CheckAsync(each => each.Count == 2);
    }

    [Fact]
    public async Task A_cursor_of_release_050_is_refused_with_the_advice_to_start_again()
    {
        using var client = new GrainDbClient(hosts.Connection);
        var (lines, prefix) = (client.Keyspace<Position>("default"), NewName());
        foreach (var number in Enumerable.Range(1, 2))
            await lines.PutAsync($"{prefix}{number}", new("a", number), cancellationToken: Token);
        // That release asked without the condition that leaves out other values.
        var body = Encoding.UTF8.GetBytes($$"""{"prefix":"{{prefix}}","limit":1}""");
        var first = await lines.Backend.Keys.QueryAsync(lines.View, body, prefix, Token);

        var refusal = await Assert.ThrowsAsync<GrainDbException>(() =>
            lines.Query(prefix).PageAsync(1, Assert.IsType<string>(first.Cursor), Token)
        );

        Assert.Equal("invalid_request", refusal.Code);
        Assert.Contains("again", refusal.Detail, StringComparison.Ordinal);
    }
}
