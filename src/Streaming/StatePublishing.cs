using GrainDb.Providers.Queues;
using GrainDb.Providers.Storage;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Core;
using Orleans.Streams;

namespace GrainDb.Providers;

/// <summary>Commits events together with a grain's state.</summary>
public static class StatePublishing
{
    /// <summary>
    /// Writes the state and publishes events in one transaction: both happen, or neither. After a failure, read the
    /// state again. Until then its writes are refused, because they would store the change without its events.
    /// </summary>
    /// <exception cref="InvalidOperationException">
    /// The state and the stream are not on one GrainDb database. Nothing was written.
    /// </exception>
    /// <exception cref="Orleans.Storage.InconsistentStateException">
    /// Another activation has changed the state.
    /// </exception>
    /// <exception cref="GrainDbStorageException">The database refused the write, or did not answer in time.</exception>
    public static Task WriteStateAndPublishAsync<TState, TEvent>(
        this IPersistentState<TState> state,
        IAsyncStream<TEvent> stream,
        params IEnumerable<TEvent> events
    ) => state.WriteStateAndPublishAsync(stream, events, CancellationToken.None);

    /// <summary>The same for one event, with a token.</summary>
    public static Task WriteStateAndPublishAsync<TState, TEvent>(
        this IPersistentState<TState> state,
        IAsyncStream<TEvent> stream,
        TEvent item,
        CancellationToken cancellationToken
    ) => state.WriteStateAndPublishAsync(stream, events: [item], cancellationToken);

    /// <summary>The same with a token. A cancelled write can still take effect.</summary>
    public static Task WriteStateAndPublishAsync<TState, TEvent>(
        this IPersistentState<TState> state,
        IAsyncStream<TEvent> stream,
        IEnumerable<TEvent> events,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(stream);
        ArgumentNullException.ThrowIfNull(events);
        var storage = Outbox.StorageOf(state);
        if (
            storage?.Services.GetKeyedService<IQueueAdapterFactory>(stream.ProviderName) is not QueueAdapter queues
            || queues.Database != storage.Database
        )
        {
            if (storage is not null)
                ((StateStorageBridge<TState>)state).Etag = Outbox.MustRead;
            throw new InvalidOperationException(
                $"The state's storage and the stream provider '{stream.ProviderName}' must both be of GrainDb, "
                    + "with equal connection strings or on the silo's own node."
            );
        }

        // The events can change after this call. If they cannot be serialized, the write must still fail in its turn.
        var row = queues.EncodeAsync(
            stream.StreamId,
            events,
            RequestContext.Entries.ToDictionary(StringComparer.Ordinal)
        );
        return Outbox.WriteAsync(state, row.WaitAsync, cancellationToken);
    }
}
