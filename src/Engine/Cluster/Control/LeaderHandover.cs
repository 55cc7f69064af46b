using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Control;

/// <summary>
/// Hands a leadership to another node, the transferee. (1) The transferee catches up, because it would otherwise fetch
/// records while nobody can write. (2) The leader finishes what it has taken, and releases its lease with the
/// transferee's name, so that calls go there. (3) It asks the transferee to campaign. After a crash between 2 and 3 the
/// range has no leader until a request or a supervisor starts an election.
/// </summary>
internal sealed class LeaderHandover(
    INodes nodes,
    ILeaderHost host,
    Elections elections,
    RangeSupervisors supervisors,
    ControlOptions options,
    TimeProvider time
)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>Hands over, even if the transferee still lacks records. Does not wait for its election.</summary>
    public async Task RunAsync(
        RangeLeader leader,
        string transferee,
        ElectionReason reason,
        CancellationToken cancellationToken
    )
    {
        await StepDownAsync(leader, transferee, cancellationToken);
        _ = ElectAsync(leader.Range, transferee, reason);
    }

    /// <summary>
    /// A replica refuses its removal if it has promised a higher epoch than the leader's. Former voters can do that
    /// among themselves, if all were replaced and have not learned it yet. Only a campaign raises the leader's epoch.
    /// </summary>
    public Task RaiseEpochAsync(RangeLeader leader, CancellationToken cancellationToken) =>
        leader is { IsStopped: false, HasLease: true } && !ControlFaults.KeepLowEpoch
            ? RunAsync(leader, nodes.Self, ElectionReason.Move, cancellationToken)
            : Task.CompletedTask;

    /// <summary>An operator's handover. It does not happen if the transferee does not catch up in time.</summary>
    /// <returns>Whether the leadership has ended.</returns>
    public async Task<bool> TransferAsync(RangeLeader leader, string transferee, CancellationToken cancellationToken)
    {
        if (!await CatchesUpAsync(leader, transferee, options.TransferTimeout, cancellationToken))
            return leader.IsStopped;
        await RunAsync(leader, transferee, ElectionReason.Operator, cancellationToken);
        return true;
    }

    /// <summary>The handover of a node that stops. It asks one transferee after the other, at least one.</summary>
    /// <returns>Whether one of them was elected.</returns>
    public async Task<bool> DrainAsync(
        RangeLeader leader,
        IReadOnlyList<string> transferees,
        CancellationToken cancellationToken
    )
    {
        // It may still campaign. The handover waits for the end of that, which takes seconds without a quorum.
        await using var abort = cancellationToken.Register(leader.AbortStart);
        if (leader is { HoldsRange: true, HasLease: false })
            leader.AbortStart(); // a start that waits for a snapshot would outlast the drain
        await StepDownAsync(leader, transferees[0], cancellationToken);
        foreach (var transferee in transferees)
        {
            if (await AskAsync(leader.Range, transferee, ElectionReason.Drain, cancellationToken))
                return true;
        }

        return false;
    }

    private async Task StepDownAsync(RangeLeader leader, string transferee, CancellationToken cancellationToken)
    {
        if (transferee != nodes.Self)
            await CatchesUpAsync(leader, transferee, options.CatchUpTimeout, cancellationToken);
        // Waiting for its last records would be in vain, and its heartbeats would delay the election meanwhile.
        if (leader.ShouldGiveUp && !ControlFaults.DrainWithoutQuorum)
            leader.SkipDrain();
        await host.HandOverAsync(leader, transferee);
    }

    private async Task ElectAsync(RangeId range, string transferee, ElectionReason reason)
    {
        supervisors.Step(range, new SupervisorInput.TransfereeAsked(transferee));
        if (await AskAsync(range, transferee, reason, CancellationToken.None))
            supervisors.Step(range, new SupervisorInput.TransfereeElected(transferee));
        else
            elections.Demand(range, ElectionReason.TransferFailed);
    }

    private Task<bool> AskAsync(
        RangeId range,
        string node,
        ElectionReason reason,
        CancellationToken cancellationToken
    ) => nodes.AskToCampaignAsync(node, range, reason).OrDefaultAsync(options.ElectionTimeout, time, cancellationToken);

    private async Task<bool> CatchesUpAsync(
        RangeLeader leader,
        string transferee,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var started = time.GetTimestamp();
        while (leader is { IsStopped: false, HasLease: true })
        {
            if (HasEverything(leader, transferee))
                return true;
            if (time.GetElapsedTime(started) >= timeout)
                return false;
            await Task.Delay(PollInterval, time, cancellationToken);
        }

        return false;
    }

    private static bool HasEverything(RangeLeader leader, string transferee) =>
        Array.Find(leader.Configuration.Voters, voter => voter.Node == transferee) is { } voter
        && leader.IsCaughtUp(voter.Id);
}
