using System.Diagnostics.Metrics;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replicas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Queries;

/// <summary>Runs an <see cref="Indexer"/> for each index whose first range this node leads.</summary>
internal sealed partial class IndexSupervisor(IndexContext context, LocalRanges local, ILogger<IndexSupervisor> logger)
    : BackgroundLoop(context.Time, logger)
{
    /// <summary>A split or an election fails a round or two. Only a row of failures is worth a warning.</summary>
    private const int FailuresPerWarning = 15;

    private volatile Dictionary<RangeLeader, (Indexer Indexer, Task Running)> _indexers = [];

    /// <summary>Of the indexes that this node keeps.</summary>
    public IEnumerable<IndexLag> Lags
    {
        get
        {
            foreach (var (leader, (indexer, _)) in _indexers)
            {
                if (leader.IsStopped || indexer is not { Progress: { } progress, Index: var index })
                    continue;
                var lag = (long)context.LagOf(progress).TotalMilliseconds;
                yield return new(index.Keyspace, index.Definition.Name, Building: !progress.IsBuilt, lag);
            }
        }
    }

    /// <summary>After an election, queries wait for the next round.</summary>
    protected override TimeSpan Period =>
        TimeSpan.FromMilliseconds(context.Catalog.Current?.Indexes.Count > 0 ? 250 : 1000);

    protected override Task RoundAsync(CancellationToken stopping)
    {
        if (context.Catalog.Current is not { } view || view.Indexes.Count + _indexers.Count == 0)
            return Task.CompletedTask;
        var indexers = _indexers.Where(each => !each.Value.Running.IsCompleted).ToDictionary();
        foreach (var index in view.Indexes.Values)
        {
            if (
                index.FindEntries(view) is { } entries
                && local.Find(entries.Ranges[0].Id) is { IsStopped: false } leader
                && !indexers.ContainsKey(leader)
            )
            {
                var indexer = new Indexer(index, context);
                leader.Indexer = indexer.CatchUpAsync;
                indexers[leader] = (
                    indexer,
                    context.Nodes.Scheduler.RunAsync(() => RunAsync(leader, indexer, stopping)).Unwrap()
                );
            }
        }

        _indexers = indexers;
        return Task.CompletedTask;
    }

    protected override Meter CreateMeter()
    {
        var meter = ProcessMeter.OfNode(context.Nodes.Self);
        meter.Add(
            "graindb.index.lag",
            () => Lags.Select(lag => Of(lag.Keyspace, lag.Name, lag.LagMs / 1000.0)),
            "s",
            "How far an `index` of a `keyspace` is behind. Only the node that keeps the index reports it. Up "
                + "to a second is usual."
        );
        meter.Add(
            "graindb.index.building",
            () => Lags.Select(lag => Of(lag.Keyspace, lag.Name, lag.Building ? 1 : 0)),
            "{index}",
            "1 while an index is being built, at the node that keeps it."
        );
        meter.Add(
            "graindb.index.defined",
            () =>
                (context.Catalog.Current?.Indexes.Values ?? []).Select(index =>
                    Of(index.Keyspace, index.Definition.Name, 1)
                ),
            "{index}",
            "1 for each index, at every node. One without a lag has no indexer."
        );
        return meter;
    }

    protected override Task StoppedAsync() => Task.WhenAll(_indexers.Values.Select(each => each.Running));

    private static Measurement<double> Of(string keyspace, string index, double value) =>
        new(value, new("keyspace", keyspace), new("index", index));

    /// <summary>After an exception the index gets a new indexer, as after a change of the leader.</summary>
    private async Task RunAsync(RangeLeader leader, Indexer indexer, CancellationToken stopping)
    {
        var index = indexer.Index;
        try
        {
            while (
                !stopping.IsCancellationRequested
                && !leader.IsStopped
                && index.FindEntries(context.Catalog.Current!) is not null
            )
            {
                if (await indexer.RoundAsync(stopping) is not { } failure || leader.IsStopped)
                    continue;

                // The second failure is that of the stored row, and not of one that another indexer has replaced.
                if (failure.Code is ErrorCode.CursorCompacted or ErrorCode.SnapshotTooOld && indexer.FailedRounds > 1)
                    await RebuildAsync(index, failure.Detail, stopping);
                else if (indexer.FailedRounds % FailuresPerWarning == 0)
                    Behind(Logger, index.Definition.Name, index.Keyspace, failure.Detail);
            }
        }
        catch (Exception exception) when (!stopping.IsCancellationRequested)
        {
            ReportFailure(exception);
        }
        finally
        {
            indexer.End();
        }
    }

    private async Task RebuildAsync(CatalogIndex index, string reason, CancellationToken stopping)
    {
        try
        {
            await context.Catalog.UpdateAsync(
                view => IndexRows.Rebuild(view, index.Entries, context.Nodes.NewId),
                stopping
            );
            Rebuilding(Logger, index.Definition.Name, index.Keyspace, reason);
        }
        catch (GrainDbException exception)
        {
            // The catalog is out of reach. The next round fails like the last one, and asks again.
            Behind(Logger, index.Definition.Name, index.Keyspace, exception.Detail);
        }
    }

    [LoggerMessage(
        3401,
        LogLevel.Warning,
        "index {Index} of keyspace {Keyspace} falls behind: {Reason} (if this repeats, remove that cause)"
    )]
    private static partial void Behind(ILogger logger, string index, string keyspace, string reason);

    [LoggerMessage(
        3402,
        LogLevel.Warning,
        "index {Index} of keyspace {Keyspace} is built anew: {Reason} (if this repeats, raise the keyspace's retention)"
    )]
    private static partial void Rebuilding(ILogger logger, string index, string keyspace, string reason);
}
