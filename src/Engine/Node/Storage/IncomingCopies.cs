using System.Collections.Concurrent;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Storage;

/// <summary>Gives copies of ranges room on this node's disk, and remembers whom it has refused.</summary>
internal sealed class IncomingCopies(
    INodeSettings node,
    NodeStorage storage,
    TimeProvider time,
    ILogger<DiskWatch> logger
)
{
    /// <summary>Whoever still wants the room asks again sooner.</summary>
    private static readonly TimeSpan RefusalLifetime = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<RangeId, (string Reason, long At)> _refused = new();

    /// <summary>Blocks.</summary>
    /// <returns>Why there is no room; null if it is reserved.</returns>
    public Failure? Reserve(RoomRequest request)
    {
        ForgetOld();
        if (storage.Room.TryReserve(storage.DirectoryOf(request.Range), request.Bytes) is not { } sizes)
        {
            _refused.TryRemove(request.Waiting, out _);
            return null;
        }

        var reason = $"node {node.Name} has no free space for the copy: {sizes}";
        if (!_refused.ContainsKey(request.Waiting))
            DiskWatchLog.CopyRefused(logger, request.Waiting, reason);
        _refused[request.Waiting] = (reason, time.GetTimestamp());
        return Failure.NotApplied(ErrorCode.Unavailable, reason);
    }

    /// <summary>The copy is complete, whatever size was expected.</summary>
    public void Finish(RangeId range) => storage.Room.Release(storage.DirectoryOf(range));

    public RefusedCopy[] FindRefused()
    {
        ForgetOld();
        return [.. _refused.Select(refusal => new RefusedCopy(refusal.Key, refusal.Value.Reason))];
    }

    private void ForgetOld()
    {
        foreach (var old in _refused.Where(refusal => time.GetElapsedTime(refusal.Value.At) > RefusalLifetime))
            _refused.TryRemove(old);
    }
}
