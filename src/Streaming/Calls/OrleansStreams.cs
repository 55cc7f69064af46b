using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace GrainDb.Providers.Calls;

/// <summary>All that this package uses of Orleans' internal types. A silo does not start without them.</summary>
internal sealed class OrleansStreams
{
    public const string Consumer = "Orleans.Streams.IStreamConsumerExtension";
    public const string DeliverBatch = "DeliverBatch";

    private readonly IGrainFactory _grains;
    private readonly Type _consumer = Find(Consumer);
    private readonly Func<object, object?[], Task> _deliver;
    private readonly Func<object, object?[], Task> _fail;
    private readonly PropertyInfo _answer;
    private readonly PropertyInfo _subscriptions;

    public OrleansStreams(IServiceProvider host)
    {
        _grains = host.GetRequiredService<IGrainFactory>();
        var deliver = Find(_consumer, DeliverBatch, typeof(GuidId), typeof(QualifiedStreamId), typeof(IBatchContainer));
        _deliver = CallOf(deliver);
        _fail = CallOf(Find(_consumer, "ErrorInStream", typeof(GuidId), typeof(Exception)));
        _answer = deliver.ReturnType.GetProperty("Result") ?? throw Missing("the answer of DeliverBatch");
        _subscriptions = State.GetProperty("Consumers") ?? throw Missing("Consumers");

        var runtime = Find("Orleans.Streams.IStreamProviderRuntime");
        Explicit = PubSubOf(StreamPubSubType.ExplicitGrainBasedOnly);
        Implicit = PubSubOf(StreamPubSubType.ImplicitOnly);

        IStreamPubSub PubSubOf(StreamPubSubType type) =>
            (IStreamPubSub)
                Find(runtime, "PubSub", typeof(StreamPubSubType)).Invoke(host.GetRequiredService(runtime), [type])!;
    }

    /// <summary>The type of the state with a stream's subscriptions.</summary>
    public Type State { get; } = Find("Orleans.Streams.PubSubGrainState");

    /// <summary>Calls the grain that writes that state.</summary>
    public IStreamPubSub Explicit { get; }

    /// <summary>Answers from the classes of the running silos, without a call.</summary>
    public IStreamPubSub Implicit { get; }

    public IEnumerable<PubSubSubscriptionState> SubscriptionsIn(object? state) =>
        state is null ? [] : (IEnumerable<PubSubSubscriptionState>)_subscriptions.GetValue(state)!;

    /// <summary>
    /// A handle that was stored under a rewindable provider answers with a token, and wants the batch again with it.
    /// If it then gives the same token, it has had the batch.
    /// </summary>
    public async Task DeliverAsync(GrainId to, Guid subscription, QualifiedStreamId stream, IBatchContainer batch)
    {
        batch.ImportRequestContext();
        for (object? sent = null; ; )
        {
            var call = _deliver(ConsumerOf(to), [GuidId.GetGuidId(subscription), stream, batch, sent]);
            await call;
            if (_answer.GetValue(call) is not { } token || token.Equals(sent))
                return;
            sent = token;
        }
    }

    public Task TellErrorAsync(GrainId to, Guid subscription, Exception error) =>
        _fail(ConsumerOf(to), [GuidId.GetGuidId(subscription), error]);

    /// <summary>Parameters that a later Orleans has added get their defaults.</summary>
    private static Func<object, object?[], Task> CallOf(MethodInfo method)
    {
        var (invoker, count) = (MethodInvoker.Create(method), method.GetParameters().Length);
        return (target, arguments) =>
        {
            Array.Resize(ref arguments, count);
            return (Task)invoker.Invoke(target, arguments.AsSpan())!;
        };
    }

    private static Type Find(string name) => typeof(IStreamPubSub).Assembly.GetType(name) ?? throw Missing(name);

    private static MethodInfo Find(Type type, string name, params Type[] first) =>
        Array.Find(type.GetMethods(), method =>
            method.Name == name
            && method.GetParameters().Take(first.Length).Select(each => each.ParameterType).SequenceEqual(first)
        ) ?? throw Missing($"{type.Name}.{name}");

    private static NotSupportedException Missing(string what) =>
        new($"This version of Orleans lacks {what}, and needs a newer GrainDb.Orleans.Streaming.");

    private object ConsumerOf(GrainId grain) => _grains.GetGrain(grain).AsReference(_consumer);
}
