using System.Collections.Frozen;
using System.Collections.Immutable;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Replication;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Maintenance;

/// <summary>
/// Keeps this node's replicas of ranges that span regions in service, although no client may ask for them. Only a
/// leader closes timestamps, so an idle range would let its replicas in other regions grow stale. The loop opens the
/// replicas, has a voter campaign if no leader is known, and saves their <see cref="CommitHints"/>. It calls no other
/// node.
/// </summary>
internal sealed class WideRanges(
    NodeOptions node,
    ReplicaHost host,
    MetaCache meta,
    LiveNodes live,
    LeaderHandover handover,
    TimeProvider time,
    ILogger<WideRanges> logger
) : BackgroundLoop(time, logger)
{
    private const int MaxCampaignsPerRound = 64;

    /// <summary>Rounds that a voter leaves to each one before it in the range's order.</summary>
    private const int RoundsPerTurn = 4;

    /// <summary>The hints are saved in every other round.</summary>
    private const int RoundsPerSave = 2;

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(500);

    /// <summary>For how many rounds each range has had no leader.</summary>
    private Dictionary<RangeId, int> _leaderless = [];
    private volatile View? _view;
    private bool _hasSaveFailed;

    private sealed record View(MetaSnapshot Snapshot, FrozenDictionary<RangeId, RangeDescriptor> Ranges);

    /// <summary>The ranges that span regions and have a voter or a reader on this node.</summary>
    private FrozenDictionary<RangeId, RangeDescriptor> Here
    {
        get
        {
            if (meta.Current is not { Regions.Count: > 1 } snapshot)
                return FrozenDictionary<RangeId, RangeDescriptor>.Empty;
            if (_view is { } view && ReferenceEquals(view.Snapshot, snapshot))
                return view.Ranges;
            var here = snapshot.Ranges.Where(range =>
                (range.On(node.Name) ?? range.ReaderOn(node.Name)) is not null && SpansRegions(snapshot, range)
            );
            return (_view = new View(snapshot, here.ToFrozenDictionary(range => range.Id))).Ranges;
        }
    }

    /// <summary>Whether this node's replica of a range must stay in memory.</summary>
    public bool StaysLoaded(RangeId range) => Here.ContainsKey(range);

    protected override TimeSpan Period => Round;

    protected override Task RoundAsync(CancellationToken stopping)
    {
        if (Here is { Count: > 0 } ranges)
        {
            Wake(ranges.Values);
            if (Rounds % RoundsPerSave == 0)
                SaveHints();
        }

        return Task.CompletedTask;
    }

    protected override Task StoppedAsync()
    {
        if (Here.Count > 0)
            SaveHints();
        return Task.CompletedTask;
    }

    private static bool SpansRegions(MetaSnapshot snapshot, RangeDescriptor range) =>
        snapshot.FindActive(range.Keyspace) is { Keyspace.Family: KeyspaceFamily.Strong }
        && (
            range.Readers is not null
            || range.EarlierCopies is not null
            || snapshot.RuleOf(range) is { Readers.Count: > 0 }
            || range.Nodes.Select(snapshot.RegionOf).Distinct(StringComparer.Ordinal).Count() > 1
        );

    private void Wake(IEnumerable<RangeDescriptor> ranges)
    {
        var (leaderless, campaigns) = (new Dictionary<RangeId, int>(), 0);
        foreach (var range in ranges)
        {
            var slot = host.FindSlot(range.Id);
            if (slot?.Acceptor is null)
                host.FindAsync(range.Id).AsTask().Ignore();

            // If a leader falls silent, ReplicaCare has the voters campaign.
            if (slot is { Leader: not null } or { Acceptor.ExpectsLeader: true } || range.On(node.Name) is null)
                continue;
            var rounds = leaderless[range.Id] = _leaderless.GetValueOrDefault(range.Id) + 1;
            if (campaigns == MaxCampaignsPerRound || !IsMyTurn(range, rounds))
                continue;
            campaigns++;
            leaderless[range.Id] = 0;
            handover.AskAsync(range.Id, node.Name, CancellationToken.None).Ignore();
        }

        _leaderless = leaderless;
    }

    /// <summary>
    /// The first round passes, because a hand-over or a split may be under way. Without a majority of live voters no
    /// campaign could win.
    /// </summary>
    private bool IsMyTurn(RangeDescriptor range, int rounds)
    {
        var up = range.Nodes.Where(name => live.Find(name) is not null).OrderByDescending(live.CanLead).ToList();
        return !host.IsLeaving
            && up.Count * 2 > range.Replicas.Length
            && up.IndexOf(node.Name) is >= 0 and var turn
            && rounds > 1 + (turn * RoundsPerTurn);
    }

    private void SaveHints()
    {
        var hints = ImmutableDictionary.CreateBuilder<Guid, CommitHint>();
        foreach (var range in Here.Values)
        {
            var replica = (range.On(node.Name) ?? range.ReaderOn(node.Name))!.Id;
            if (HintOf(range.Id, replica) is { } hint)
                hints[replica] = hint;
        }

        try
        {
            host.Hints.Save(hints.ToImmutable());
            _hasSaveFailed = false;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            if (!_hasSaveFailed)
                ReaderChangesLog.HintsNotSaved(Logger, exception.Message);
            _hasSaveFailed = true;
        }
    }

    private CommitHint? HintOf(RangeId range, Guid replica)
    {
        var earlier = host.Hints.Find(replica);
        try
        {
            return host.FindOpen(range) is { } acceptor && acceptor.Id == replica ? acceptor.GetHint(earlier) : earlier;
        }
        catch (Exception)
        {
            return earlier; // the replica was just closed, or a snapshot replaced its log
        }
    }
}
