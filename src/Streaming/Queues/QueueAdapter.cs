using System.Diagnostics;
using GrainDb.Providers.Batches;
using GrainDb.Providers.Calls;
using GrainDb.Providers.Registration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Providers.Streams.Common;
using Orleans.Storage;
using Orleans.Streams;

namespace GrainDb.Providers.Queues;

/// <summary>The queues of one stream provider. A batch of events is a row until it is delivered.</summary>
/// <param name="name">The provider's name.</param>
/// <param name="rows">Null on a client without a connection string, which can only subscribe.</param>
/// <param name="host">The services of its silo or client.</param>
internal sealed class QueueAdapter(string name, StreamRows? rows, IServiceProvider host)
    : IQueueAdapterFactory,
        IQueueAdapter,
        IDisposable
{
    private readonly HashRingBasedStreamQueueMapper _mapper = StreamKeys.MapperOf(name);
    private readonly CancellationTokenSource _hostEnded = new();

    /// <summary>Null on a client.</summary>
    private ProviderParts? _parts;

    public string Name => name;

    public bool IsRewindable => false;

    public StreamProviderDirection Direction => StreamProviderDirection.ReadWrite;

    public StreamRows Rows =>
        rows
        ?? throw Databases.Wrong($"streams '{name}'", "this client has no ConnectionString, so it can only subscribe.");

    public async Task<IQueueAdapter> CreateAdapter()
    {
        if (rows is not null)
            await rows.Table.StartAsync(CancellationToken.None);
        if (host.GetService<ILocalSiloDetails>() is null)
            return this;

        _parts = new(name, Rows, host);
        var kinds = host.GetOptionsByName<StreamPubSubOptions>(name).PubSubType;
        if (kinds != StreamPubSubType.ImplicitOnly && OrleansStreams.IsInMemory(OrleansStreams.StorageOf(name, host)))
        {
            var isOwn = host.GetKeyedService<IGrainStorage>(name) is not null;
            _parts
                .LogOf(name)
                .SubscriptionsInMemory(name, isOwn ? name : ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME);
        }

        if (kinds != StreamPubSubType.ExplicitGrainBasedOnly)
            await StoreClassesAsync(_parts);
        return this;
    }

    /// <summary>It stays empty.</summary>
    public IQueueAdapterCache GetQueueAdapterCache() =>
        new SimpleQueueAdapterCache(new(), name, NullLoggerFactory.Instance);

    public IStreamQueueMapper GetStreamQueueMapper() => _mapper;

    public Task<IStreamFailureHandler> GetDeliveryFailureHandler(QueueId queueId) =>
        Task.FromResult(_parts!.FailureHandler);

    public IQueueAdapterReceiver CreateReceiver(QueueId queueId) =>
        new QueueReceiver(_parts!, queueId, _hostEnded.Token);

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

    /// <summary>A silo that ends without stopping its agents must leave no loop behind.</summary>
    public void Dispose()
    {
        if (!_hostEnded.IsCancellationRequested)
            _hostEnded.Cancel();
        _hostEnded.Dispose();
    }

    /// <summary>The silo's own node answers only once the silo is active, so the start cannot wait for it.</summary>
    private async Task StoreClassesAsync(ProviderParts parts)
    {
        var ended = _hostEnded.Token;
        if (!Rows.Table.IsOnOwnNode)
            await parts.Classes.StoreAsync(ended);
        Task.Run(StoreLaterAsync, ended).Ignore();

        async Task StoreLaterAsync()
        {
            var work = new QueueWork(parts.LogOf(Rows.Keys.Implicit), parts.Times, ended);
            var silo = host.GetRequiredService<ISiloStatusOracle>();
            while (silo.CurrentStatus != SiloStatus.Active)
                await Task.Delay(parts.Options.GetQueueMsgsTimerPeriod, ended);

            // Again for each silo that joins, and for a row that an operator has deleted.
            while (true)
            {
                var (version, since) = (parts.Classes.Version, Stopwatch.GetTimestamp());
                await work.UntilDoneAsync("store implicit subscriptions", parts.Classes.StoreAsync);
                while (version == parts.Classes.Version && Stopwatch.GetElapsedTime(since) < parts.Times.Rescan)
                    await Task.Delay(parts.Times.Retry, ended);
            }
        }
    }
}
