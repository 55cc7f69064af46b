using System.Collections.Concurrent;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Splits;

/// <summary>
/// Gives the intervals of empty ranges to the ranges after them: (1) the leader logs a seal; (2) a node whose replica
/// has applied the seal writes the catalog; (3) the next range gets a leader with its new descriptor. Each step follows
/// from the replicas in memory and the catalog, so it is repeated after a crash. See docs/protocols/merging.md.
/// </summary>
internal sealed class RangeMerges(
    INodes nodes,
    ILeaderHost host,
    ICatalog catalog,
    IRangeProbe probe,
    MajorityCheck majorities,
    Elections elections,
    ControlOptions options,
    TimeProvider time,
    ILogger<RangeMerges> logger
) : IJob
{
    /// <summary>All seals have this subject. Requests wait for a sealed range, so a node seals one at a time.</summary>
    private const string Sealing = "seal";

    /// <summary>When and why the seal of a range was last put off. The catalog's id stands for all ranges.</summary>
    private readonly ConcurrentDictionary<RangeId, (long At, string Reason)> _postponed = new();

    public RunsOn RunsOn => RunsOn.EachNode;

    /// <summary>Requests wait for the last two steps.</summary>
    public TimeSpan Interval => options.TickInterval;

    public int MaxAtOnce => 16;

    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot)
    {
        foreach (var leader in host.Leaders.Where(leader => snapshot.HasGrownSince(leader.Descriptor)))
            yield return Step(leader, leader.Range, _ => RenewAsync(leader));

        var isAnySealed = false;
        foreach (var range in host.OpenRanges)
        {
            if (host.FindOpen(range)?.Replica.Seal is not { } seal || snapshot.FindRange(range) is null)
                continue;
            isAnySealed = true;
            yield return Step(range, range, stopping => GiveAwayAsync(range, seal, stopping));
        }

        foreach (var gone in _postponed.Where(each => snapshot.FindRange(each.Key) is null))
            _postponed.TryRemove(gone);
        if (isAnySealed || host.IsLeaving || Pauses(RangeId.Meta))
            yield break;

        // The one that was tried longest ago, so that ranges which must stay do not take every turn.
        var empty = host
            .Leaders.Where(each => MayGo(snapshot, each) && !Pauses(each.Range))
            .MinBy(each => _postponed.TryGetValue(each.Range, out var last) ? last.At : long.MinValue);
        if (empty is not null)
            yield return Step(Sealing, empty.Range, stopping => SealAsync(empty, stopping));
    }

    private JobStep Step(object subject, RangeId range, Func<CancellationToken, Task> run) =>
        new(subject, run, why => RangeMergesLog.NotMerged(logger, range, why));

    private bool Pauses(RangeId range) =>
        _postponed.TryGetValue(range, out var last) && time.GetElapsedTime(last.At) < options.SealPause;

    private bool MayGo(CatalogSnapshot snapshot, RangeLeader leader) =>
        leader.Descriptor is { Start: [_, ..], End: not null }
        && leader.MaySeal
        && MergeRules.FindTaker(snapshot, leader.Range) is { } taker
        && leader.Replica.GetFigures().GcThreshold >= MergeRules.ThresholdFor(snapshot, taker)
        && taker.AllReplicas.Concat(leader.Readers).All(replica => nodes.IsUp(replica.Node));

    private async Task SealAsync(RangeLeader leader, CancellationToken stopping)
    {
        if (await FindReadyTakerAsync(leader.Range, stopping) is not { } taker)
            return;

        // A range must not be sealed by an old view, or while the catalog does not answer.
        var snapshot = await catalog.RefreshAsync(stopping);
        if (!MayGo(snapshot, leader) || MergeRules.FindTaker(snapshot, leader.Range)!.Id != taker)
            return;
        var failure = await leader.SealAsync();
        if (leader.Replica.Seal is { } seal)
            await GiveAwayAsync(leader.Range, seal, stopping);
        else if (leader.IsStopped)
            elections.AskToCampaign(leader.Range, nodes.Self, ElectionReason.Split); // the next leader finds out
        else if (failure is not null && failure != RangeFailures.NotBare)
            throw new GrainDbException(failure);
    }

    /// <summary>
    /// Returns the next range if it serves and has only sound replicas, and the catalog has room for step 2. Otherwise
    /// the seal would end the service of an interval that works.
    /// </summary>
    private async Task<RangeId?> FindReadyTakerAsync(RangeId range, CancellationToken stopping)
    {
        // The read comes first: it wakes an idle range, and only a replica that is opened shows that it is broken.
        RangeDescriptor? taker = null;
        var read = await probe.ProbeAsync(
            view => taker = MergeRules.FindTaker(view, range), // the next range may be going too
            options.ElectionTimeout,
            stopping
        );
        if (taker is null)
            return null;
        var meta = catalog.Find(RangeId.Meta)!;
        var facts = await majorities.SurveyAsync(
            meta.Nodes.Concat(taker.AllReplicas.Select(replica => replica.Node)),
            stopping
        );
        if (StepReadiness.FindFull(meta, facts) is [_, ..] full)
            return Postpone(RangeId.Meta, $"the catalog's disk is full on {string.Join(", ", full)}");
        _postponed.TryRemove(RangeId.Meta, out _);
        if (MergingFaults.TrustNextRange || (read.Failure is null && StepReadiness.AllTakeWrites(taker, facts)))
            return taker.Id;
        return Postpone(range, $"the next range, {taker.Id}, has no leader, or a replica that is down, broken or full");

        RangeId? Postpone(RangeId waiting, string reason)
        {
            if (_postponed.GetValueOrDefault(waiting).Reason != reason)
                RangeMergesLog.NotMerged(logger, range, reason);
            _postponed[waiting] = (time.GetTimestamp(), reason);
            return null;
        }
    }

    private async Task GiveAwayAsync(RangeId range, RangeSeal seal, CancellationToken stopping)
    {
        if (!await catalog.UpdateAsync(now => MergeRules.RowsOf(now, range, seal), stopping))
            return;
        RangeMergesLog.Merged(logger, range);

        // The leader of the next range refuses requests with the new generation until its node has this view.
        Task.WhenAll(nodes.Health.Up.Select(nodes.RefreshViewAsync)).Abandon();
    }

    private async Task RenewAsync(RangeLeader leader)
    {
        await host.HandOverAsync(leader, nodes.Self);
        elections.AskToCampaign(leader.Range, nodes.Self, ElectionReason.Split);
    }
}

/// <summary>Log messages of empty ranges that go: event ids 2430–2439.</summary>
internal static partial class RangeMergesLog
{
    [LoggerMessage(2430, LogLevel.Information, "range {Range} was empty, and the next range has taken its keys")]
    public static partial void Merged(ILogger logger, RangeId range);

    [LoggerMessage(
        2431,
        LogLevel.Warning,
        "range {Range}: the merge of an empty range is not finished yet: {Reason} (if this repeats, look for "
            + "nodes that are down or full)"
    )]
    public static partial void NotMerged(ILogger logger, RangeId range, string reason);
}
