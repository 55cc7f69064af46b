using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;

namespace GrainDb.Cluster.Tests.Wire;

public sealed class EnvelopeCodecTests : IDisposable
{
    private readonly ServiceProvider _services = new ServiceCollection().AddSerializer().BuildServiceProvider();

    public void Dispose() => _services.Dispose();

    [Fact]
    public void Letters_arrive_whole_whatever_objects_they_share()
    {
        const string Node = "node1";
        var (serializer, twice) = (_services.GetRequiredService<Serializer>(), Tuple.Create(Node, Node));
        var sent = new Envelope(Node, LettersOf([Node, twice, null, twice, 7, "other", Node]));

        var (arrived, behind) = serializer.Deserialize<(Envelope, string)>(serializer.SerializeToArray((sent, Node)));

        Assert.Equal(sent.Letters, arrived.Letters);
        Assert.Equal((Node, Node), (arrived.From, behind));
    }

    [Fact]
    public void Writing_allocates_no_dictionary_of_objects()
    {
        var serializer = _services.GetRequiredService<Serializer<Envelope>>();
        var envelope = new Envelope("node1", LettersOf(Enumerable.Range(0, 1000).Select(number => $"{number}")));
        var buffer = new byte[64 << 10];
        serializer.Serialize(envelope, buffer);

        var before = GC.GetAllocatedBytesForCurrentThread();
        serializer.Serialize(envelope, buffer);

        // Code that is not optimized yet makes one box for a letter.
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 32 * envelope.Letters.Length);
    }

    private static Letter[] LettersOf(IEnumerable<object?> bodies) =>
        [.. bodies.Select((body, ticket) => new Letter(LetterKind.Request, ticket, Range: 5, body))];
}
