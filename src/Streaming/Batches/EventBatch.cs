using Orleans.Providers.Streams.Common;
using Orleans.Streams;

namespace GrainDb.Providers.Batches;

/// <summary>A row in one call to one subscriber.</summary>
/// <param name="Key">The row's key.</param>
/// <param name="Stored">Its value.</param>
/// <param name="SequenceToken">The token of its first event.</param>
[GenerateSerializer, Alias("graindb.event-batch")]
internal sealed record EventBatch(
    [property: Id(0)] string Key,
    [property: Id(1)] StoredBatch Stored,
    [property: Id(2)] StreamSequenceToken SequenceToken
) : IBatchContainer
{
    public StreamId StreamId => Stored.Stream;

    /// <summary>How many of the events this activation has handled in earlier calls. They are left out.</summary>
    [field: NonSerialized]
    public int Handled { get; set; }

    /// <summary>The index of the event that was given out last, until its taker asks for the next one.</summary>
    [field: NonSerialized]
    public int? InHandler { get; private set; }

    /// <summary>The receipt: Orleans asks for the events only if the subscription has a handler.</summary>
    [field: NonSerialized]
    public bool WasOpened { get; set; }

    /// <summary>Asked before each event. After false, no further one is given out.</summary>
    [field: NonSerialized]
    public Func<int, bool>? MayGive { get; set; }

    /// <summary>Whether the sender reads an answer that names <see cref="LeftOut"/>. Silos of 0.7.0 do not.</summary>
    [Id(3)]
    public bool AsksForOtherTypes { get; init; }

    /// <summary>The type that the subscription's handler takes, once it has asked for the events.</summary>
    [field: NonSerialized]
    public Type? Handler { get; private set; }

    /// <summary>
    /// The indexes of the events that have another type, also of those of earlier calls; null for none.
    /// </summary>
    [field: NonSerialized]
    public List<int>? LeftOut { get; private set; }

    /// <summary>The batches of a call. With <c>BatchContainerBatchSize</c>, Orleans sends several at once.</summary>
    public static List<T> PartsOf<T>(object? argument) =>
        argument switch
        {
            T one => [one],
            IBatchContainerBatch several => [.. several.BatchContainers.OfType<T>()],
            _ => [],
        };

    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>()
    {
        WasOpened = true;
        Handler = typeof(T);
        LeftOut = null;
        foreach (var (index, item) in Stored.Events.Index())
        {
            if (item is not T && (item is not null || default(T) is not null))
            {
                (LeftOut ??= []).Add(index);
                continue;
            }

            if (index < Handled)
                continue;
            if (MayGive?.Invoke(index) == false)
                break;
            InHandler = index;
            yield return new(
                (T)item!,
                new EventSequenceTokenV2(SequenceToken.SequenceNumber, SequenceToken.EventIndex + index)
            );
        }

        InHandler = null;
    }

    public bool ImportRequestContext()
    {
        if (Stored.Context is not { Count: > 0 } context)
            return false;
        RequestContextExtensions.Import(context);
        return true;
    }
}
