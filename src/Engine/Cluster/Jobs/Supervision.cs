using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Moves;
using GrainDb.Engine.Jobs.Splits;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs;

/// <summary>
/// Ticks the <see cref="RangeSupervisor"/> of each range that is loaded here or always led, and carries its effects
/// out. A tick waits for none of them.
/// </summary>
internal sealed class Supervision(
    INodes nodes,
    ILeaderHost host,
    ICatalog catalog,
    RangeObserver observer,
    RangeSupervisors supervisors,
    LeaderHandover handover,
    Elections elections,
    VoterChanges voters,
    ReaderChanges readers,
    RangeSplits splits,
    ILogger<Supervision> logger
)
{
    /// <summary>Spreads the elections of ranges that are always led, after a start of all nodes.</summary>
    private const int MaxColdCampaignsPerRound = 32;

    /// <summary>Allocated once, because a step may end for lack of memory.</summary>
    private static readonly SupervisorInput StepEnded = new SupervisorInput.JobStepEnded();

    /// <summary>The jobs of leaders. The first with a due step runs.</summary>
    private readonly (DueStep, ILeaderJob)[] _jobs =
    [
        (DueStep.Voters, splits),
        (DueStep.Voters, voters),
        (DueStep.Readers, readers),
    ];
    private readonly ReaderChanges _readers = readers;
    private (CatalogSnapshot? Of, HashSet<RangeId> Ranges) _alwaysLed = (null, []);
    private int _coldCampaigns;

    /// <param name="report">Gets what the supervision of a range throws. The other ranges go on.</param>
    /// <param name="stopping">The node stops.</param>
    public void Tick(Action<Exception> report, CancellationToken stopping)
    {
        if (catalog.Current is { } snapshot && !ReferenceEquals(snapshot, _alwaysLed.Of))
            _alwaysLed = (snapshot, [.. AlwaysLedRanges.On(snapshot, nodes.Self)]);
        HashSet<RangeId> ranges = [.. host.OpenRanges, .. _alwaysLed.Ranges];
        _coldCampaigns = 0;
        foreach (var range in ranges)
            _ = SuperviseAsync(range, report, stopping);
        supervisors.Keep(ranges);
    }

    private async Task SuperviseAsync(RangeId range, Action<Exception> report, CancellationToken stopping)
    {
        try
        {
            var leader = host.FindContender(range);
            if (leader is { IsStopped: false })
                _readers.Follow(leader);
            var facts = observer.Observe(range, leader) with { IsAlwaysLed = _alwaysLed.Ranges.Contains(range) };
            if (facts.Replica.State == LeaderState.None && _coldCampaigns == MaxColdCampaignsPerRound)
                return;
            var (due, step) = facts.Replica.State == LeaderState.Leading ? FindStep(leader!) : default;
            switch (supervisors.Step(range, new SupervisorInput.Tick(facts, due)))
            {
                case SupervisorEffect.Campaign campaign:
                    CampaignAsync(range, campaign).Abandon();
                    break;
                case SupervisorEffect.RunJobStep:
                    await RunStepAsync(range, step!, stopping);
                    break;
                case SupervisorEffect.ReadCatalog:
                    await ReadCatalogAsync(leader!, stopping);
                    break;
                case SupervisorEffect.HandOver next:
                    await HandOverAsync(leader!, next, stopping);
                    break;
                case SupervisorEffect.StepDown:
                    if (facts.Replica.State == LeaderState.WithoutQuorum)
                        SupervisionLog.GivingUp(logger, range);
                    leader!.SkipDrain();
                    if (!leader.IsStopped)
                        await leader.DisposeAsync();
                    break;
            }
        }
        catch (Exception exception) when (!stopping.IsCancellationRequested)
        {
            report(exception);
        }
    }

    private (DueStep Due, JobStep? Run) FindStep(RangeLeader leader)
    {
        foreach (var (due, job) in _jobs)
        {
            if (job.Next(leader) is { } step)
                return (due, step);
        }

        return default;
    }

    private async Task CampaignAsync(RangeId range, SupervisorEffect.Campaign campaign)
    {
        if (campaign.Reason == ElectionReason.AlwaysLed)
            _coldCampaigns++;
        else if (!campaign.IsRepeated)
            SupervisionLog.StartingElection(logger, range);
        var isElected = await nodes.AskToCampaignAsync(nodes.Self, range, campaign.Reason);
        // This range must not wait for the turns of later voters. A demand tries one node after the other.
        if (!isElected && campaign.Reason == ElectionReason.AlwaysLed)
            elections.Demand(range, campaign.Reason);
    }

    private async Task RunStepAsync(RangeId range, JobStep step, CancellationToken stopping)
    {
        try
        {
            if (await step.TryRunAsync(stopping) is { } reason)
                step.LogFailure(reason);
        }
        finally
        {
            supervisors.Step(range, StepEnded);
        }
    }

    private async Task ReadCatalogAsync(RangeLeader leader, CancellationToken stopping)
    {
        try
        {
            await catalog.RefreshAsync(stopping);
        }
        catch (GrainDbException)
        {
            return; // the catalog has no leader, or the database is being created
        }

        var read = new SupervisorInput.CatalogRead(await observer.ObserveWithDisksAsync(leader));
        if (supervisors.Step(leader.Range, read) is SupervisorEffect.HandOver next)
            await HandOverAsync(leader, next, stopping);
    }

    private Task HandOverAsync(RangeLeader leader, SupervisorEffect.HandOver next, CancellationToken stopping)
    {
        if (next.Reason == ElectionReason.NoQuorum)
            SupervisionLog.GivingUp(logger, leader.Range);
        else
            SupervisionLog.HandingOver(logger, leader.Range, next.Node);
        return handover.RunAsync(leader, next.Node, next.Reason, stopping);
    }
}
