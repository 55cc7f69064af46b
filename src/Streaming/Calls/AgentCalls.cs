using System.Collections.Concurrent;
using GrainDb.Providers.Batches;
using GrainDb.Providers.Cache;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Streams;

namespace GrainDb.Providers.Calls;

/// <summary>
/// Takes part in the calls from and to the pulling agents of GrainDb's streams. Orleans tells a cache neither whose
/// cursor it opens nor whether a delivery succeeded, and the calls show both.
/// </summary>
/// <remarks>It must be the silo's first filter, so that it runs in the turn in which the agent makes a call.</remarks>
internal sealed class AgentCalls(IServiceProvider services) : IOutgoingGrainCallFilter
{
    public const string Consumer = "Orleans.Streams.IStreamConsumerExtension";

    private const string Producer = "Orleans.Streams.IStreamProducerExtension";
    private const int MostNotices = 120;

    private static readonly TimeSpan NoticePause = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<GrainId, bool> _agents = [];
    private readonly ConcurrentDictionary<string, bool> _providers = new(StringComparer.Ordinal);

    /// <summary>Resolved late: Orleans makes its filters before the services that need grain references.</summary>
    private DeepCopier Copier => field ??= services.GetRequiredService<DeepCopier>();

    public IEnumerable<string> Providers => _providers.Keys;

    public void AddProvider(string name) => _providers[name] = true;

    /// <summary>Only an agent calls this, when it takes a queue.</summary>
    public void AddCallingAgent() =>
        _agents[services.GetRequiredService<IGrainContextAccessor>().GrainContext.GrainId] = true;

    public Task Invoke(IOutgoingGrainCallContext context) =>
        (context.InterfaceName, context.MethodName) switch
        {
            (Consumer, "GetSequenceToken") when context.SourceId is { } caller && _agents.ContainsKey(caller) =>
                AnswerHandshake(context),
            (Consumer, "DeliverBatch")
                when EventBatch.PartsOf<Offer>(context.Request.GetArgument(2)) is { Count: > 0 } offers => DeliverAsync(
                context,
                offers
            ),
            (Producer, "AddSubscriber")
                when context.Request.GetArgument(1) is QualifiedStreamId stream
                    && _providers.ContainsKey(stream.ProviderName) => TellAgentAsync(context),
            _ => context.Invoke(),
        };

    /// <summary>
    /// The agent asks a new subscriber for its position, and these streams cannot be rewound, so it has none. Until a
    /// busy grain answered, it would have no cursor. One that cannot be activated would stop the whole queue.
    /// </summary>
    private static Task AnswerHandshake(IOutgoingGrainCallContext context)
    {
        context.Result = null!;
        return Task.CompletedTask;
    }

    private async Task DeliverAsync(IOutgoingGrainCallContext context, List<Offer> offers)
    {
        var (cursor, subscription) = (offers[0].Cursor!, ((GuidId)context.Request.GetArgument(0)!).Guid);
        offers.RemoveAll(offer => !StreamKeys.IsFor(offer.Row.Key, subscription));
        if (offers.Count == 0 || cursor.IsDisposed)
        {
            context.Result = null!;
            return;
        }

        var delivery = cursor.Begin(offers.ConvertAll(offer => offer.Row), subscription, context.TargetId);
        try
        {
            // Orleans does not copy a batch for a subscriber on this silo.
            var copies = offers.ConvertAll<IBatchContainer>(offer => Copier.Copy(offer.Batch)!);
            context.Request.SetArgument(2, copies is [var only] ? only : new BatchContainerBatch(copies));
            await context.Invoke();

            // With any other answer the subscriber has refused the batch, and the agent opens another cursor at it.
            if (context.Result is null)
                cursor.Delivered();
        }
        catch (ClientNotAvailableException exception) when (!context.TargetId.IsClient())
        {
            // The grain's handler has called a client. Orleans would take the grain for gone, and never call it again.
            delivery.Failure = new OrleansException($"A client has gone: {exception.Message}", exception);
            throw delivery.Failure;
        }
        catch (Exception exception)
        {
            delivery.Failure = exception;
            throw;
        }
    }

    /// <summary>
    /// Tells a stream's agent of a new subscriber. Orleans takes a failed connection for the agent's death, and lets
    /// the subscription succeed. An agent that lives would then delete events without asking that subscriber.
    /// </summary>
    private async Task TellAgentAsync(IOutgoingGrainCallContext context)
    {
        for (var notices = 1; ; notices++)
        {
            try
            {
                await context.Invoke();
                return;
            }
            catch (OrleansMessageRejectionException exception)
            {
                if (!await MayLiveAsync(context.TargetId))
                    throw;
                if (notices == MostNotices)
                    throw new OrleansException($"The agent {context.TargetId} cannot be reached.", exception);
                await Task.Delay(NoticePause);
            }
        }
    }

    /// <summary>A silo that was declared dead hears of no new silo, and cannot judge others.</summary>
    private async Task<bool> MayLiveAsync(GrainId agent)
    {
        if (!SystemTargetGrainId.TryParse(agent, out var target))
            return false;
        var (silo, oracle) = (target.GetSiloAddress(), services.GetRequiredService<ISiloStatusOracle>());
        if (oracle.GetApproximateSiloStatus(silo) is SiloStatus.None or SiloStatus.Joining)
            await services.GetRequiredService<IClusterMembershipService>().Refresh();
        return oracle.GetApproximateSiloStatus(silo) == SiloStatus.Active || oracle.CurrentStatus == SiloStatus.Dead;
    }
}
