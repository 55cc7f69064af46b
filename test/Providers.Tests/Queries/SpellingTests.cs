using System.Globalization;
using System.Linq.Expressions;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Client;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Queries;

namespace GrainDb.Providers.Tests.Queries;

/// <summary>
/// A typed query finds what its lambda finds after a read, however another program has spelled the values. Each test
/// asks without an index, and again with one.
/// </summary>
public sealed class SpellingTests(Hosts hosts)
{
    private const string Capitals = "BB000000-0000-0000-0000-00000000000A";

    public static TheoryData<Form> Forms => [Form.Reflected, Form.Newtonsoft];

    /// <summary>An import of CSV stores each cell as a string.</summary>
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Imported_prices_are_found_as_a_scan_reads_them(Way way)
    {
        using var remote = new GrainDbClient(hosts.Connection);
        var client = way == Way.OwnNode ? hosts[way].GetRequiredService<GrainDbClient>() : remote;
        var prefix = NewName();
        foreach (var price in (string[])["120", "9", "1000"])
        {
            var row = new Blob(Encoding.UTF8.GetBytes($$"""{"price":"{{price}}"}"""), "application/json");
            await client.Keyspace("default").PutAsync(prefix + price, row, cancellationToken: Token);
        }

        var items = client.Keyspace<Item>("default").Query(prefix);

        Assert.Equal(2, await items.Where(i => i.Price > 100).CountAsync(Token));
        Assert.Equal([9, 120, 1000], await items.OrderBy(i => i.Price).Select(e => e.Value.Price).ToListAsync(Token));
        Assert.Equal(1000, await items.MaxAsync(i => i.Price, Token));
    }

    [Theory, MemberData(nameof(Forms))]
    public async Task Numbers_in_strings_are_compared_sorted_added_and_grouped(Form form)
    {
        await using var shelf = new Shelf<Item>(hosts, form);
        foreach (var price in (string[])["\"120\"", "\"9\"", "\"1000\"", "120.0", "\"-1.5e1\"", "500", "\"+007\""])
            await shelf.PutJsonAsync(
                $$"""{"code":"{{9 + shelf.Values.Count % 2}}","price":{{price}},"sizes":[1,{{price}}]}"""
            );

        foreach (var isIndexed in (bool[])[false, true])
        {
            Assert.Equal(isIndexed, await shelf.CheckAsync(i => i.Price > 100));
            Assert.Equal(isIndexed, await shelf.CheckAsync(i => i.Price == 120 || i.Price == 7));
            Assert.Equal(isIndexed, await shelf.CheckAsync(i => i.Code == "9" && i.Price <= 120));
            Assert.Equal(isIndexed, await shelf.CheckAsync(i => i.Sizes.Contains(120)));
            await shelf.CheckAsync(i => i.Price != 120);
            await shelf.CheckAsync(i => i.Code == "09");
            Assert.Equal(isIndexed, await shelf.CheckOrderAsync(i => i.Price));
            await shelf.CheckOrderAsync(i => i.Code, i => i.Price);
            await shelf.CheckGroupsAsync(i => i.Price, i => i.Price);
            Assert.Equal((-15, 1000), await shelf.ExtremesAsync(i => i.Price));
            if (isIndexed)
                return;
            await shelf.IndexAsync(i => i.Price);
            await shelf.IndexAsync(i => i.Code, i => i.Price);
            await shelf.IndexAsync(i => i.Sizes);
        }
    }

    /// <summary>C prints a double with 17 digits, and many programs widen a float before they print it.</summary>
    [Theory, MemberData(nameof(Forms))]
    public async Task More_digits_than_a_type_has_are_compared_as_a_read_rounds_them(Form form)
    {
        await using var shelf = new Shelf<Measure>(hosts, form);
        string[] numbers = ["0.1", "0.10000000000000001", "0.10000000000000002", "0.099999999999999999", "-0.1"];
        foreach (var number in numbers.Concat(["0.10000000149011612", "0.09999999", "0.100000009", "-0.100000001"]))
            await shelf.PutJsonAsync($$"""{"wide":{{number}},"narrow":{{number}}}""");
#pragma warning disable S1244 // Equality is what the test is about.
        foreach (var isIndexed in (bool[])[false, true])
        {
            Assert.Equal(isIndexed, await shelf.CheckAsync(m => m.Wide == 0.1));
            Assert.Equal(isIndexed, await shelf.CheckAsync(m => m.Wide > 0.1));
            Assert.Equal(isIndexed, await shelf.CheckAsync(m => m.Wide >= 0.1));
            Assert.Equal(isIndexed, await shelf.CheckAsync(m => m.Narrow <= 0.1f));
            Assert.Equal(isIndexed, await shelf.CheckAsync(m => m.Narrow < -0.1f));
            Assert.Equal(isIndexed, await shelf.CheckAsync(m => new[] { -0.1f, 0, 0.1f }.Contains(m.Narrow)));
            await shelf.CheckAsync(m => m.Narrow != 0.1f);
            if (isIndexed)
                return;
            await shelf.IndexAsync(m => m.Wide);
            await shelf.IndexAsync(m => m.Narrow);
        }
#pragma warning restore S1244
    }

