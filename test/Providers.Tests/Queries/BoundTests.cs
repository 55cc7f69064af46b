using System.Text.Json.Serialization;

namespace GrainDb.Providers.Tests.Queries;

/// <summary>Bounds on the values that the database orders otherwise than C# does.</summary>
public sealed class BoundTests(Hosts hosts)
{
    [JsonConverter(typeof(JsonStringEnumConverter<Priority>))]
    [Newtonsoft.Json.JsonConverter(typeof(Newtonsoft.Json.Converters.StringEnumConverter))]
    public enum Priority
    {
        Low = 1,

        [JsonStringEnumMemberName("so-so")]
        Normal = 2,
        High = 4,
    }

    [Theory, InlineData(Form.Reflected), InlineData(Form.Newtonsoft)]
    public async Task A_bound_on_an_enum_finds_its_names_and_the_numbers_without_one(Form form)
    {
        await using var shelf = new Shelf<Issue>(hosts, form);
        await shelf.PutAsync(
            Enumerable.Range(0, 6).Select(each => new Issue((Priority)each)).Append(new(Priority: null))
        );
        await shelf.PutJsonAsync("""{"Priority":4}""");
        await shelf.PutJsonAsync("""{"Priority":"high"}""");
        await shelf.IndexAsync(each => each.Priority);

        foreach (var bound in (Priority?[])[0, Priority.Normal, (Priority)3, Priority.High])
        {
            Assert.True(await shelf.CheckAsync(each => each.Priority >= bound));
            Assert.True(await shelf.CheckAsync(each => each.Priority < bound));
            await shelf.CheckAsync(each => each.Priority > bound);
            await shelf.CheckAsync(each => (each.Priority ?? Priority.Normal) <= bound);
        }
    }

    [Fact, OnlyInCi]
    public async Task Texts_compare_in_the_order_of_UTF_16()
    {
        string[] letters = ["", "a", "\uD7FF", "\uE000", "\uFFFF", "\U00010000", "\U0010FFFF"];
        string?[] texts = [null, .. letters.SelectMany(_ => letters, string.Concat).Distinct()];
        await using var shelf = new Shelf<Purchase>(hosts, Form.Reflected);
        await shelf.PutAsync(texts.Select(text => new Purchase { Customer = text }));
        await shelf.IndexAsync(p => p.Customer);

        foreach (var text in texts)
        {
            await shelf.CheckAsync(p => string.CompareOrdinal(p.Customer, text) < 0);
            await shelf.CheckAsync(p => string.CompareOrdinal(text, p.Customer) >= 0);
            await shelf.CheckAsync(p => StringComparer.Ordinal.Compare(p.Customer, text) >= 0);
            var byIndex = await shelf.CheckAsync(p => string.Compare(p.Customer, text, StringComparison.Ordinal) > 0);
            Assert.Equal(text is not null, byIndex);
        }

#pragma warning disable CA2251 // Users write this form too.
        await shelf.CheckAsync(p => string.CompareOrdinal(p.Customer, "a") != 0);
#pragma warning restore CA2251
        await shelf.CheckAsync(p => string.CompareOrdinal((p.Customer ?? "B").ToLowerInvariant(), "B") > 0);
    }

    public sealed record Issue(Priority? Priority);
}
