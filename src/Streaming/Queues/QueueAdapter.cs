using System.Collections.Concurrent;
using GrainDb.Providers.Batches;
using GrainDb.Providers.Calls;
using GrainDb.Providers.Registration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Streams;

namespace GrainDb.Providers.Queues;

/// <summary>The queues of one stream provider. A batch of events is a row until it is delivered.</summary>
/// <param name="name">The provider's name.</param>
/// <param name="rows">Null on a client without a connection string, which can only subscribe.</param>
/// <param name="host">The services of its silo or client.</param>
internal sealed class QueueAdapter(string name, StreamRows? rows, IServiceProvider host)
    : IQueueAdapterFactory,
        IQueueAdapter,
        IQueueAdapterCache
{
    private readonly HashRingBasedStreamQueueMapper _mapper = StreamKeys.MapperOf(name);
    private readonly AgentRestart _restart = new(name, host);

    /// <summary>An agent asks for a queue's cache and for its receiver, in two calls.</summary>
    private readonly ConcurrentDictionary<QueueId, QueueReceiver> _halfTaken = [];

    public string Name => name;

    public bool IsRewindable => false;

    public StreamProviderDirection Direction => StreamProviderDirection.ReadWrite;

    public StreamRows Rows =>
        rows
        ?? throw Databases.Wrong($"streams '{name}'", "this client has no ConnectionString, so it can only subscribe.");

    public async Task<IQueueAdapter> CreateAdapter()
    {
        host.GetService<AgentCalls>()?.AddProvider(name);
        if (rows is not null)
            await rows.Table.StartAsync(CancellationToken.None);
        return this;
    }

    public IQueueAdapterCache GetQueueAdapterCache() => this;

    public IStreamQueueMapper GetStreamQueueMapper() => _mapper;

    public Task<IStreamFailureHandler> GetDeliveryFailureHandler(QueueId queueId) =>
        Task.FromResult(
            host.GetKeyedService<IStreamFailureHandler>(name)
                ?? host.GetService<IStreamFailureHandler>()
                ?? new NoOpStreamDeliveryFailureHandler()
        );

    public IQueueCache CreateQueueCache(QueueId queueId)
    {
        host.GetRequiredService<AgentCalls>().AddCallingAgent();
        return ReceiverOf(queueId).Cache;
    }

    public IQueueAdapterReceiver CreateReceiver(QueueId queueId) => ReceiverOf(queueId);

    public async Task QueueMessageBatchAsync<T>(
        StreamId streamId,
        IEnumerable<T> events,
        StreamSequenceToken? token,
        Dictionary<string, object>? requestContext
    )
    {
        if (token is not null)
            throw new ArgumentException("The commit gives an event its sequence token.", nameof(token));
        var producer = host.GetService<IGrainContextAccessor>()?.GrainContext?.GrainId;
        var row = await Rows.EncodeAsync(streamId, events, requestContext);
        try
        {
            await Rows.Table.CommitAsync([row], CancellationToken.None);
        }
        catch (GrainDbStorageException exception)
        {
            throw exception.About(
                $"Events of {(producer is { } id && !id.IsClient() ? $"grain {id}" : "a client")} for the stream "
                    + $"{streamId}, of {row.Value?.Bytes.Length} bytes"
            );
        }
    }

    private QueueReceiver ReceiverOf(QueueId queue)
    {
        if (_halfTaken.TryRemove(queue, out var known))
            return known;

        var log = new QueueLog(Rows.Keys.RowsOf(queue), host.GetRequiredService<ILogger<QueueReceiver>>());
        var receiver = _halfTaken[queue] = new(
            Rows,
            queue,
            host.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId,
            Math.Max(1, host.GetOptionsByName<SimpleQueueCacheOptions>(name).CacheSize),
            host.GetOptionsByName<GrainDbStreamOptions>(name).Times,
            log
        );
        host.GetRequiredService<QueueMetrics>().Add(name, queue, receiver);
        _restart.WatchAsync(receiver, log).Ignore();
        return receiver;
    }
}