    [Theory, MemberData(nameof(Forms))]
    public async Task An_index_of_elements_finds_a_double_in_all_its_spellings(Form form)
    {
        await using var shelf = new Shelf<Shoe>(hosts, form);
        var tooManyForEntries = string.Join(',', Enumerable.Range(1, 1_001));
        string[] lists = ["0.1", "0.10000000000000001,0.1", "\"0.1\"", "0,0.2", "7", $"{tooManyForEntries},0.1"];
        foreach (var list in lists)
            await shelf.PutJsonAsync($$"""{"sizes":[{{list}}]}""");
        await shelf.IndexAsync(shoe => shoe.Sizes);

        Assert.True(await shelf.CheckAsync(shoe => shoe.Sizes.Contains(0.1)));
        Assert.True(await shelf.CheckAsync(shoe => shoe.Sizes.Contains(7)));
        Assert.False(await shelf.CheckAsync(shoe => shoe.Sizes.Any(size => size >= 0.2)));
    }

    [Fact]
    public async Task A_list_by_an_index_passes_no_entries_of_the_other_type()
    {
        await using var shelf = new Shelf<Item>(hosts, Form.Reflected);
        foreach (var number in Enumerable.Range(10, 20))
            await shelf.PutJsonAsync($$"""{"code":"{{number}}","price":"{{number}}"}""");
        await shelf.IndexAsync(i => i.Code);
        await shelf.IndexAsync(i => i.Price);
        Query<Item> all = shelf.Query;

        var byText = await all.OrderBy(i => i.Code).PageAsync(1, null, Token);
        var byNumber = await all.OrderByDescending(i => i.Price).PageAsync(1, null, Token);

        Assert.Equal(("10", 1), (byText.Items[0].Value.Code, byText.Examined));
        Assert.Equal((29, 1), (byNumber.Items[0].Value.Price, byNumber.Examined));
    }

    [Fact]
    public async Task A_sum_refuses_a_text_that_only_another_serializer_would_read()
    {
        await using var states = new Shelf<Item>(hosts, Form.Newtonsoft);
        await using var keys = new Shelf<Item>(hosts, Form.Reflected);
        await states.PutJsonAsync("""{"price":" 1,000.5"}""");
        await keys.PutUnreadableAsync("""{"price":" 1,000.5"}""");

        Assert.Equal(states.Values[0].Price, await states.SumAsync(i => i.Price));
        await Assert.ThrowsAsync<NotSupportedException>(() => keys.SumAsync(i => i.Price));
    }

    [Theory, MemberData(nameof(Forms))]
    public async Task A_guid_is_found_in_any_case_also_in_a_list_and_as_a_key(Form form)
    {
        var id = new Guid(Capitals);
        await using var shelf = new Shelf<Item>(hosts, form);
        string[] spellings = [Capitals, $"{id}", "aa000000-0000-0000-0000-000000000000"];
        foreach (var text in spellings)
            await shelf.PutJsonAsync(
                $$$"""{"id":"{{{text}}}","code":"{{{text}}}","links":["{{{text}}}"],"seats":{"{{{text}}}":1}}"""
            );
        if (form == Form.Newtonsoft)
            await shelf.PutJsonAsync($$"""{"id":"{{id:N}}","links":["{{id:B}}"]}""");

        foreach (var isIndexed in (bool[])[false, true])
        {
            Assert.Equal(isIndexed, await shelf.CheckAsync(i => i.Id == id));
            Assert.Equal(isIndexed, await shelf.CheckAsync(i => i.Links.Contains(id)));
            Assert.Equal(isIndexed, await shelf.CheckAsync(i => i.Seats[id] > 0, i => i.Seats.ContainsKey(id)));
            await shelf.CheckAsync(i => i.Id != id);
            await shelf.CheckAsync(i => i.Code == Capitals);
            await shelf.CheckAsync(i => i.Seats.ContainsKey(id));
            Assert.Equal(isIndexed, await shelf.CheckOrderAsync(i => i.Id));
            await shelf.CheckGroupsAsync(i => i.Id, i => i.Price);
            if (isIndexed)
                return;
            await shelf.IndexAsync(i => i.Id);
            await shelf.IndexAsync(i => i.Links);
            await shelf.IndexAsync(i => i.Seats[id]);
        }
    }

