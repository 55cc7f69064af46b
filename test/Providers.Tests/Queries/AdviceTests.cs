using System.Linq.Expressions;
using System.Text.Json.Serialization;
using GrainDb.Client;

namespace GrainDb.Providers.Tests.Queries;

/// <summary>A refusal names its expression, and gives advice that fits where that stands.</summary>
public sealed class AdviceTests(Hosts hosts) : IDisposable
{
    private readonly GrainDbClient _client = new(hosts.Connection);

    [Flags, JsonConverter(typeof(JsonStringEnumConverter<Rights>))]
    public enum Rights
    {
        None = 0,
        Read = 1,
        Write = 2,
    }

    private Keyspace<Job> Jobs => _client.Keyspace<Job>("default");

    public void Dispose() => _client.Dispose();

    [Fact]
    public void A_refused_condition_suggests_a_supported_one()
    {
        Refused(j => j.Took > TimeSpan.Zero, "j.Took", "such as its TotalSeconds, and compare that");
        Refused(j => j.Took.TotalHours > 1, "j.Took.TotalHours", "query that");
        Refused(j => j.Rights > Rights.Read, "j.Rights", "use == or Contains");
        Refused(j => j.At.Month == 1, "j.At.Month", "two bounds");
        Refused(j => j.Name!.CompareTo("a") > 0, "CompareTo", "string.CompareOrdinal");
        Refused(
            j => string.Compare(j.Name, "a", StringComparison.OrdinalIgnoreCase) > 0,
            "Compare",
            "ToLowerInvariant"
        );
        Refused(j => string.CompareOrdinal(j.Name, "a") == -1, "CompareOrdinal", "(a, b) < 0");
        Refused(j => string.CompareOrdinal(j.Name, "\uD800") > 0, "CompareOrdinal", "surrogate");
        Refused(j => string.CompareOrdinal(j.Name!.ToUpperInvariant(), "_") > 0, "ToUpper", "ToLowerInvariant");
        Refused(j => j.Size.CompareTo(1) > 0, "CompareTo", "with ==, < or >");

        void Refused(Expression<Func<Job, bool>> condition, string part, string advice) =>
            Check(Assert.Throws<NotSupportedException>(() => Jobs.Query().Where(condition)), part, advice);
    }

    [Fact]
    public void An_order_is_told_another_order()
    {
        Refused(j => j.Took, "j.Took", "such as its TotalSeconds, and order by that");
        Refused(j => j.At.Date, "j.At.Date", "order by the whole time");
        Refused(j => -j.Size, "-j.Size", "use the other direction");
        Refused(j => new { j.Size, j.Name }, "j.Size", "ThenBy");
        Refused(j => j.Name ?? j.Label, "j.Name ?? j.Label", "one ?? and a constant");
        Refused(j => (j.Line ?? new Position("a", 1)).Sku, "j.Line ??", "one ?? and a constant");
        Refused(j => j.Label ?? "none", "j.Label", "remove its initializer");
        Refused(j => (short)j.Size, "j.Size", "leave the conversion out");

        void Refused(Expression<Func<Job, object?>> member, string part, string advice) =>
            Check(Assert.Throws<NotSupportedException>(() => Jobs.Query().OrderBy(member)), part, advice);
    }

    [Fact]
    public async Task A_group_a_sum_and_an_index_are_told_what_they_can_do()
    {
        var all = Jobs.Query();

        await RefusedAsync(() => all.CountByAsync(j => j.At.Date, Token), "j.At.Date", "DateOnly, and group by that");
        await RefusedAsync(() => all.CountByAsync(j => j.Size > 1 ? "a" : "b", Token), "j.Size > 1", "group by that");
        await RefusedAsync(() => all.CountByAsync(j => j.Name!.Length, Token), "j.Name.Length", "group by that");
        await RefusedAsync(() => all.SumAsync(j => j.Size * 2, Token), "j.Size * 2", "add the matches in C#");
        await RefusedAsync(() => all.SumAsync(j => j.Took.TotalHours, Token), "TotalHours", "sum that");
        await RefusedAsync(() => Jobs.CreateIndexAsync("i", "", [j => j.Size + 1], Token), "j.Size + 1", "index that");
        await RefusedAsync(
            () => Jobs.CreateIndexAsync("i", "", [j => j.At.Date], Token),
            "Date",
            "index the whole time"
        );

        static async Task RefusedAsync(Func<Task> query, string part, string advice) =>
            Check(await Assert.ThrowsAsync<NotSupportedException>(query), part, advice);
    }

    private static void Check(NotSupportedException refusal, string part, string advice)
    {
        var halves = refusal.Message.Split(": ", 2);
        Assert.Contains(part, halves[0], StringComparison.Ordinal);
        Assert.Contains(advice, halves[1], StringComparison.Ordinal);
    }

    public sealed record Job(
        string? Name,
        int Size,
        DateTime At,
        TimeSpan Took,
        Rights Rights,
        Position? Line,
        string? Label = "new"
    );
}
