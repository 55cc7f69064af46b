using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Maintenance;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;
using Orleans.Runtime.Diagnostics;

namespace GrainDb.Grains.Ranges;

/// <summary>
/// Keeps one active grain for each leadership and each open replica of this node, and no other. Requests never wait
/// for that. The grains are exempt from Orleans' idle collection, which sees neither local requests nor envelopes.
/// </summary>
internal sealed class RoleActivations(
    NodeOptions node,
    RangeRoles roles,
    IGrainFactory grains,
    TimeProvider time,
    ILogger<RoleActivations> logger
) : BackgroundLoop(time, logger)
{
    private readonly ConcurrentDictionary<(RangeRole Role, RangeId Range), RoleActivation> _active = new();

    /// <summary>Orleans' events are those of the whole process, so one observer serves all its nodes.</summary>
    private static readonly Lazy<IDisposable> Subscription = new(Subscribe);

    protected override TimeSpan Period => TimeSpan.FromSeconds(1);

    /// <summary>Adds a grain whose key names its range and its node.</summary>
    /// <exception cref="PlacementUnavailableException">That is another node.</exception>
    public RoleActivation AddPinned(IGrainContext context, RangeRole role)
    {
        var key = ReplicaKey.Of(context);
        return key.Node == node.Name
            ? Add(context, role, key.Range)
            : throw new PlacementUnavailableException($"this is node {node.Name}, not {key.Node}");
    }

    public RoleActivation Add(IGrainContext context, RangeRole role, RangeId range)
    {
        var activation = _active[(role, range)] = new(context, role, range, roles);
        context
            .Deactivated.ConfigureAwait(false)
            .GetAwaiter()
            .UnsafeOnCompleted(() => _active.TryRemove(new((role, range), activation)));
        return activation;
    }

    public RoleActivation? Find(RangeRole role, RangeId range) => _active.GetValueOrDefault((role, range));

    protected override Task StartedAsync(CancellationToken cancellationToken)
    {
        try
        {
            _ = Subscription.Value;
        }
        catch (Exception exception) when (exception is TypeLoadException or MissingMemberException)
        {
            // Orleans may change these events in a minor version. A deactivation then only takes longer.
            ReportFailure(exception);
        }

        return Task.CompletedTask;
    }

    protected override Task RoundAsync(CancellationToken stopping)
    {
        foreach (var (_, activation) in _active)
            activation.Look();
        foreach (var (role, range) in roles.Held.Where(held => Find(held.Role, held.Range) is null))
        {
            var id = GrainId.Create(TypeOf(role), new ReplicaKey(range, node.Name).ToString());
            grains.GetGrain<IRoleGrain>(id).ActivateAsync().Ignore();
        }

        return Task.CompletedTask;
    }

    private static string TypeOf(RangeRole role) =>
        role switch
        {
            RangeRole.Leader => GrainTypes.Leader,
            RangeRole.Replica => GrainTypes.Replica,
            _ => GrainTypes.EventualReplica,
        };

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static IDisposable Subscribe() => GrainLifecycleEvents.AllEvents.Subscribe(new Deactivations());

    private sealed class Deactivations : IObserver<object>
    {
        public void OnNext(object value)
        {
            if (value is GrainLifecycleEvents.Deactivating { GrainContext.GrainInstance: RangeLeaderGrain grain } begun)
                grain.Activation?.OnDeactivating(begun.Reason);
        }

        public void OnError(Exception error) { }

        public void OnCompleted() { }
    }
}
