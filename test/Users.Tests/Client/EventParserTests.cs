using GrainDb.Client.Http;

namespace GrainDb.Client.Tests;

public sealed class EventParserTests
{
    [Fact]
    public void An_event_counts_with_the_empty_line_after_it()
    {
        Assert.Equal(
            [new ServerEvent("1", "put", "{}"), new ServerEvent("2", "delete", "{\n}")],
            Parse("id: 1", "event: put", "data: {}", "", "id:2", "event:delete", "data:{", "data:}", "")
        );
    }

    [Fact]
    public void An_event_that_broke_off_does_not_count() => Assert.Empty(Parse("id: 1", "event: put", "data: {}"));

    [Fact]
    public void Comments_and_unknown_fields_are_no_events() =>
        Assert.Empty(Parse(": this node is stopping", ": cursor=3", "retry: 5", "nothing", ""));

    private static List<ServerEvent> Parse(params string[] lines)
    {
        var parser = new EventParser();
        return [.. lines.Select(parser.Accept).OfType<ServerEvent>()];
    }
}
