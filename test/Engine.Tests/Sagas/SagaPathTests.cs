using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using GrainDb.Engine.Sagas;

namespace GrainDb.Engine.Tests.Sagas;

public sealed class SagaPathTests
{
    private const string Document = """
        {"lines":[{"sku":"apple"},{"sku":"pear"}],"grid":[[1,2],[3]],"0":"zero","first name":"Ada",
         "form[0]":"whole","form":["element"],"a.b":[{"*":7}]}
        """;

    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch;
    private static readonly string[] Roots = ["$.input", "$.steps.one", "$.signals.paid"];

    [Theory]
    [InlineData(".lines[0].sku", "\"apple\"", "null")]
    [InlineData(".lines[1]", """{"sku":"pear"}""", "null")]
    [InlineData(".grid[1][0]", "3", "null")]
    [InlineData(".lines[2].sku", "null", "null")]
    [InlineData(".lines[2147483647]", "null", "null")]
    [InlineData(".lines[0][0]", "null", "null")]
    [InlineData(".lines.sku", "null", "null")]
    [InlineData(".absent[0]", "null", "null")]
    [InlineData("[\"a.b\"][0][\"*\"]", "7", "null")]
    [InlineData(".lines[1][\"sku\"]", "\"pear\"", "null")]
    [InlineData(".0", "\"zero\"", "\"zero\"")]
    [InlineData(".first name", "\"Ada\"", "\"Ada\"")]
    [InlineData(".form[0]", "\"whole\"", "\"whole\"")]
    public void A_path_gives_its_value_below_every_root_and_an_earlier_saga_keeps_its_input(
        string below,
        string value,
        string earlier
    ) => Assert.All(Roots, root =>
        {
            var definition = Define(root + below);
            Assert.Empty(definition.FindUnsupportedPaths());
            Assert.Equal(value, InputOf(definition, Document, hasExtendedPaths: true));
            Assert.Equal(earlier, InputOf(definition, Document, hasExtendedPaths: false));
        });

    [Fact]
    public void A_root_can_be_an_array() =>
        Assert.All(Roots, root => Assert.Equal("8", InputOf(Define($"{root}[1].n"), """[0,{"n":8}]""", true)));

    [Theory]
    [InlineData("$.steps.one.two.lines[1].sku", "one.two", "paid")]
    [InlineData("$.signals.payment.received.lines[1].sku", "one", "payment.received")]
    public void A_step_or_signal_can_have_a_dot_in_its_name(string path, string step, string signal) =>
        Assert.Equal("\"pear\"", InputOf(Define(path, step, signal), Document, hasExtendedPaths: true));

    [Theory]
    [InlineData(".lines[*].sku")]
    [InlineData(".lines.*")]
    [InlineData("..sku")]
    [InlineData(".lines.")]
    [InlineData(".lines[]")]
    [InlineData(".lines[-1]")]
    [InlineData(".lines[ 0]")]
    [InlineData(".lines[0:2]")]
    [InlineData(".lines[0,1]")]
    [InlineData(".lines[2147483648]")]
    [InlineData(".lines[0")]
    [InlineData(".lines[0]sku")]
    [InlineData(".lines.[0]")]
    [InlineData(".lines[0]['sku']")]
    [InlineData(".lines[?(@.sku == 'apple')]")]
    [InlineData(".lines.length()")]
    [InlineData(".\"first name\"")]
    [InlineData(".a\\.b")]
    public void Other_syntax_is_refused_for_a_new_definition_and_a_stored_one_still_loads(string below) =>
        Assert.All(Roots, root =>
        {
            var stored = Define(root + below);
            Assert.StartsWith(
                $"step 'last': input: '{root}{below}' is not supported",
                Assert.Single(stored.FindUnsupportedPaths()),
                StringComparison.Ordinal
            );
            Assert.Equal("null", InputOf(stored, Document, hasExtendedPaths: true));
        });

    [Theory]
    [InlineData("$['input']['lines']")]
    [InlineData("$.signals.*")]
    [InlineData("$.signals.paid['by']")]
    [InlineData("$.signals.no name")]
    public void A_root_that_can_have_no_value_is_refused_for_a_new_definition(string path) =>
        Assert.Contains(path, Assert.Single(Define(path).FindUnsupportedPaths()), StringComparison.Ordinal);

