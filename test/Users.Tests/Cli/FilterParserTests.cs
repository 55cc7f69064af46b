using System.Text;
using System.Text.Json.Nodes;
using GrainDb.Engine.Filters;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Cli.Tests;

/// <summary>The language of <c>--where</c>, of the member <c>filter</c> and of the console.</summary>
public sealed class FilterParserTests
{
    private const int Seeds = 500;

    private static readonly string[] Paths =
    [
        "$",
        "$.a",
        "$.notes",
        "$.in",
        "$.lines[0].sku",
        "$.first name",
        "$.Price ($)",
        "$.größe",
        """$["a = \"b\" or c in [1]"]""",
    ];
    private static readonly string[] Strings = ["\"\"", "\"a and b\"", """ "\") or (\\" """.Trim(), "\"😀\""];
    private static readonly string[] Ordered = [.. Strings, "0", "-1.50", "9007199254740993", "1e5"];
    private static readonly string[] Scalars = [.. Ordered, "true", "false", "null"];
    private static readonly (string Name, string[] Signs, string[] Operands)[] Operators =
    [
        ("eq", ["=", "=="], Scalars),
        ("ne", ["!=", "<>"], Scalars),
        ("lt", ["<"], Ordered),
        ("lte", ["<="], Ordered),
        ("gt", [">"], Ordered),
        ("gte", [">="], Ordered),
        ("startsWith", [], Strings),
        ("endsWith", [], Strings),
        ("contains", [], Strings),
    ];

    [Theory]
    [InlineData("$.a=1 OR $.b<>2 And NOT $.c<3", "{'or':[{'path':'$.a','eq':1},{'and':[B,{'not':C}]}]}")]
    [InlineData("($.a = 1 or $.b != 2) and $.c lt 3", "{'and':[{'or':[{'path':'$.a','eq':1},B]},C]}")]
    [InlineData("$.a not in (1, NULL)", "{'not':{'path':'$.a','in':[1,null]}}")]
    [InlineData("$.tags[*] in []", "{'path':'$.tags[*]','in':[]}")]
    [InlineData("$.lines any ($.c < 3)", "{'path':'$.lines','any':C}")]
    [InlineData("""{"path":"$.c","lt":3} and $.b ne 2""", "{'and':[C,B]}")]
    public void A_filter_becomes_its_condition(string filter, string condition) =>
        AssertMeans(
            filter,
            condition
                .Replace("B", "{'path':'$.b','ne':2}", StringComparison.Ordinal)
                .Replace("C", "{'path':'$.c','lt':3}", StringComparison.Ordinal)
                .Replace('\'', '"')
        );

    /// <summary>The console or the command of 0.7.0 has found values by these paths.</summary>
    [Theory]
    [InlineData("$.IMDB Rating")]
    [InlineData("$.Weight in (kg)")]
    [InlineData("$.Height in (feet and inches)")]
    [InlineData("$.Opt in (yes or no)")]
    [InlineData("$.Revenue ($ millions)")]
    [InlineData("$.Rock and Roll")]
    [InlineData("$.Signed in and verified")]
    [InlineData("$.Built in 2020")]
    [InlineData("$.not paid")]
    [InlineData("$.Box contains")]
    [InlineData("$.Has any (old)")]
    [InlineData("$.growth %")]
    [InlineData("$.paid?")]
    [InlineData("$.$type")]
    [InlineData("$.a,b {c}")]
    [InlineData("$[0][*].a-b")]
    public void A_name_needs_no_quotes_for_its_words_and_signs(string path)
    {
        var test = $$"""{"path":"{{path}}","eq":1}""";

        AssertMeans($"{path} = 1", test);
        AssertMeans($" {path}>=2 and {path} == 1 ", $$"""{"and":[{"path":"{{path}}","gte":2},{{test}}]}""");
    }

