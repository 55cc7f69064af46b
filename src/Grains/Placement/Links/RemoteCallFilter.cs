using System.Collections.Frozen;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization.Invocation;

namespace GrainDb.Grains.Placement.Links;

/// <summary>
/// Sends calls for grains of other regions over the links. So callers use the same grain contracts wherever a node is.
/// </summary>
/// <remarks>
/// It gets its parts at the first call, because they need Orleans' grain factory, which needs this filter.
/// </remarks>
internal sealed class RemoteCallFilter(
    RemoteNodes remote,
    IOptions<SiloMessagingOptions> messaging,
    IServiceProvider services
) : IOutgoingGrainCallFilter
{
    private LiveNodes Live => field ??= services.GetRequiredService<LiveNodes>();

    private RegionLinks Links => field ??= services.GetRequiredService<RegionLinks>();

    private ArrivedCalls Arrived => field ??= services.GetRequiredService<ArrivedCalls>();

    private FrozenDictionary<GrainType, IGrainHomes> Homes =>
        field ??= services.GetServices<IGrainHomes>().ToFrozenDictionary(homes => homes.Type);

    public Task Invoke(IOutgoingGrainCallContext context) =>
        !remote.All.IsEmpty && NodeFor(context) is { } node && Live.IsRemote(node)
            ? SendAsync(context, node)
            : context.Invoke();

    private string? NodeFor(IOutgoingGrainCallContext context) =>
        PinnedGrainDirectory.NodeOf(context.TargetId)
        ?? (
            Homes.TryGetValue(context.TargetId.Type, out var homes) && !Arrived.Contains(context.Request)
                ? homes.NodeFor(context.TargetId)
                : null
        );

    private async Task SendAsync(IOutgoingGrainCallContext context, string node)
    {
        if (Live.UnreachableRegionOf(node) is { } region)
            throw PlacementUnavailableException.OfRegion(region);
        var link = Links.Find(node) ?? throw new PlacementUnavailableException($"node {node} is down");
        var request = context.Request;
        var timeout = request.GetDefaultResponseTimeout() ?? messaging.Value.ResponseTimeout;
        var result = await link.CallAsync(
                new RemoteCall(context.TargetId, context.InterfaceType, request),
                timeout,
                request.GetCancellationToken()
            )
            .ConfigureAwait(false);
        context.Response = result is null ? Response.Completed : Response.FromResult(result);
    }
}
