using System.Text;
using GrainDb.Client;
using Xunit;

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

    [Theory]
    [InlineData(null)]
    [InlineData("""{"not":{"path":"$.sku","read":{"ignoreCase":true},"eq":"x"}}""")]
    public async Task A_cursor_of_release_050_continues_to_the_last_page(string? where)
    {
        using var client = new GrainDbClient(hosts.Connection);
        var (lines, prefix) = (client.Keyspace<Position>("default"), NewName());
        foreach (var number in Enumerable.Range(1, 3))
            await lines.PutAsync($"{prefix}{number}", new("a", number), cancellationToken: Token);
        var query = where is null ? lines.Query(prefix) : lines.Query(prefix).Where(line => line.Sku != "x");

        var second = await query.PageAsync(1, await FirstCursorAsync(lines, prefix, where), Token);
        var third = await query.PageAsync(9, second.Cursor, Token);

        Assert.Equal([2, 3], second.Items.Concat(third.Items).Select(each => each.Value.Amount));
    }

    /// <summary>Asks for one row, as the client of 0.5.0 does for a condition that it has written so.</summary>
    internal static async Task<string> FirstCursorAsync<T>(Keyspace<T> keyspace, string prefix, string? where)
    {
        var body = $$"""{"prefix":"{{prefix}}",{{(where is null ? "" : $"\"where\":{where},")}}"limit":1}""";
        var page = await keyspace.QueryJsonAsync(Encoding.UTF8.GetBytes(body), prefix, row => row, Token);
        return Assert.IsType<string>(page.Cursor);
    }
}
