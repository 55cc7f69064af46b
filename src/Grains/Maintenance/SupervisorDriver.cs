using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Node;
using GrainDb.Grains.Ranges;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Maintenance;

/// <summary>
/// Ticks the <see cref="RangeSupervisor"/> of each range that is loaded here or always led, and carries its effects
/// out. A round waits for none of them.
/// </summary>
internal sealed class SupervisorDriver(
    NodeOptions node,
    ReplicaHost host,
    MetaCache meta,
    RangeObserver observer,
    RangeSupervisors supervisors,
    LeaderHandover handover,
    VoterChanges voters,
    ReaderChanges readers,
    RangeSplits splits,
    ControlOptions options,
    IGrainFactory grains,
    TimeProvider time,
    ILogger<SupervisorDriver> logger
) : BackgroundLoop(time, logger)
{
    /// <summary>Spreads the elections of ranges that are always led, after a start of all nodes.</summary>
    private const int MaxColdCampaignsPerRound = 32;

    /// <summary>Allocated once, because a step may end for lack of memory.</summary>
    private static readonly SupervisorInput StepEnded = new SupervisorInput.JobStepEnded();

    private (MetaSnapshot? Of, HashSet<RangeId> Ranges) _alwaysLed = (null, []);
    private int _coldCampaigns;

    protected override TimeSpan Period => options.TickInterval;

    protected override Task RoundAsync(CancellationToken stopping)
    {
        if (meta.Current is { } snapshot && !ReferenceEquals(snapshot, _alwaysLed.Of))
            _alwaysLed = (snapshot, [.. AlwaysLedRanges.On(snapshot, node.Name)]);
        HashSet<RangeId> ranges = [.. host.Open.Select(slot => slot.Range), .. _alwaysLed.Ranges];
        _coldCampaigns = 0;
        foreach (var range in ranges)
            _ = SuperviseAsync(range, stopping);
        supervisors.Keep(ranges);
        return Task.CompletedTask;
    }

    protected override void LogFailure(Exception exception) => ReplicaHostLog.RoundFailed(Logger, exception);

    private async Task SuperviseAsync(RangeId range, CancellationToken stopping)
    {
        try
        {
            var leader = host.FindSlot(range)?.Leader;
            if (leader is { IsStopped: false })
                readers.Follow(leader);
            var facts = observer.Observe(range, leader) with { IsAlwaysLed = _alwaysLed.Ranges.Contains(range) };
            if (facts.Replica.State == LeaderState.None && _coldCampaigns == MaxColdCampaignsPerRound)
                return;
            var (due, step) = facts.Replica.State == LeaderState.Leading ? FindStep(leader!) : default;
            switch (supervisors.Step(range, new SupervisorInput.Tick(facts, due)))
            {
                case SupervisorEffect.Campaign campaign:
                    CampaignAsync(range, campaign).Ignore();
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
                        ReplicaHostLog.GivingUp(Logger, range);
                    leader!.SkipDrain();
                    if (!leader.IsStopped)
                        await leader.DisposeAsync();
                    break;
            }
        }
        catch (Exception exception) when (!stopping.IsCancellationRequested)
        {
            ReportFailure(exception);
        }
    }

    private (DueStep Due, Func<CancellationToken, Task>? Run) FindStep(RangeLeader leader) =>
        (splits.FindWork(leader) ?? voters.FindWork(leader)) is { } step ? (DueStep.Voters, step)
        : readers.FindWork(leader) is { } change ? (DueStep.Readers, change)
        : default;

    private async Task CampaignAsync(RangeId range, SupervisorEffect.Campaign campaign)
    {
        if (campaign.Reason == ElectionReason.AlwaysLed)
            _coldCampaigns++;
        else if (!campaign.IsRepeated)
            ReplicaHostLog.Standing(Logger, range);
        var isElected = await grains.AskToCampaignAsync(range, node.Name, campaign.Reason);
        // Later voters of 0.2.0 take no turn for a range of sagas. The range's grain tries one node after the other.
        if (!isElected && campaign.Reason == ElectionReason.AlwaysLed)
            await grains.DemandLeaderAsync(range, campaign.Reason);
    }

    private async Task RunStepAsync(RangeId range, Func<CancellationToken, Task> step, CancellationToken stopping)
    {
        try
        {
            await step(stopping);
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
            await meta.RefreshAsync(stopping);
        }
        catch (GrainDbException)
        {
            return; // the catalog has no leader, or the database is being created
        }

        var read = new SupervisorInput.CatalogRead(observer.Observe(leader.Range, leader));
        if (supervisors.Step(leader.Range, read) is SupervisorEffect.HandOver next)
            await HandOverAsync(leader, next, stopping);
    }

    private Task HandOverAsync(RangeLeader leader, SupervisorEffect.HandOver next, CancellationToken stopping)
    {
        if (next.Reason == ElectionReason.NoQuorum)
            ReplicaHostLog.GivingUp(Logger, leader.Range);
        else
            ReplicaHostLog.HandingOver(Logger, leader.Range, next.Node);
        return handover.RunAsync(leader, next.Node, next.Reason, stopping);
    }
}