    [Theory, MemberData(nameof(Forms))]
    public async Task Json_of_any_media_type_and_encoding_is_found_by_typed_queries_only(Form form)
    {
        await using var shelf = new Shelf<Item>(hosts, form);
        var deep = $"{new string('[', 60)}{new string(']', 60)}";
        await shelf.PutJsonAsync("""{"price":1}""");
        await shelf.PutBlobAsync(new("""{"price":7}"""u8.ToArray(), "application/x-www-form-urlencoded"));
        await shelf.PutBlobAsync(new("""{"price":"6"}"""u8.ToArray(), "text/plain; charset=utf-8"));
        await shelf.PutJsonAsync($$"""{"price":5,"other":{{deep}}}""");
        foreach (var encoding in (Encoding[])[Encoding.UTF8, Encoding.Unicode, Encoding.UTF32])
        {
            byte[] marked = [.. encoding.Preamble, .. encoding.GetBytes($$"""{"price":{{shelf.Values.Count - 2}}}""")];
            await shelf.PutBlobAsync(new(marked, "application/json"));
        }

        foreach (var isIndexed in (bool[])[false, true])
        {
            Assert.Equal(7L, await shelf.Query.CountAsync(Token));
            Assert.Equal(isIndexed, await shelf.CheckAsync(i => i.Price > 1));
            Assert.Equal(isIndexed, await shelf.CheckOrderAsync(i => i.Price));
            await shelf.CheckGroupsAsync(i => i.Price, i => i.Price);
            if (form == Form.Reflected)
                Assert.Equal(1, await shelf.CountPlainlyAsync("""{"path":"$.price","gte":0}"""));
            if (!isIndexed)
                await shelf.IndexAsync(i => i.Price);
        }
    }

    [Theory, MemberData(nameof(Forms))]
    public async Task Times_are_found_in_their_short_forms_and_without_an_offset(Form form)
    {
        await using var shelf = new Shelf<Item>(hosts, form);
        string[] times = ["12:00Z", "13:00:00+01", "12:00:00Z", "11:30-01:00"];
        string[] clocks = ["09:30", "09:30:00.000", "09:30:00", "09:30:00.5"];
        foreach (var (time, clock) in times.Zip(clocks))
            await shelf.PutJsonAsync($$"""{"at":"2030-01-31T{{time}}","takes":"{{clock}}"}""");
        await shelf.PutJsonAsync("""{"at":"2030-03-01T12:00:00"}""");
        var (noon, local, usual) = (shelf.Values[0].At, shelf.Values[^1].At.ToUniversalTime(), shelf.Values[0].Takes);

        foreach (var isIndexed in (bool[])[false, true])
        {
            Assert.Equal(isIndexed, await shelf.CheckAsync(i => i.At == noon));
            Assert.Equal(isIndexed, await shelf.CheckAsync(i => i.At > noon));
            Assert.Equal(isIndexed, await shelf.CheckAsync(i => i.At == local));
            Assert.Equal(isIndexed, await shelf.CheckAsync(i => i.At < local));
            Assert.Equal(isIndexed, await shelf.CheckAsync(i => i.At > local));
            Assert.Equal(isIndexed, await shelf.CheckAsync(i => i.Takes == usual));
            Assert.Equal(isIndexed, await shelf.CheckOrderAsync(i => i.At));
            if (isIndexed)
                return;
            await shelf.IndexAsync(i => i.At);
            await shelf.IndexAsync(i => i.Takes);
        }
    }

    [Theory, MemberData(nameof(Forms))]
    public async Task An_enum_is_found_in_capitals_and_as_a_number_in_a_string(Form form)
    {
        await using var shelf = new Shelf<Purchase>(hosts, form);
        foreach (var name in (string[])["SENT", "Packed", "2", "new", "PACKED"])
            await shelf.PutJsonAsync($$"""{"named":"{{name}}"}""");

        foreach (var isIndexed in (bool[])[false, true])
        {
            Assert.Equal(isIndexed, await shelf.CheckAsync(p => p.Named == Stage.Sent));
            await shelf.CheckAsync(p => p.Named >= Stage.Packed);
            Assert.Equal(isIndexed, await shelf.CheckOrderAsync(p => p.Named));
            await shelf.CheckGroupsAsync(p => p.Named, p => p.Tries);
            if (!isIndexed)
                await shelf.IndexAsync(p => p.Named);
        }
    }

