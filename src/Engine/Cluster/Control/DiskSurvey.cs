using System.Collections.Concurrent;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Engine.Control;

/// <summary>
/// Asks other nodes how full their disks are. A follower's answer to an append tells only of its own log, which has
/// room until its last segment is used up. All ranges of a node share the questions. Thread-safe.
/// </summary>
/// <param name="nodes">The cluster.</param>
/// <param name="isOwnFull">Whether this node's disk is full.</param>
/// <param name="wal">The sizes of logs, which are the same on all nodes.</param>
/// <param name="options">The times.</param>
/// <param name="time">The node's clock.</param>
internal sealed class DiskSurvey(
    INodes nodes,
    Func<bool> isOwnFull,
    WalOptions wal,
    ControlOptions options,
    TimeProvider time
)
{
    private readonly ConcurrentDictionary<string, SharedRounds<DiskState>> _rounds = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, (DiskState State, long At)> _last = new(StringComparer.Ordinal);

    public bool IsOwnFull => isOwnFull();

    /// <summary>What these nodes have said lately. A node that was not asked lately is taken to have room.</summary>
    public Dictionary<string, DiskState> Recall(IEnumerable<string> names) =>
        names.ToDictionary(
            node => node,
            node =>
                _last.TryGetValue(node, out var last) && time.GetElapsedTime(last.At) < options.ReportLifetime
                    ? last.State
                    : DiskState.HasRoom,
            StringComparer.Ordinal
        );

    /// <summary>What these nodes say now.</summary>
    public async Task<Dictionary<string, DiskState>> AskAsync(IEnumerable<string> names)
    {
        var states = await Task.WhenAll(
            names.Select(async node => KeyValuePair.Create(node, await _rounds.GetOrAdd(node, RoundsOf).NextAsync()))
        );
        return new(states, StringComparer.Ordinal);
    }

    private SharedRounds<DiskState> RoundsOf(string node) => new(nodes.Scheduler, () => RequestAsync(node));

    private async Task<DiskState> RequestAsync(string node)
    {
        var report = nodes.Health[node] is { IsUp: true, IsSilent: false }
            ? await nodes.ReportAsync(node).OrDefaultAsync(options.ReportTimeout, time, CancellationToken.None)
            : null;
        var state = Judge(report);
        _last[node] = (state, time.GetTimestamp());
        return state;
    }

    private DiskState Judge(NodeReport? report) =>
        report switch
        {
            { IsDiskFull: false } => DiskState.HasRoom,
            { Storage.FreeDiskBytes: var free } when free >= wal.ElectionBytes => DiskState.OnReserve,
            _ => DiskState.UsedUp,
        };
}

/// <summary>How full a node's disk is.</summary>
internal enum DiskState
{
    /// <summary>The first record of a new leader may not fit, or the node does not answer.</summary>
    UsedUp,

    /// <summary>The node refuses writes, but its reserve has room for the first record of a new leader.</summary>
    OnReserve,

    /// <summary>The node takes writes.</summary>
    HasRoom,
}
