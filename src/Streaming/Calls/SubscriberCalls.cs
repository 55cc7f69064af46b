using System.Runtime.CompilerServices;
using GrainDb.Providers.Batches;

namespace GrainDb.Providers.Calls;

/// <summary>
/// Refuses a delivery that no handler takes, and keeps a repeated one from running handlers that have finished. A
/// delivery repeats a call that took longer than <c>ResponseTimeout</c>.
/// </summary>
internal sealed class SubscriberCalls : IIncomingGrainCallFilter
{
    /// <summary>By the object that takes the calls. Each activation has its own, and so has a client.</summary>
    private readonly ConditionalWeakTable<object, Subscriptions> _byTarget = [];

    public Task Invoke(IIncomingGrainCallContext context) =>
        context is { InterfaceName: OrleansStreams.Consumer, MethodName: OrleansStreams.DeliverBatch }
        && EventBatch.PartsOf<EventBatch>(context.Request.GetArgument(2)) is { Count: > 0 } batches
            ? _byTarget
                .GetOrCreateValue(context.Request.GetTarget()!)
                .Of((GuidId)context.Request.GetArgument(0)!)
                .DeliverAsync(context, batches)
            : context.Invoke();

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
