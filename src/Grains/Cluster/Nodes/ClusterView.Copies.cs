using GrainDb.Interfaces.Nodes;

namespace GrainDb.Grains.Nodes;

/// <summary>The verdicts for probes: whether a node may stop, and whether this one has its data.</summary>
internal sealed partial class ClusterView
{
    /// <summary>
    /// Probes may need no key, so they must not keep looks running back to back. Callers wait for the next look: a
    /// verdict that was kept could let a second node stop.
    /// </summary>
    private static readonly TimeSpan PauseBetweenLooks = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();
    private Task<CopyVerdicts>? _judging;
    private long? _lookEnded; // used by one look at a time
    private volatile bool _hasCaughtUp;

    /// <summary>Full memory is no reason: the remedy is to restart each node with more.</summary>
    public async Task<string?> CheckNodeMayStopAsync(CancellationToken cancellationToken) =>
        storage.Room.FullReason ?? (await JudgeCopiesAsync().WaitAsync(cancellationToken)).MustNotStopReason;

    /// <summary>A full node takes no snapshot, so waiting would only keep it from serving reads.</summary>
    public async Task<string?> CheckCaughtUpAsync(CancellationToken cancellationToken) =>
        _hasCaughtUp || storage.Room.FullReason is not null || memory.Level == MemoryLevel.Exhausted
            ? null
            : (await JudgeCopiesAsync().WaitAsync(cancellationToken)).BehindReason;

    /// <summary>
    /// Callers share a look that is under way: probes may need no key, and each look calls every node. It goes on when
    /// they give up, so a probe with a short timeout finds the node caught up the next time.
    /// </summary>
    private Task<CopyVerdicts> JudgeCopiesAsync()
    {
        lock (_gate)
        {
            if (_judging is not { IsCompleted: false })
            {
                _judging = Task.Run(LookAfterPauseAsync);
                _judging.Ignore();
            }

            return _judging;
        }
    }

    private async Task<CopyVerdicts> LookAfterPauseAsync()
    {
        if (_lookEnded is { } ended && PauseBetweenLooks - time.GetElapsedTime(ended) is { Ticks: > 0 } left)
            await Task.Delay(left, time);
        try
        {
            return await LookAtCopiesAsync();
        }
        finally
        {
            _lookEnded = time.GetTimestamp();
        }
    }

    private async Task<CopyVerdicts> LookAtCopiesAsync()
    {
        var snapshot = await meta.RefreshUnlessCutOffAsync(CancellationToken.None);
        var members = snapshot.Members.Select(row => row.Name).ToList();
        var reports = await CollectReportsAsync(members, CancellationToken.None);
        var statuses = RangeStatusBuilder.BuildAll(snapshot, snapshot.Ranges, reports).ToList();
        var own = statuses
            .Select(status =>
                MissingCopies.FindOn(node.Name, status, reports) ?? MissingCopies.FindDoubtOn(node.Name, status, IsLive)
            )
            .FirstOrDefault(IsFound);
        if (own is null)
            _hasCaughtUp = true;
        return new CopyVerdicts(
            members
                .Select(name =>
                    reports[name] is null || health.View[name].IsSilent ? $"node {name} does not respond"
                    : health.View.CanLead(name) ? null
                    : $"node {name} is stopping, or its clock is off"
                )
                .Concat(statuses.Select(status => MissingCopies.Find(status, reports)))
                .FirstOrDefault(IsFound),
            own
        );

        bool IsLive(string name) => live.Find(name) is not null && live.UnreachableRegionOf(name) is null;

        static bool IsFound(string? problem) => problem is not null;
    }

    private sealed record CopyVerdicts(string? MustNotStopReason, string? BehindReason);
}
