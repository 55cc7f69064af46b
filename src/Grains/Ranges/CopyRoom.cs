using System.Collections.Concurrent;
using GrainDb.Engine.Catalog;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Ranges;

/// <summary>
/// Asks nodes for room before a range is copied to them (<see cref="Node.IncomingCopies"/>). Nodes of earlier versions
/// are not asked.
/// </summary>
internal sealed class CopyRoom(
    MetaCache meta,
    LiveNodes live,
    HealthMonitor health,
    IGrainFactory grains,
    TimeProvider time
)
{
    private static readonly TimeSpan PauseAfterRefusal = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<(RangeId Waiting, string Node), long> _refusedAt = new();

    /// <summary>Throws what a grain call throws if the node does not answer.</summary>
    /// <returns>Why the node has no room; null if it has.</returns>
    public async Task<Failure?> ReserveAsync(string name, RoomRequest request)
    {
        if (!Reserves(name) || await grains.GetGrain<INodeGrain>(name).ReserveRoomAsync(request) is not { } refusal)
            return null;
        foreach (var old in _refusedAt.Where(refused => time.GetElapsedTime(refused.Value) >= PauseAfterRefusal))
            _refusedAt.TryRemove(old);
        _refusedAt[(request.Waiting, name)] = time.GetTimestamp();
        return refusal;
    }

    /// <summary>Whether a node has just refused room for a range, whose other work should go first then.</summary>
    public bool HasRefused(string name, RangeId range) =>
        _refusedAt.TryGetValue((range, name), out var at) && time.GetElapsedTime(at) < PauseAfterRefusal;

    /// <summary>Why ranges wait for room, as far as the nodes answer.</summary>
    public async Task<ILookup<RangeId, string>> FindRefusedAsync(CancellationToken cancellationToken)
    {
        var answers = await Task.WhenAll(
            live.Names().Where(Reserves).Select(name => AskAsync(name, cancellationToken))
        );
        return answers.SelectMany(copies => copies).ToLookup(copy => copy.Waiting, copy => copy.Reason);
    }

    private bool Reserves(string name) => meta.Current?.FindNode(name) is { RecordFormat: >= NodeRow.FormatOf030 };

    private async Task<RefusedCopy[]> AskAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            return await health
                .UnlessSilentAsync(name, grains.GetGrain<INodeGrain>(name).GetRefusedCopiesAsync())
                .WaitAsync(ReportTimeout, time, cancellationToken);
        }
        catch (Exception) when (!cancellationToken.IsCancellationRequested)
        {
            return [];
        }
    }
}