    [Theory]
    [InlineData("$.id[0]")]
    [InlineData("$..sku")]
    [InlineData("$.input[*]")]
    [InlineData("$.steps[0].sku")]
    [InlineData("$.steps.last[0]")]
    [InlineData("$.steps.*.sku")]
    [InlineData("$.signals[0]")]
    public void An_unknown_root_is_invalid(string path)
    {
        Assert.Null(SagaDefinitionJson.Read("made", 1, JsonOf(path, "one", "paid"), out var problems));
        Assert.StartsWith("step 'last': input: ", Assert.Single(problems), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("$", "$")]
    [InlineData("$5 [net]", "$5 [net]")]
    [InlineData("$$[0]", "$[0]")]
    [InlineData("$$.input.lines[*]", "$.input.lines[*]")]
    public void A_text_stays_a_text(string template, string text)
    {
        var definition = Define(template);
        Assert.Empty(definition.FindUnsupportedPaths());
        Assert.Equal(text, JsonElement.Parse(InputOf(definition, Document, hasExtendedPaths: true)).GetString());
    }

    [Fact]
    public void Every_value_of_a_random_document_is_found_by_its_path()
    {
        var random = new Random(1);
        for (var round = 0; round < Effort.Of(30, 3_000); round++)
        {
            var leaves = new List<string>();
            var document = Grow(random, "", depth: 4, leaves).ToJsonString();
            for (var leaf = 0; leaf < leaves.Count; leaf++)
                Assert.Equal($"{leaf}", InputOf(Define(Roots[round % 3] + leaves[leaf]), document, true));
        }
    }

    /// <summary>Those releases refuse a row with a member that they do not know.</summary>
    [Fact]
    public void A_saga_without_extended_paths_starts_with_the_row_of_earlier_releases()
    {
        var row =
            """{"event":"started","id":"s","definition":"made","version":1,"input":1,"""
            + """ "at":"2026-01-01T00:00:00+00:00"}""";

        var started = Assert.IsType<SagaEvent.Started>(SagaJson.Decode(Encoding.UTF8.GetBytes(row)));

        Assert.False(started.HasExtendedPaths);
        Assert.True(JsonElement.DeepEquals(JsonElement.Parse(row), JsonElement.Parse(SagaJson.Encode(started))));
    }

    /// <summary>A leaf is its own place in <paramref name="leaves"/>, which has its path.</summary>
    private static JsonNode Grow(Random random, string path, int depth, List<string> leaves)
    {
        var children = Enumerable.Range(0, random.Next(1, 4));
        switch (depth == 0 ? 0 : random.Next(5))
        {
            case 0:
                leaves.Add(path);
                return leaves.Count - 1;
            case 1 or 2:
                return new JsonArray([.. children.Select(i => Grow(random, $"{path}[{i}]", depth - 1, leaves))]);
            default:
                return new JsonObject(
                    children.Select(i =>
                        KeyValuePair.Create($"m{i}", (JsonNode?)Grow(random, $"{path}.m{i}", depth - 1, leaves))
                    )
                );
        }
    }

    private static SagaDefinition Define(string path, string step = "one", string signal = "paid")
    {
        var definition = SagaDefinitionJson.Read("made", 1, JsonOf(path, step, signal), out var problems);
        Assert.Empty(problems);
        return definition!;
    }

    private static byte[] JsonOf(string path, string step, string signal) =>
        Encoding.UTF8.GetBytes(
            $$"""
            {"steps":[{"name":"{{step}}","service":"s","action":"do","compensation":"undo"},
                      {"name":"last","service":"s","action":"do","compensation":"undo","waitFor":"{{signal}}",
                       "input":{{JsonSerializer.Serialize(path)}}}]}
            """
        );

    /// <summary>The input of the last step, if the document is the value of every root.</summary>
    private static string InputOf(SagaDefinition definition, string document, bool hasExtendedPaths)
    {
        var (value, first) = (JsonElement.Parse(document), definition.Steps[0].Name);
        SagaEvent[] log =
        [
            new SagaEvent.Started(Now, "s", "made", 1, value) { HasExtendedPaths = hasExtendedPaths },
            new SagaEvent.StepScheduled(Now, first, value),
            new SagaEvent.StepCompleted(Now, first, value),
            new SagaEvent.SignalReceived(Now, definition.Steps[1].WaitFor!, value),
        ];
        var state = SagaState.Of(definition, log.Select(row => SagaJson.Decode(SagaJson.Encode(row))));
        var append = Assert.IsType<SagaAction.Append>(
            Assert.Single(SagaMachine.Next(state, Now, new HashSet<string>()))
        );
        return Assert.IsType<SagaEvent.StepScheduled>(append.Row).Input.GetRawText();
    }
}
