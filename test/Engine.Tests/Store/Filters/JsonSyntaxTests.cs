using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using GrainDb.Interfaces.Values;
using GrainDb.Simulation.Queries;

namespace GrainDb.Engine.Tests.Filters;

/// <summary>Stored entries depend on which values count as JSON, and earlier releases asked the framework.</summary>
public sealed class JsonSyntaxTests
{
    private static readonly string[] Pieces =
    [
        .. """{ } [ ] , : " "a" "a": \ \" \u \u00e9 \uD800 \x / ä /**/""".Split(' '),
        .. "- + 0 1 9 . e E 1.5e-3 true false null tru".Split(' '),
        .. " \n\r\t\f\0\u001f\u007f\ufeff".Select(letter => $"{letter}"),
        "\"a text that is longer than a vector\"",
    ];

    [Fact]
    public void It_accepts_what_the_reader_of_the_framework_accepts()
    {
        var random = new Random(Effort.FirstSeed);
        var draw = new RandomQueries(random, isLenient: true);
        var (cases, valid) = (Effort.Of(6_000, 1_000_000), 0);
        for (var count = 0; count < cases; count++)
        {
            var text = count % 3 == 0 ? "" : draw.Document();
            for (var edits = random.Next(count % 3 == 0 ? 7 : 3); edits > 0; edits--)
            {
                var at = random.Next(text.Length + 1);
                text = text[..at] + draw.Any(Pieces) + text[Math.Min(text.Length, at + random.Next(3))..];
            }

            var json = Encoding.UTF8.GetBytes(text);
            var isValid = IsRead(json, StoredJson.MaxDepth);
            Assert.True(isValid == StoredJson.IsDocument(json), text);
            valid += isValid ? 1 : 0;
        }

        Assert.InRange(valid, cases / 10, cases * 9 / 10);
    }

    [Theory]
    [InlineData(StoredJson.MaxDepth)]
    [InlineData(StoredJson.MaxLenientDepth)]
    public void It_counts_and_matches_the_levels_as_that_reader_does(int maxDepth)
    {
        var random = new Random(maxDepth);
        foreach (var depth in (int[])[maxDepth - 1, maxDepth, maxDepth + 1])
        {
            var text = "1";
            for (var level = 0; level < depth; level++)
                text = random.Next(2) == 0 ? $"[{text},2]" : $$"""{"a":{{text}},"b":2}""";
            var json = Encoding.UTF8.GetBytes(text);

            Assert.Equal(depth <= maxDepth, IsRead(json, maxDepth));
            Assert.Equal(depth <= maxDepth, StoredJson.IsDocument(json, maxDepth));
            json[^1] ^= ']' ^ '}';
            Assert.False(StoredJson.IsDocument(json, maxDepth));
        }
    }

    private static bool IsRead(byte[] json, int maxDepth)
    {
        var reader = new Utf8JsonReader(json, new() { MaxDepth = maxDepth });
        try
        {
            while (reader.Read())
            {
                // reading to the end checks the document
            }

            return Utf8.IsValid(json);
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
