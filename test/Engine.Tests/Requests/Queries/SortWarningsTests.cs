using System.Text;
using GrainDb.Engine.Queries;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Queries;

public sealed class SortWarningsTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly FakeLogger _log = new();
    private readonly SortWarnings _warnings;

    public SortWarningsTests() => _warnings = new(_time, _log);

    private List<string> Lines => [.. _log.Collector.GetSnapshot().Select(entry => entry.Message)];

    [Fact]
    public void An_order_near_a_limit_is_logged_once_an_hour_with_the_index_that_it_needs()
    {
        Note("light/", SortLoad.Light);
        Note("issues/", SortLoad.MuchTime);
        Note("issues/", SortLoad.MuchTime);
        _time.Advance(TimeSpan.FromHours(1));
        Note("issues/", SortLoad.ManyMatches);

        Assert.Collection(
            Lines,
            line => Assert.Contains("half of its limit of time", line, StringComparison.Ordinal),
            line => Assert.Contains("half of its limit of 10 matches", line, StringComparison.Ordinal)
        );
        Assert.EndsWith("""{"prefix":"issues/","fields":[{"path":"$.a"}]}""", Lines[0], StringComparison.Ordinal);
    }

    [Fact]
    public void Callers_can_neither_flood_the_log_with_prefixes_nor_break_its_lines()
    {
        for (var user = 0; user < 150; user++)
            Note($"users/{user}\n", SortLoad.ManyMatches);

        Assert.Equal(100, Lines.Count);
        Assert.DoesNotContain('\n', Lines[0]);
    }

    private void Note(string prefix, SortLoad load) =>
        _warnings.Note(
            ParsedQuery.Of(
                new("shop") { Prefix = Encoding.UTF8.GetBytes(prefix), OrderBy = """{"path":"$.a"}"""u8.ToArray() }
            ),
            new() { Name = "shop" },
            load,
            maxMatches: 10
        );
}