    [Fact]
    public async Task The_name_of_an_enum_stays_a_name_if_it_looks_like_a_number()
    {
        await using var shelf = new Shelf<Offer>(hosts, Form.Reflected);
        await shelf.PutAsync(Enum.GetValues<Grade>().Select(grade => new Offer { Grade = grade }));

        await shelf.CheckAsync(o => o.Grade >= Grade.Good);
        await shelf.CheckOrderAsync(o => o.Grade);
        await shelf.CheckGroupsAsync(o => o.Grade, o => o.Cost);
    }

    [Fact]
    public async Task A_sum_refuses_a_text_that_a_converter_reads_as_another_number()
    {
        await using var shelf = new Shelf<Offer>(hosts, Form.Reflected);
        await shelf.PutJsonAsync("""{"cost":"1,5"}""");

        Assert.Equal(1.5m, shelf.Values[0].Cost);
        await Assert.ThrowsAsync<NotSupportedException>(() => shelf.SumAsync(o => o.Cost));
    }

    [Fact]
    public async Task A_number_in_a_string_is_found_behind_a_count_that_hides_the_members_of_newtonsoft()
    {
        await using var shelf = new Shelf<Item>(hosts, Form.Newtonsoft);
        await shelf.PutJsonAsync($$"""{"Seats":{"$id":"2","{{Capitals}}":1},"Price":"120"}""");
        await shelf.IndexAsync(i => i.Seats.Count, i => i.Price);

        Assert.Single(shelf.Values[0].Seats);
        Assert.True(await shelf.CheckAsync(i => i.Seats.Count == 1 && i.Price > 100));
    }

    /// <summary>As when two versions of a program run side by side, and one has the client of 0.7.0.</summary>
    [Theory, InlineData(true), InlineData(false)]
    public async Task A_later_page_sorts_long_texts_as_the_first_did(bool isFirstTyped)
    {
        using var client = new GrainDbClient(hosts.Connection);
        var (items, prefix) = (client.Keyspace<Item>("default"), NewName());
        foreach (var (key, last) in ((string, char)[])[("1", 'b'), ("2", 'a')])
            await items.PutAsync(prefix + key, new() { Code = new string('x', 200) + last }, cancellationToken: Token);

        var first = await ReadAsync(isFirstTyped, cursor: null);
        var second = await ReadAsync(!isFirstTyped, first.Cursor);

        Assert.NotEqual(Assert.Single(first.Items).Key.ToString(), Assert.Single(second.Items).Key.ToString());

        Task<FoundPage<StoredRow>> ReadAsync(bool typed, string? cursor)
        {
            var query = new
            {
                prefix,
                orderBy = new { path = "$.code" },
                limit = 1,
                typed,
                cursor,
            };
            var body = JsonSerializer.SerializeToUtf8Bytes(query);
            return items.Backend.Keys.QueryAsync(items.View, body, prefix, Token);
        }
    }

    [Fact]
    public async Task Infinity_and_nan_have_the_order_of_csharp_and_a_flag_can_be_a_string()
    {
        float[] weights = [1, float.PositiveInfinity, float.NaN, float.NegativeInfinity, -5];
        await using var shelf = new Shelf<Purchase>(hosts, Form.Newtonsoft);
        await shelf.PutAsync(weights.Select(weight => new Purchase { Weight = weight }));
        await shelf.PutJsonAsync("""{"paid":"True","rebate":""}""");

        foreach (var isIndexed in (bool[])[false, true])
        {
            Assert.Equal(isIndexed, await shelf.CheckAsync(p => p.Weight > 0));
            Assert.Equal(isIndexed, await shelf.CheckAsync(p => p.Weight < 0));
            Assert.Equal(isIndexed, await shelf.CheckAsync(p => p.IsPaid));
            await shelf.CheckAsync(p => p.Rebate == null);
            Assert.Equal(isIndexed, await shelf.CheckOrderAsync(p => p.Weight));
            await shelf.CheckGroupsAsync(p => p.Weight, p => p.Tries);
            if (isIndexed)
                return;
            await shelf.IndexAsync(p => p.Weight);
            await shelf.IndexAsync(p => p.IsPaid);
        }
    }

