using GrainDb.Providers.Batches;
using Orleans.Streams;

namespace GrainDb.Providers.Cache;

/// <summary>
/// A row as Orleans' agent sees it. It never leaves the agent: <c>AgentCalls</c> puts a copy of its value into each
/// call. It keeps that value, also if the cache drops it meanwhile.
/// </summary>
/// <param name="row">The row.</param>
/// <param name="cursor">The cursor that gave it out; null if it only tells the agent of its stream.</param>
internal sealed class Offer(CachedRow row, Cursor? cursor = null) : IBatchContainer
{
    public CachedRow Row => row;

    public Cursor? Cursor => cursor;

    public EventBatch? Batch { get; } = row.Value is { } value ? new(row.Key, value, row.Token) : null;

    public StreamId StreamId => row.Stream;

    public StreamSequenceToken SequenceToken => row.Token;

    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>() => Batch?.GetEvents<T>() ?? [];

    public bool ImportRequestContext() => Batch?.ImportRequestContext() ?? false;
}
