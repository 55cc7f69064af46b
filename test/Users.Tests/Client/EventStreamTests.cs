using System.Text;
using GrainDb.Client.Http;

namespace GrainDb.Client.Tests;

public sealed class EventStreamTests
{
    private const string First = "id: 1\nevent: put\ndata: {}\n\n";

    /// <summary>A watch that went on from the cursor of such an event would lose its change.</summary>
    [Fact]
    public async Task An_event_that_is_cut_off_anywhere_does_not_count()
    {
        const string Second = "id: 2\nevent: delete\ndata: {\"key\":\"k\"}\n\n";

        for (var length = 0; length < Second.Length; length++)
            Assert.Equal(["1 put"], await ParseAsync(First + Second[..length]));
        Assert.Equal(["1 put", "2 delete"], await ParseAsync(First + Second));
    }

    [Fact]
    public async Task Comments_are_no_events() =>
        Assert.Equal(["1 put"], await ParseAsync($": cursor=0\n\n{First}: this node is stopping\n\n"));

    private static async Task<List<string>> ParseAsync(string text)
    {
        using var body = new MemoryStream(Encoding.UTF8.GetBytes(text));
        return await EventStream
            .Parse(body)
            .Select(each => $"{each.EventId} {each.EventType}")
            .ToListAsync(TestContext.Current.CancellationToken);
    }
}
