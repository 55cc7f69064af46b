using Orleans.Providers.Streams.Common;
using Orleans.Streams;

namespace GrainDb.Providers.Queues;

/// <summary>The value of a queue's row.</summary>
[GenerateSerializer, Alias("graindb.stored-batch")]
internal sealed record StoredBatch(
    [property: Id(0)] StreamId Stream,
    [property: Id(1)] List<object> Events,
    [property: Id(2)] Dictionary<string, object>? Context
);

/// <summary>A row on its way to the consumers.</summary>
/// <param name="Key">The row's key.</param>
/// <param name="Stored">Its value.</param>
/// <param name="SequenceToken">
/// Its version, and the index of its first event among the queue's events of that version.
/// </param>
[GenerateSerializer, Alias("graindb.event-batch")]
internal sealed record EventBatch(
    [property: Id(0)] string Key,
    [property: Id(1)] StoredBatch Stored,
    [property: Id(2)] StreamSequenceToken SequenceToken
) : IBatchContainer
{
    public StreamId StreamId => Stored.Stream;

    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>() =>
        Stored
            .Events.Index()
            .Where(each => each.Item is T || (each.Item is null && default(T) is null))
            .Select(each => new Tuple<T, StreamSequenceToken>(
                (T)each.Item,
                new EventSequenceTokenV2(SequenceToken.SequenceNumber, SequenceToken.EventIndex + each.Index)
            ));

    public bool ImportRequestContext()
    {
        if (Stored.Context is not { Count: > 0 } context)
            return false;
        RequestContextExtensions.Import(context);
        return true;
    }
}
