namespace GrainDb.Grains.Nodes;

/// <summary>The verdicts for probes: whether a node may stop, and whether this one has its data.</summary>
internal sealed partial class ClusterView
{
    private readonly Lock _gate = new();
    private Task<CopyVerdicts>? _judging;
    private volatile bool _hasCaughtUp;

    public async Task<string?> WhyNoNodeMayStopAsync(CancellationToken cancellationToken) =>
        (await JudgeCopiesAsync().WaitAsync(cancellationToken)).WhyNoNodeMayStop;

    /// <summary>A full disk takes no snapshot, so waiting would only keep the node from serving reads.</summary>
    public async Task<string?> WhyNotCaughtUpAsync(CancellationToken cancellationToken) =>
        _hasCaughtUp || storage.Room.WhyFull is not null
            ? null
            : (await JudgeCopiesAsync().WaitAsync(cancellationToken)).WhyNotCaughtUp;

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
                _judging = Task.Run(LookAtCopiesAsync);
                _judging.Ignore();
            }

            return _judging;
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
                    reports[name] is null ? $"node {name} does not answer"
                    : live.CanLead(name) ? null
                    : $"node {name} is stopping, or its clock is off"
                )
                .Concat(statuses.Select(status => MissingCopies.Find(status, reports)))
                .FirstOrDefault(IsFound),
            own
        );

        bool IsLive(string name) => live.Find(name) is not null && live.UnreachableRegionOf(name) is null;

        static bool IsFound(string? problem) => problem is not null;
    }

    private sealed record CopyVerdicts(string? WhyNoNodeMayStop, string? WhyNotCaughtUp);
}
