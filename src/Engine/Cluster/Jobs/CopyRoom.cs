using System.Collections.Concurrent;
using GrainDb.Engine.Control;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Jobs;

/// <summary>Asks nodes for room before a range is copied to them (<c>IncomingCopies</c>).</summary>
internal sealed class CopyRoom(INodes nodes, TimeProvider time)
{
    private static readonly TimeSpan PauseAfterRefusal = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<(RangeId Waiting, string Node), long> _refusedAt = new();

    /// <summary>Throws if the node does not answer.</summary>
    /// <returns>Why the node has no room; null if it has.</returns>
    public async Task<Failure?> ReserveAsync(string name, RoomRequest request)
    {
        if (await nodes.ReserveRoomAsync(name, request) is not { } refusal)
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
        var answers = await Task.WhenAll(nodes.Health.Up.Select(name => AskAsync(name, cancellationToken)));
        return answers.SelectMany(copies => copies).ToLookup(copy => copy.Waiting, copy => copy.Reason);
    }

    private async Task<RefusedCopy[]> AskAsync(string name, CancellationToken cancellationToken) =>
        await nodes
            .UnlessSilentAsync(name, nodes.GetRefusedCopiesAsync(name))
            .OrDefaultAsync(ReportTimeout, time, cancellationToken)
        ?? [];
}
