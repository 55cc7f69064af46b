using GrainDb.Engine.Control;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Replicas;

/// <summary>
/// The two ways to ask for an election. The reason travels in Orleans' request context, which earlier releases ignore.
/// The methods that set it are async, so that it does not remain in their callers' context.
/// </summary>
internal static class Elections
{
    /// <summary>
    /// The value names the range too, because placing one range can start an election of the catalog.
    /// </summary>
    public const string ReasonKey = "graindb.election";

    /// <summary>Activates the range's grain wherever the ring places it. It campaigns unless a leader serves.</summary>
    public static async Task DemandLeaderAsync(this IGrainFactory grains, RangeId range, ElectionReason reason)
    {
        RequestContext.Set(ReasonKey, $"{range}:{reason}");
        await grains.GetGrain<IKeyRangeGrain>(range.Value).WakeAsync();
    }

    /// <summary>Asks one node to campaign, and returns whether it leads.</summary>
    public static async Task<bool> AskToCampaignAsync(
        this IGrainFactory grains,
        RangeId range,
        string node,
        ElectionReason reason
    )
    {
        RequestContext.Set(ReasonKey, $"{range}:{reason}");
        return await grains.GetGrain<IRangeLeaderGrain>(new ReplicaKey(range, node).ToString()).StandAsync();
    }

    /// <summary>Removes the caller's reason from the context. The new leader's messages would all carry it.</summary>
    public static ElectionReason TakeReason(RangeId range, ElectionReason otherwise)
    {
        var parts = (RequestContext.Get(ReasonKey) as string)?.Split(':');
        RequestContext.Remove(ReasonKey);
        return parts is [var id, var name] && id == $"{range}" && Enum.TryParse<ElectionReason>(name, out var reason)
            ? reason
            : otherwise;
    }
}
