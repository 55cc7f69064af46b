using GrainDb.Providers.Rows;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Providers.Streams.Common;
using Orleans.Serialization;
using Orleans.Streams;

namespace GrainDb.Providers.Queues;

/// <summary>The queues of one stream provider. A batch of events is a row until it is delivered.</summary>
internal sealed class QueueAdapter(
    string name,
    RowTable table,
    Serializer serializer,
    SimpleQueueCacheOptions cache,
    ILoggerFactory logging
) : IQueueAdapterFactory, IQueueAdapter
{
    /// <summary>Stored keys name their queue, so this never changes.</summary>
    private const int Queues = 8;

    private readonly HashRingBasedStreamQueueMapper _mapper = new(new() { TotalQueueCount = Queues }, name);

    public string Name => name;

    public bool IsRewindable => false;

    public StreamProviderDirection Direction => StreamProviderDirection.ReadWrite;

    public IRows Database => table.Database;

    public Task<IQueueAdapter> CreateAdapter() => CreateAdapter(CancellationToken.None);

    public async Task<IQueueAdapter> CreateAdapter(CancellationToken cancellationToken)
    {
        await table.StartAsync(cancellationToken);
        return this;
    }

    public IQueueAdapterCache GetQueueAdapterCache() => new SimpleQueueAdapterCache(cache, name, logging);

    public IStreamQueueMapper GetStreamQueueMapper() => _mapper;

    public Task<IStreamFailureHandler> GetDeliveryFailureHandler(QueueId queueId) =>
        Task.FromResult<IStreamFailureHandler>(new NoOpStreamDeliveryFailureHandler());

    public IQueueAdapterReceiver CreateReceiver(QueueId queueId) =>
        new QueueReceiver(table, PrefixOf(queueId), serializer, logging.CreateLogger<QueueReceiver>());

    public async Task QueueMessageBatchAsync<T>(
        StreamId streamId,
        IEnumerable<T> events,
        StreamSequenceToken? token,
        Dictionary<string, object>? requestContext
    )
    {
        if (token is not null)
            throw new ArgumentException("The commit gives an event its sequence token.", nameof(token));
        await table.CommitAsync([await EncodeAsync(streamId, events, requestContext)], CancellationToken.None);
    }

    /// <summary>Serializes the events at once, and returns their row when its keyspace exists.</summary>
    public async Task<RowWrite> EncodeAsync<T>(
        StreamId stream,
        IEnumerable<T> events,
        Dictionary<string, object>? context
    )
    {
        var value = serializer.SerializeToArray(new StoredBatch(stream, [.. events.Cast<object>()], context));
        await table.PrepareAsync(CancellationToken.None);
        return table.Put($"{PrefixOf(_mapper.GetQueueForStream(stream))}{Guid.CreateVersion7():N}", value);
    }

    private string PrefixOf(QueueId queue) => $"{table.Root}{RowKey.Part(name)}/{queue.GetNumericId()}/";
}