    [Theory, MemberData(nameof(Forms))]
    public async Task Texts_that_share_200_bytes_are_sorted_whole_across_pages(Form form)
    {
        var common = new string('x', 200);
        string[] texts = [.. Enumerable.Range(0, 24).Select(number => $"{common}{number * 7 % 12:00}"), common, "a"];
        await using var shelf = new Shelf<Item>(hosts, form);
        await shelf.PutAsync(texts.Select((text, number) => new Item { Code = text, Price = number % 5 }));

        foreach (var isIndexed in (bool[])[false, true])
        {
            Assert.Equal(isIndexed, await shelf.CheckOrderAsync(i => i.Code));
            await shelf.CheckOrderAsync(i => i.Code, i => i.Price);
            await shelf.CheckOrderAsync(i => i.Price, i => i.Code);
            Assert.Equal(("a", $"{common}11"), await shelf.ExtremesAsync(i => i.Code));
            Assert.Equal(texts.Order(StringComparer.Ordinal).Skip(5).Take(3), await PageAtAsync(5, 3));
            if (isIndexed)
                return;
            await shelf.IndexAsync(i => i.Code);
            await shelf.IndexAsync(i => i.Code, i => i.Price);
            await shelf.IndexAsync(i => i.Price, i => i.Code);
        }

        async Task<IEnumerable<string?>> PageAtAsync(int offset, int limit)
        {
            Expression<Func<Item, string?>> code = i => i.Code;
            IEnumerable<object> items = (await shelf.Query.OrderBy(code).PageAtAsync(offset, limit, Token)).Items;
            return items.Select(each =>
                (each is Entry<Item> entry ? entry.Value : ((StoredState<Item>)each).State).Code
            );
        }
    }

    [Fact, OnlyInCi]
    public async Task An_order_names_a_key_if_too_many_texts_share_200_bytes()
    {
        using var client = new GrainDbClient(hosts.Connection);
        var (items, prefix) = (client.Keyspace<Item>("default"), NewName());
        var common = new string('x', 1_000_000);
        foreach (var number in Enumerable.Range(0, 72))
            await items.PutAsync($"{prefix}{number}", new() { Code = common + number }, cancellationToken: Token);

        var refusal = await Assert.ThrowsAsync<GrainDbException>(() =>
            items.Query(prefix).MinAsync(i => i.Code, Token)
        );

        Assert.Equal("request_too_large", refusal.Code);
        Assert.Contains(prefix, refusal.Detail, StringComparison.Ordinal);
        await items.DeleteRangeAsync(KeyRange.Prefix(prefix), Token);
    }

    [Fact]
    public async Task A_time_as_the_key_of_a_dictionary_is_refused_with_advice_that_works()
    {
        await using var shelf = new Shelf<Item>(hosts, Form.Reflected);
        await shelf.PutJsonAsync("""{"hours":{"2030-01-31T13:00:00+01:00":8}}""");
        var day = shelf.Values[0].Hours.Keys.Single().ToUniversalTime();

        var refusal = await Assert.ThrowsAsync<NotSupportedException>(() => shelf.CheckAsync(i => i.Hours[day] > 0));

        Assert.Contains("Any(pair => pair.Key == time", refusal.Message, StringComparison.Ordinal);
        await shelf.CheckAsync(i => i.Hours.Any(pair => pair.Key == day && pair.Value > 0));
    }

    [JsonConverter(typeof(JsonStringEnumConverter<Grade>))]
    public enum Grade
    {
        [JsonStringEnumMemberName("3.0")]
        Fair,

        [JsonStringEnumMemberName("2.0")]
        Good,

        [JsonStringEnumMemberName("1.0")]
        Best,
    }

    public sealed record Offer
    {
        public Grade Grade { get; init; }

        [JsonConverter(typeof(GermanNumbers))]
        public decimal Cost { get; init; }
    }

    /// <summary>Writes numbers, and also reads the cells of a German spreadsheet.</summary>
    public sealed class GermanNumbers : JsonConverter<decimal>
    {
        private static readonly NumberFormatInfo German = new()
        {
            NumberDecimalSeparator = ",",
            NumberGroupSeparator = ".",
        };

        public override decimal Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.TokenType == JsonTokenType.String ? decimal.Parse(reader.GetString()!, German) : reader.GetDecimal();

        public override void Write(Utf8JsonWriter writer, decimal value, JsonSerializerOptions options) =>
            writer.WriteNumberValue(value);
    }

    public sealed record Item
    {
        public string? Code { get; init; }

        public decimal Price { get; init; }

        public decimal[] Sizes { get; init; } = [];

        public Guid Id { get; init; }

        public Guid[] Links { get; init; } = [];

        public Dictionary<Guid, int> Seats { get; init; } = [];

        public DateTimeOffset At { get; init; }

        public TimeSpan Takes { get; init; }

        public Dictionary<DateTimeOffset, int> Hours { get; init; } = [];
    }

    public sealed record Measure(double Wide, float Narrow);

    public sealed record Shoe(List<double> Sizes);
}
