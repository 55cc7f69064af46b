using System.Runtime.CompilerServices;
using Orleans.CodeGeneration;
using Orleans.Serialization.Invocation;

namespace GrainDb.Grains.Placement.Links;

/// <summary>
/// Makes calls from other regions in this one. They are never sent on, so two regions that disagree about a grain's
/// home cannot pass a call back and forth.
/// </summary>
internal sealed class ArrivedCalls(IGrainFactory grains, IGrainReferenceRuntime runtime)
{
    private readonly ConditionalWeakTable<IInvokable, RemoteCall> _arrived = [];

    /// <summary>Whether a call to a grain that is not pinned came from another region.</summary>
    public bool Contains(IInvokable request) => _arrived.TryGetValue(request, out _);

    public Task<object?> CallAsync(RemoteCall call, CancellationToken cancellationToken)
    {
        var request = (IInvokable)call.Request;
        if (PinnedGrainDirectory.NodeOf(call.Grain) is null)
            _arrived.Add(request, call);

        // Orleans does not serialize tokens.
        for (var index = 0; request.IsCancellable && index < request.GetArgumentCount(); index++)
        {
            if (request.GetArgument(index) is CancellationToken)
                request.SetArgument(index, cancellationToken);
        }

        return runtime
            .InvokeMethodAsync<object>(
                (GrainReference)grains.GetGrain(call.Grain, call.Interface),
                request,
                InvokeMethodOptions.None
            )
            .AsTask();
    }
}
