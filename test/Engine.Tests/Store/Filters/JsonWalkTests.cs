using System.Text;
using System.Text.Json;
using GrainDb.Engine.Filters;

namespace GrainDb.Engine.Tests.Filters;

/// <summary>The search for a member by masks, against System.Text.Json and against a loop over single bytes.</summary>
public sealed class JsonWalkTests
{
    /// <summary>Some look like the JSON around them, and some are longer than a block.</summary>
    private static readonly string[] Names =
    [
        "",
        "a",
        "A",
        "b",
        "state",
        "State",
        "statE",
        "stats",
        ",",
        ":",
        "{",
        "}",
        "\"",
        "\\",
        "\\\\",
        "a\":",
        "\"state\":",
        "ä",
        "Ä",
        "ȺȺ",
        "ⱥⱥ",
        "😀",
        new('n', 62),
        new('N', 63),
        new('n', 64),
        new('n', 130),
    ];

    private static IEnumerable<Random> Seeds =>
        Enumerable.Range(Effort.FirstSeed, Effort.Of(1_500, 100_000)).Select(seed => new Random(seed));

    [Fact]
    public void It_finds_the_member_that_a_parser_finds()
    {
        var found = 0;
        foreach (var random in Seeds)
        {
            var json = Encoding.UTF8.GetBytes(new Documents(random).Object(depth: 0));
            var members = JsonElement
                .Parse(json)
                .EnumerateObject()
                .Select(each => (each.Name, Value: each.Value.GetRawText()))
                .ToList();
            foreach (var name in Names)
            {
                var bytes = Encoding.UTF8.GetBytes(name);
                var exact = members.FindLast(each => each.Name == name).Value ?? "";
                var caseless = members.FindLast(each => each.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

                Assert.Equal(exact, Encoding.UTF8.GetString(JsonWalk.Member(json, bytes)));
                Assert.Equal(
                    caseless.Value ?? "",
                    Encoding.UTF8.GetString(JsonWalk.CaselessMember(json, Letters.Fold(bytes)))
                );
                found += exact.Length > 0 ? 1 : 0;
            }
        }

        Assert.True(found > 1_000);
    }

    [Fact]
    public void In_damaged_documents_it_finds_what_a_loop_over_the_bytes_finds()
    {
        foreach (var random in Seeds)
        {
            var json = Encoding.UTF8.GetBytes(new Documents(random).Object(depth: 0));
            json = json[..(random.Next(3) == 0 ? random.Next(1, json.Length) : json.Length)];
            for (var changes = json.Length > 1 ? random.Next(4) : 0; changes > 0; changes--)
                json[random.Next(1, json.Length)] = "\"\\{}[]:, a\0"u8[random.Next(11)];
            foreach (var name in Names.Select(Encoding.UTF8.GetBytes))
            {
                var value = JsonWalk.Member(json, name);
                _ = JsonWalk.CaselessMember(json, Letters.Fold(name));

                var start = FindValue(json, name);
                if (json.AsSpan().Overlaps(value, out var found))
                    Assert.Equal(start, found);
                else
                    Assert.True(start < 0 || start == json.Length || ",}]"u8.Contains(json[start]));
            }
        }
    }

    /// <returns>Where the value of the last such member begins; -1 if there is none.</returns>
    private static int FindValue(byte[] json, byte[] name)
    {
        var (found, depth, quote, isEscaped) = (-1, 0, -1, false);
        for (var at = 0; at < json.Length; at++)
        {
            var isQuote = json[at] == '"' && !isEscaped;
            isEscaped = json[at] == '\\' && !isEscaped;
            if (quote < 0)
            {
                depth += (json[at] == '{' ? 1 : 0) - (json[at] == '}' ? 1 : 0);
                quote = isQuote ? at : -1;
            }
            else if (isQuote)
            {
                var colon = SkipSpace(at + 1);
                if (
                    depth == 1
                    && json.AsSpan(colon) is [(byte)':', ..]
                    && JsonWalk.Text(json.AsSpan(quote..(at + 1))).SequenceEqual(name)
                )
                    found = SkipSpace(colon + 1);
                quote = -1;
            }
        }

        return found;

        int SkipSpace(int at) => at < json.Length && json[at] <= ' ' ? SkipSpace(at + 1) : at;
    }

    /// <summary>Each document has its own share of escapes and of white space, which can be none.</summary>
    private sealed class Documents(Random random)
    {
        private readonly int _percentEscaped = random.GetItems([0, 0, 2, 30], 1)[0];
        private readonly int _longestSpace = random.GetItems([0, 0, 2, 70], 1)[0];
        private readonly string[] _names = random.GetItems(Names, random.Next(2, 10));

        public string Object(int depth) => $"{{{Space()}{Several(() => $"{Text()}{Space()}:{Value(depth + 1)}")}}}";

        private string Several(Func<string> draw) =>
            string.Join($",{Space()}", Enumerable.Range(0, random.Next(6)).Select(_ => draw()));

        private string Value(int depth) =>
            Space()
            + random.Next(depth < 3 ? 6 : 4) switch
            {
                0 => $"{random.NextInt64() >> random.Next(64)}",
                1 => random.GetItems(["null", "true", "false"], 1)[0],
                2 or 3 => Text(),
                4 => Object(depth),
                _ => $"[{Several(() => Value(depth + 1))}]",
            }
            + Space();

        private string Text() => $"\"{string.Concat(random.GetItems(_names, 1)[0].EnumerateRunes().Select(Spell))}\"";

        private string Spell(Rune letter)
        {
            if (random.Next(100) < _percentEscaped)
                return string.Concat(letter.ToString().Select(unit => $"\\u{(int)unit:x4}"));
            return letter.Value is '"' or '\\' ? $"\\{letter}" : letter.ToString();
        }

        private string Space() => random.GetString(" \t\r\n", random.Next(_longestSpace + 1));
    }
}
