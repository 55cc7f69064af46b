using GrainDb.Providers.Calls;
using GrainDb.Providers.Rows;
using GrainDb.Providers.Storage;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Core.Internal;
using Orleans.Providers;
using Orleans.Storage;

namespace GrainDb.Providers.Subscribers;

/// <summary>
/// Reads subscriptions from their storage, past the grain that writes them. Requires its queue's scheduler.
/// </summary>
internal abstract class ExplicitSubscribers
{
    public static ExplicitSubscribers Create(string provider, IServiceProvider host, CancellationToken stopping) =>
        (ExplicitSubscribers)
            Activator.CreateInstance(
                typeof(ExplicitSubscribers<>).MakeGenericType(host.GetRequiredService<OrleansStreams>().State),
                provider,
                host,
                stopping
            )!;

    public abstract Task<Subscriber[]> ReadAsync(QualifiedStreamId stream);

    /// <summary>
    /// A second activation of the grain with the subscriptions can store one that the first does not know. Nobody can
    /// then resume or end it. If so, this deactivates that grain, and then the subscriber.
    /// </summary>
    public abstract Task RevealAsync(QualifiedStreamId stream, Subscriber subscriber);
}

/// <typeparam name="TState">Orleans' internal class of the state.</typeparam>
internal sealed class ExplicitSubscribers<TState> : ExplicitSubscribers
    where TState : new()
{
    private const string StateName = "PubSubRendezvousGrain";
    private const int StreamsOfOneRead = 128;
    private const int SingleReadsAtOnce = 8;
    private const int MaxDecodedSubscribers = 16_384;

    private readonly OrleansStreams _orleans;
    private readonly IGrainFactory _grains;
    private readonly IGrainStorage _storage;
    private readonly CancellationToken _stopping;
    private readonly SharedRead<Dictionary<string, Row>?> _rows;
    private readonly ReadLimit _singleReads = new(SingleReadsAtOnce);

    /// <summary>Saves only the decoding: an entry counts if a new read has found its version.</summary>
    private readonly Dictionary<string, (string Version, Subscriber[] Subscribers)> _decoded = [];
    private int _decodedSubscribers;

    public ExplicitSubscribers(string provider, IServiceProvider host, CancellationToken stopping)
    {
        (_orleans, _grains) = (host.GetRequiredService<OrleansStreams>(), host.GetRequiredService<IGrainFactory>());
        (_stopping, _rows) = (stopping, new(StreamsOfOneRead, TryReadRowsAsync));

        // Orleans chooses the grain's storage in this way.
        _storage = host.GetKeyedService<IGrainStorage>(provider)
            ?? host.GetRequiredKeyedService<IGrainStorage>(ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME);
    }

    public override async Task<Subscriber[]> ReadAsync(QualifiedStreamId stream)
    {
        if (
            _storage is GrainDbGrainStorage own
            && own.Format.KeyOf(GrainOf(stream), StateName) is var key
            && await _rows.JoinAsync(key) is { } rows
        )
        {
            if (rows.TryGetValue(key, out var row))
                return StateFormat.IsState(row.Value) ? Decode(own.Format, row) : [];
            if (!own.Migration.IsOn)
                return [];
        }

        return await _singleReads.RunAsync(() => ReadAloneAsync(stream), _stopping);
    }

    public override async Task RevealAsync(QualifiedStreamId stream, Subscriber subscriber)
    {
        // In this order, a subscription that has just ended is not taken for a hidden one.
        var known = await _orleans.Explicit.GetAllSubscriptions(stream, subscriber.Grain);
        if (
            known.Exists(each => each.SubscriptionId == subscriber.Id)
            || !(await ReadAsync(stream)).Contains(subscriber)
        )
            return;
        foreach (var grain in new[] { GrainOf(stream), subscriber.Grain }.Where(each => !each.IsClient()))
            await _grains.GetGrain(grain).AsReference<IGrainManagementExtension>().DeactivateOnIdle();
    }

    private static GrainId GrainOf(QualifiedStreamId stream) => GrainId.Create("pubsubrendezvous", stream.ToString());

    /// <summary>Null after a failure. Each stream then reads alone, so that one range or size stops no other.</summary>
    private async Task<Dictionary<string, Row>?> TryReadRowsAsync(List<string> keys)
    {
        try
        {
            return await ((GrainDbGrainStorage)_storage).Format.Table.GetManyAsync(keys, _stopping);
        }
        catch (GrainDbStorageException)
        {
            return null;
        }
    }

    private async Task<Subscriber[]> ReadAloneAsync(QualifiedStreamId stream)
    {
        var state = new GrainState<TState>(new());
        await _storage.ReadStateAsync(StateName, GrainOf(stream), state);
        var stored = SubscribersIn(state.State);
        if (_storage.GetType().FullName != "Orleans.Storage.MemoryGrainStorage")
            return stored;

        // That storage loses states with a silo, and then only the grain still has them.
        var known = await _orleans.Explicit.GetAllSubscriptions(stream);
        return
        [
            .. stored.Union(
                known.Select(each => new Subscriber(each.SubscriptionId, each.GrainId) { IsFilterLost = true })
            ),
        ];
    }

    private Subscriber[] Decode(StateFormat format, Row row)
    {
        if (_decoded.TryGetValue(row.Key, out var known) && known.Version == row.Version)
            return known.Subscribers;
        if (_decodedSubscribers > MaxDecodedSubscribers)
        {
            _decoded.Clear();
            _decodedSubscribers = 0;
        }

        var subscribers = SubscribersIn(format.Decode<TState>(row.Value));
        _decoded[row.Key] = (row.Version, subscribers);
        _decodedSubscribers += Math.Max(1, subscribers.Length);
        return subscribers;
    }

    private Subscriber[] SubscribersIn(TState? state) =>
        [
            .. _orleans
                .SubscriptionsIn(state)
                .Where(each => !each.IsFaulted)
                .Select(each => new Subscriber(each.SubscriptionId.Guid, each.Consumer) { Filter = each.FilterData }),
        ];
}
