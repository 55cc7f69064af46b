namespace GrainDb.Engine.Control;

/// <summary>
/// Decides for one replica when its node campaigns, steps down, hands over, or runs a step of a job. A wrong decision
/// costs time and never safety. It keeps only pauses, so a crash loses nothing. Not thread-safe.
/// </summary>
internal sealed class RangeSupervisor(ControlOptions options)
{
    private readonly TransferBackoff _backoff = new(options.TransferPauses);
    private TimeSpan? _lastAction;
    private TimeSpan? _leaderlessSince;
    private TimeSpan? _fullSince;
    private bool _hasCampaigned;
    private bool _isStepRunning;

    /// <summary>Whether the driver may forget this supervisor once its replica is unloaded.</summary>
    public bool IsIdle(TimeSpan now) => !_isStepRunning && _backoff.IsEmpty(now);

    /// <param name="input">What has happened.</param>
    /// <param name="now">A monotonic time.</param>
    /// <returns>Null if there is nothing to do.</returns>
    public SupervisorEffect? Step(SupervisorInput input, TimeSpan now)
    {
        switch (input)
        {
            case SupervisorInput.Tick tick:
                return OnTick(tick.Facts, tick.Due, now);
            case SupervisorInput.CatalogRead { Facts.Replica.State: LeaderState.Leading } read:
                return FindHandover(read.Facts, now);
            case SupervisorInput.JobStepEnded:
                _isStepRunning = false;
                break;
            case SupervisorInput.TransfereeAsked asked:
                _backoff.Fail(asked.Node, now); // until it wins: this node may lead again before the answer comes
                break;
            case SupervisorInput.TransfereeElected elected:
                _backoff.Reset(elected.Node);
                break;
        }

        return null;
    }

    private SupervisorEffect? OnTick(RangeFacts facts, DueStep due, TimeSpan now)
    {
        var replica = facts.Replica;
        _leaderlessSince = replica.State == LeaderState.None && facts.IsAlwaysLed ? _leaderlessSince ?? now : null;
        _fullSince = facts.NeedsDisks ? _fullSince ?? now : null;
        if (replica.State == LeaderState.Leading || replica.LeaseOverFor < TimeSpan.Zero)
            _hasCampaigned = false;
        if (facts.Health.FindCutOff(replica.Voters) is not null)
            return replica.State is LeaderState.None or LeaderState.Following ? null : new SupervisorEffect.StepDown();
        if (now - _lastAction < options.ActionPause)
            return null;

        var effect = replica.State switch
        {
            LeaderState.Leading => Lead(facts, due, now),
            LeaderState.WithoutQuorum when !ControlFaults.NeverStepDown => StepDown(facts),
            LeaderState.Following when IsDueAfterSilence(facts) => Campaign(ElectionReason.LeaderSilent),
            LeaderState.None when IsDueWithoutLeader(facts, now) => Campaign(ElectionReason.AlwaysLed),
            _ => null,
        };
        if (effect is not null)
            _lastAction = now;
        _isStepRunning |= effect is SupervisorEffect.RunJobStep;
        return effect;
    }

    private SupervisorEffect? Lead(RangeFacts facts, DueStep due, TimeSpan now)
    {
        // If the order has just changed, an old copy of the catalog would send the leadership back.
        if (due != DueStep.Voters && FindHandover(facts, now) is { } handover)
            return ControlFaults.StaleCatalog ? handover : new SupervisorEffect.ReadCatalog();
        if (due == DueStep.None || _isStepRunning)
            return null;
        return new SupervisorEffect.RunJobStep();
    }

    private SupervisorEffect.HandOver? FindHandover(RangeFacts facts, TimeSpan now)
    {
        if (
            facts is { NeedsDisks: true, Replica.IsDamaged: false }
            && now - (_fullSince ?? now) < options.DiskReportLag
        )
            return null;
        return Transferees.FindBetter(facts, node => !ControlFaults.NoBackoff && _backoff.MustWait(node, now));
    }

    /// <summary>A leader without a quorum still keeps the followers that hear it from electing another.</summary>
    private static SupervisorEffect StepDown(RangeFacts facts) =>
        facts.Health.FirstToLead(facts.Nodes.Where(node => node != facts.Self)) is { } next
            ? new SupervisorEffect.HandOver(next, ElectionReason.NoQuorum)
            : new SupervisorEffect.StepDown();

    private SupervisorEffect.Campaign Campaign(ElectionReason reason)
    {
        var campaign = new SupervisorEffect.Campaign(reason, _hasCampaigned);
        (_hasCampaigned, _leaderlessSince) = (true, null);
        return campaign;
    }

    private bool IsDueAfterSilence(RangeFacts facts) =>
        IsDue(
            facts,
            facts.Replica.LeaseOverFor - options.LeaseMargin,
            options.CampaignStagger,
            except: facts.Replica.LeaderNode
        );

    /// <summary>A handover or a split may be under way at first. Without a majority no campaign could win.</summary>
    private bool IsDueWithoutLeader(RangeFacts facts, TimeSpan now) =>
        _leaderlessSince is { } since
        && facts.Nodes.Count(node => facts.Health[node].IsUp) * 2 > facts.Order.Length
        && IsDue(facts, now - since - options.TransferGrace, options.ColdCampaignStagger, except: null);

    /// <summary>The voters campaign in turn, so that they do not compete. One that lacks memory comes last.</summary>
    private static bool IsDue(RangeFacts facts, TimeSpan waited, TimeSpan stagger, string? except)
    {
        if (waited <= TimeSpan.Zero || facts.IsDraining)
            return false;
        if (ControlFaults.OnlyFirstCampaigns)
            return facts.Nodes.FirstOrDefault() == facts.Self;
        var place = facts
            .Health.Rank(facts.Nodes.Where(node => node == facts.Self || node != except))
            .ToList()
            .IndexOf(facts.Self);
        return place >= 0 && waited > stagger * (facts.Replica.IsPaused ? place + facts.Order.Length : place);
    }
}
