using System.Text;
using GrainDb.Engine.Queries;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace GrainDb.Engine.Tests.Queries;

public sealed class SortWarningsTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly Lines _log = new();
    private readonly SortWarnings _warnings;

    public SortWarningsTests() => _warnings = new(_time, _log);

    [Fact]
    public void An_order_near_a_limit_is_logged_once_an_hour_with_the_index_that_it_needs()
    {
        Note("light/", SortLoad.Light);
        Note("issues/", SortLoad.MuchTime);
        Note("issues/", SortLoad.MuchTime);
        _time.Advance(TimeSpan.FromHours(1));
        Note("issues/", SortLoad.ManyMatches);

        Assert.Collection(
            _log.All,
            line => Assert.Contains("half of its limit of time", line, StringComparison.Ordinal),
            line => Assert.Contains("half of its limit of 10 matches", line, StringComparison.Ordinal)
        );
        Assert.EndsWith("""{"prefix":"issues/","fields":[{"path":"$.a"}]}""", _log.All[0], StringComparison.Ordinal);
    }

    [Fact]
    public void Callers_can_neither_flood_the_log_with_prefixes_nor_break_its_lines()
    {
        for (var user = 0; user < 150; user++)
            Note($"users/{user}\n", SortLoad.ManyMatches);

        Assert.Equal(100, _log.All.Count);
        Assert.DoesNotContain('\n', _log.All[0]);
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

    private sealed class Lines : ILogger
    {
        public List<string> All { get; } = [];

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => All.Add(formatter(state, exception));
    }
}