    [Theory]
    [InlineData("name = \"Germany\"", 1, "begins with $, as in $.name")]
    [InlineData("$.name is not = \"x\"", 8, "an operator")]
    [InlineData("$.name not = \"x\"", 8, "an operator")]
    [InlineData("$.name is not in [1]", 8, "an operator")]
    [InlineData("$.name is null", 8, "an operator")]
    [InlineData("$.name like \"G%\"", 8, "an operator")]
    [InlineData("$.first name ~= \"G\"", 14, "an operator")]
    [InlineData("$.name := \"G\"", 8, "an operator")]
    [InlineData("$.name$=\"y\"", 7, "an operator")]
    [InlineData("$.paid and $.total > 1", 8, "an operator")]
    [InlineData("$.a gt 1 and b = 2", 14, "begins with $, as in $.b")]
    [InlineData("$.lines any (sku = 2)", 14, "begins with $, as in $.sku")]
    [InlineData("$.😀 = Germany", 7, "A string needs double quotes")]
    [InlineData("$.first name contains Ger", 23, "A string needs double quotes")]
    [InlineData("$.name = 'Germany'", 10, "straight double quotes")]
    [InlineData("$.name = \"Germany", 10, "a closing \"")]
    [InlineData("$.file = \"C:\\x\"", 10, "for a backslash")]
    [InlineData("$.code = 004", 10, "is a string in double quotes")]
    [InlineData("$.a = [1]", 7, "A list goes with in")]
    [InlineData("$.a = $.b", 7, "two paths")]
    [InlineData("$.a < true", 7, "a number or a string")]
    [InlineData("$.a startsWith 1", 16, "a string in double quotes")]
    [InlineData("$.a in 1", 8, "a list")]
    [InlineData("$.a in [1 2]", 11, "a comma or a closing ]")]
    [InlineData("$.a = 1 && $.b = 2", 9, "the word and")]
    [InlineData("$.a = 1)", 8, "a ( before")]
    [InlineData("$.a[x] = 1", 1, "a path such as")]
    [InlineData("$.a.length() > 1", 1, "without a function")]
    [InlineData("$.a[*].b[*] = 1", 1, "at most one [*]")]
    [InlineData("$.a[*] any ($ = 1)", 1, "without [*]")]
    [InlineData("{\"ü\":1,\n\"ü2\":x}", 14, "valid JSON")]
    [InlineData("", null, "a path")]
    [InlineData("$.a", null, "an operator")]
    [InlineData("$.a =", null, "a value")]
    [InlineData("$.a = 1 and", null, "a path")]
    [InlineData("($.a = 1", null, "a closing )")]
    public void A_refusal_names_the_place_and_what_is_needed_there(string filter, int? place, string needed)
    {
        var message = RefusalOf(filter);

        Assert.StartsWith(place is null ? "At its end," : $"At character {place} (", message, StringComparison.Ordinal);
        Assert.Contains(needed, message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("(", ")")]
    [InlineData("not ", "")]
    [InlineData("$.a any (", ")")]
    [InlineData("$.a = 1 or (", ")")]
    [InlineData("{\"not\":", "}")]
    public void A_filter_that_is_nested_10000_deep_is_refused_near_its_beginning(string opening, string closing) =>
        Assert.Matches(
            @"^At character \d{1,3} .* levels",
            RefusalOf($"{Repeat(opening, 10_000)}$.a = 1{Repeat(closing, 10_000)}")
        );

    /// <summary>Else the query would refuse it, and name a place in JSON that nobody has typed.</summary>
    [Theory]
    [InlineData("", "not ", "$.a = 1", 24)]
    [InlineData("", "$.a = 1 or ", "$.a = 1", 255)]
    [InlineData("$.a in [", "1,", "1]", 999)]
    [InlineData("$", ".a", " = 1", 16)]
    [InlineData("$.a contains \"", "ü", "\"", 512)]
    public void A_filter_has_the_limits_of_a_query(string start, string repeated, string end, int most)
    {
        AssertQueryTakes(FilterParser.ToJson(start + Repeat(repeated, most) + end));
        Assert.Matches("limit is|at most", RefusalOf(start + Repeat(repeated, most + 1) + end));
    }

    [Fact]
    public void Random_conditions_survive_every_spelling()
    {
        for (var seed = 0; seed < Seeds; seed++)
        {
            var (filter, condition) = Draw(new Random(seed), depth: 3);
            AssertMeans(filter, condition);
        }
    }

    [Fact]
    public void A_damaged_filter_is_refused_with_its_place_or_is_a_valid_query()
    {
        string[] pieces = [.. "$.[]()*\"'\\,=!<>{} \n\0\ud800".Select(each => $"{each}"), "", " not ", " in ", " any "];
        var refusals = 0;
        for (var seed = 0; seed < Seeds; seed++)
        {
            var random = new Random(seed);
            var filter = Draw(random, depth: 2).Filter;
            for (var damages = random.Next(1, 4); damages > 0; damages--)
            {
                var at = random.Next(filter.Length + 1);
                filter = filter[..at] + Pick(random, pieces) + filter[Math.Min(at + random.Next(3), filter.Length)..];
            }

            var wrong = Record.Exception(() => AssertQueryTakes(FilterParser.ToJson(filter)));
            Assert.True(wrong is null or FormatException { Message: ['A', 't', ' ', ..] }, $"seed {seed}: {wrong}");
            refusals += wrong is null ? 0 : 1;
        }

        Assert.InRange(refusals, Seeds / 10, Seeds * 9 / 10);
    }

    private static (string Filter, string Condition) Draw(Random random, int depth)
    {
        var path = Pick(random, Paths);
        var field = $"\"path\":{JsonValue.Create(path).ToJsonString()}";
        string Space() => Pick(random, ["", " ", "\t\n"]);
        string Word(string word) => $" {Pick(random, [word, word.ToUpperInvariant()])} ";

        var kind = random.Next(depth == 0 ? 2 : 6);
        if (kind == 0)
        {
            var (name, signs, operands) = Pick(random, Operators);
            var (written, operand) = (Pick(random, [Word(name), .. signs]), Pick(random, operands));
            return ($"{path}{Space()}{written}{Space()}{operand}", $"{{{field},\"{name}\":{operand}}}");
        }

        if (kind == 1)
        {
            var list = string.Join($",{Space()}", random.GetItems(Scalars, random.Next(4)));
            return (path + Word("in") + Pick(random, [$"[{list}]", $"({list})"]), $"{{{field},\"in\":[{list}]}}");
        }

        var (inner, ofInner) = Draw(random, depth - 1);
        if (kind == 2)
            return ($"{Word("not")}({Space()}{inner}{Space()})", $"{{\"not\":{ofInner}}}");
        if (kind == 3)
            return ($"{path}{Word("any")}({inner})", $"{{{field},\"any\":{ofInner}}}");
        var connective = kind == 4 ? "and" : "or";
        var (other, ofOther) = Draw(random, depth - 1);
        return ($"({inner}{Word(connective)}{other})", $"{{\"{connective}\":[{ofInner},{ofOther}]}}");
    }

    private static T Pick<T>(Random random, T[] choices) => choices[random.Next(choices.Length)];

    private static string Repeat(string text, int times) => string.Concat(Enumerable.Repeat(text, times));

    private static string RefusalOf(string filter) =>
        Assert.Throws<FormatException>(() => FilterParser.ToJson(filter)).Message;

    private static void AssertQueryTakes(string condition) =>
        Assert.NotNull(new QueryParser().ReadCondition(Encoding.UTF8.GetBytes(condition)));

    private static void AssertMeans(string filter, string condition)
    {
        var json = FilterParser.ToJson(filter);

        Assert.Equal(
            (filter, JsonNode.Parse(condition)!.ToJsonString()),
            (filter, JsonNode.Parse(json)!.ToJsonString())
        );
        AssertQueryTakes(json);
    }
}
