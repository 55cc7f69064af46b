using System.Collections;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Core;
using Orleans.Metadata;
using Orleans.Providers;
using Orleans.Storage;
using Orleans.Streams;

namespace GrainDb.Providers.Calls;

/// <summary>All that this package uses of Orleans' internal types. A silo does not start without them.</summary>
internal sealed class OrleansStreams
{
    public const string Consumer = "Orleans.Streams.IStreamConsumerExtension";
    public const string DeliverBatch = "DeliverBatch";

    private static readonly FieldInfo? Handles = FieldOf("StreamConsumerExtension", "allStreamObservers");
    private static readonly FieldInfo? RendezvousState = FieldOf("PubSubRendezvousGrain", "_storage");

    private readonly IGrainFactory _grains;

    /// <summary>Orleans would work it out anew for each reference.</summary>
    private readonly GrainInterfaceType _consumer;
    private readonly IGrainReferenceRuntime _runtime;

    /// <summary>The class that Orleans has generated for the requests of <see cref="DeliverBatch"/>.</summary>
    private readonly Type _delivery;
    private readonly Func<object, object?[], Task> _probe;
    private readonly Func<object, object?[], Task> _fail;
    private readonly PropertyInfo _subscriptions;

    public OrleansStreams(IServiceProvider host)
    {
        if (Handles is null || RendezvousState is null)
            throw Missing("allStreamObservers or _storage");
        _grains = host.GetRequiredService<IGrainFactory>();
        var consumer = Find(Consumer);
        _consumer = host.GetRequiredService<GrainInterfaceTypeResolver>().GetGrainInterfaceType(consumer);
        var deliver = Find(consumer, DeliverBatch, typeof(GuidId), typeof(QualifiedStreamId), typeof(IBatchContainer));
        (_runtime, _delivery) = (host.GetRequiredService<IGrainReferenceRuntime>(), RequestOf(deliver));
        _probe = CallOf(Find(consumer, "GetSequenceToken", typeof(GuidId)));
        _fail = CallOf(Find(consumer, "ErrorInStream", typeof(GuidId), typeof(Exception)));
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

    /// <summary>Orleans chooses the storage of a provider's subscriptions in this way.</summary>
    public static IGrainStorage StorageOf(string provider, IServiceProvider host) =>
        host.GetKeyedService<IGrainStorage>(provider)
        ?? host.GetRequiredKeyedService<IGrainStorage>(ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME);

    /// <summary>That storage loses states with a silo, and then only their grains still have them.</summary>
    public static bool IsInMemory(IGrainStorage storage) =>
        storage.GetType().FullName == "Orleans.Storage.MemoryGrainStorage";

    public static IStorage StateOf(object rendezvous) => (IStorage)RendezvousState!.GetValue(rendezvous)!;

    /// <summary>The handle that takes a subscription's events now; null for none.</summary>
    public static object? HandleOf(object consumer, object subscription) =>
        (Handles?.GetValue(consumer) as IDictionary)?[subscription];

    public IEnumerable<PubSubSubscriptionState> SubscriptionsIn(object? state) =>
        state is null ? [] : (IEnumerable<PubSubSubscriptionState>)_subscriptions.GetValue(state)!;

    /// <summary>
    /// A handle that was stored under a rewindable provider answers with a token, and wants the batch again with it.
    /// If it then gives the same token, it has had the first row, and has not looked at the others.
    /// </summary>
    /// <returns>The events that do not have the handler's type; null for none.</returns>
    public async Task<OtherTypes?> DeliverAsync(
        GrainId to,
        Guid subscription,
        QualifiedStreamId stream,
        List<IBatchContainer> rows,
        TimeSpan timeout,
        CancellationToken abandoned
    )
    {
        for (object? sent = null; rows.Count > 0; )
        {
            var batch = rows is [var only] ? only : new BatchContainerBatch(rows);
            batch.ImportRequestContext();
            var request = (IRequest)Activator.CreateInstance(_delivery)!;
            request.SetArgument(0, GuidId.GetGuidId(subscription));
            request.SetArgument(1, stream);
            request.SetArgument(2, batch);
            request.SetArgument(3, sent!);
            var timed = new TimedRequest(request, timeout, abandoned);
            var answer = await _runtime.InvokeMethodAsync<object>(ConsumerOf(to), timed, request.Options);
            if (answer is null or OtherTypes)
                return (OtherTypes?)answer;
            (rows, sent) = (answer.Equals(sent) ? rows[1..] : rows, answer);
        }

        return null;
    }

    /// <summary>
    /// A call that changes nothing, and waits for its turn as a delivery does. It has the request context of the batch,
    /// which the user's call filters may demand.
    /// </summary>
    public async Task ProbeAsync(GrainId to, Guid subscription, IBatchContainer batch)
    {
        batch.ImportRequestContext();
        await _probe(ConsumerOf(to), [GuidId.GetGuidId(subscription)]);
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

    private static Type RequestOf(MethodInfo method) =>
        Array.Find(method.Module.GetTypes(), type =>
            type.Name.StartsWith($"Invokable_{method.DeclaringType!.Name}_", StringComparison.Ordinal)
            && Activator.CreateInstance(type) is IRequest request
            && request.GetMethod() == method
        ) ?? throw Missing($"the request of {method.Name}");

    private static FieldInfo? FieldOf(string type, string name) =>
        typeof(IStreamPubSub)
            .Assembly.GetType($"Orleans.Streams.{type}")
            ?.GetField(name, BindingFlags.Instance | BindingFlags.NonPublic);

    private static Type Find(string name) => typeof(IStreamPubSub).Assembly.GetType(name) ?? throw Missing(name);

    private static MethodInfo Find(Type type, string name, params Type[] first) =>
        Array.Find(type.GetMethods(), method =>
            method.Name == name
            && method.GetParameters().Take(first.Length).Select(each => each.ParameterType).SequenceEqual(first)
        ) ?? throw Missing($"{type.Name}.{name}");

    private static NotSupportedException Missing(string what) =>
        new($"This version of Orleans lacks {what}, and needs a newer GrainDb.Orleans.Streaming.");

    private GrainReference ConsumerOf(GrainId grain) => (GrainReference)_grains.GetGrain(grain, _consumer);
}
