using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using GrainDb.Providers.Batches;
using Microsoft.Extensions.Logging;

namespace GrainDb.Providers.Calls;

/// <summary>
/// Refuses a delivery that no handler takes, and keeps a repeated one from running handlers that have finished. A
/// delivery is repeated when it has failed, when its answer may be lost, and when its queue has moved.
/// </summary>
internal sealed partial class SubscriberCalls(ILogger<SubscriberCalls> logger) : IIncomingGrainCallFilter
{
    /// <summary>By the object that takes the calls. Each activation has its own, and so has a client.</summary>
    private readonly ConditionalWeakTable<object, Subscriptions> _byTarget = [];
    private readonly ConcurrentDictionary<(Type? Event, Type Handler), bool> _reportedTypes = [];

    public Task Invoke(IIncomingGrainCallContext context)
    {
        if (
            context is not { InterfaceName: OrleansStreams.Consumer, MethodName: OrleansStreams.DeliverBatch }
            || EventBatch.PartsOf<EventBatch>(context.Request.GetArgument(2)) is not { Count: > 0 } batches
        )
            return context.Invoke();

        return DeliverAsync(context, batches);
    }

    private async Task DeliverAsync(IIncomingGrainCallContext context, List<EventBatch> batches)
    {
        await _byTarget
            .GetOrCreateValue(context.Request.GetTarget()!)
            .Of((GuidId)context.Request.GetArgument(0)!)
            .DeliverAsync(context, batches);
        if (!batches.Exists(batch => batch.LeftOut is not null))
            return;
        batches.ForEach(ReportTypes);
        if (context.Result is null && OtherTypes.In(batches) is { } answer)
            context.Result = answer;
    }

    /// <summary>It is no error, because a stream may carry several types for different subscribers.</summary>
    private void ReportTypes(EventBatch batch)
    {
        foreach (var type in (batch.LeftOut ?? []).Select(index => batch.Stored.Events[index]?.GetType()))
        {
            if (_reportedTypes.TryAdd((type, batch.Handler!), true))
                LogOtherType(logger, batch.StreamId, batch.Handler!, type?.ToString() ?? "null");
        }
    }

    [LoggerMessage(
        9717,
        LogLevel.Warning,
        "A subscriber of the stream {Stream} takes {Handler}, so it does not get an event that is {Event}. If no "
            + "subscriber does, the event is listed as skipped. This is logged once for each pair of types"
    )]
    private static partial void LogOtherType(ILogger logger, StreamId stream, Type handler, string @event);

    /// <summary>Nothing says that a subscription has ended, so those that had no call for long are forgotten.</summary>
    private sealed class Subscriptions
    {
        private const int FewSubscriptions = 64;

        private readonly Dictionary<GuidId, HandledEvents> _handled = [];
        private int _tidyAt = FewSubscriptions;

        public HandledEvents Of(GuidId subscription)
        {
            if (_handled.TryGetValue(subscription, out var known))
                return known;

            if (_handled.Count >= _tidyAt)
            {
                foreach (var (old, _) in _handled.Where(each => each.Value.IsOld))
                    _handled.Remove(old);
                _tidyAt = Math.Max(FewSubscriptions, 2 * _handled.Count);
            }

            return _handled[subscription] = new();
        }
    }
}
