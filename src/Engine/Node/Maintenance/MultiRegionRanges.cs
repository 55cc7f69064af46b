using System.Collections.Frozen;
using System.Collections.Immutable;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Moves;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Maintenance;

/// <summary>
/// Keeps this node's replicas of ranges that span regions open, although no client may ask for them, and saves their
/// <see cref="CommitHints"/>. It calls no other node.
/// </summary>
internal sealed class MultiRegionRanges(
    INodeSettings node,
    ReplicaHost host,
    CatalogCache catalog,
    TimeProvider time,
    ILogger<MultiRegionRanges> logger
) : BackgroundLoop(time, logger)
{
    /// <summary>The hints are saved in every other round.</summary>
    private const int RoundsPerSave = 2;

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(500);

    private volatile View? _view;
    private bool _hasSaveFailed;

    private sealed record View(CatalogSnapshot Snapshot, FrozenDictionary<RangeId, RangeDescriptor> Ranges);

    /// <summary>The ranges that span regions and have a voter or a reader on this node.</summary>
    private FrozenDictionary<RangeId, RangeDescriptor> Here
    {
        get
        {
            if (catalog.Current is not { Regions.Count: > 1 } snapshot)
                return FrozenDictionary<RangeId, RangeDescriptor>.Empty;
            if (_view is { } view && ReferenceEquals(view.Snapshot, snapshot))
                return view.Ranges;
            var here = snapshot.Ranges.Where(range =>
                (range.On(node.Name) ?? range.ReaderOn(node.Name)) is not null
                && AlwaysLedRanges.SpansRegions(snapshot, range)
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
            foreach (var range in ranges.Keys.Where(range => host.FindOpen(range) is null))
                host.FindAsync(range).AsTask().Abandon();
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
