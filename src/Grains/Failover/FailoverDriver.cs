using GrainDb.Engine.Catalog;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Node;
using GrainDb.Grains.Replicas;
using GrainDb.Grains.Transactions;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Failover;

/// <summary>
/// Does this node's part of forced failovers, for each replica of a replaced range: (1) it stops the replica; (2) it
/// fills the successor, if the replica is its source; (3) it lists the lost writes; (4) it deletes the replica when the
/// successor has its replicas, and needs it no more as an earlier copy. Every step can be repeated, so after a crash
/// the node begins again at the first.
/// </summary>
internal sealed class FailoverDriver(
    NodeOptions node,
    NodeStorage storage,
    ReplicaHost host,
    MetaCache meta,
    FailoverFence fence,
    NodeResolutions resolutions,
    ReplacedReplicas replicas,
    TimeProvider time,
    ILogger<FailoverDriver> logger
) : BackgroundLoop(time, logger)
{
    private const int MaxFilledAtOnce = 4;

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan RoundInOneRegion = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(1);

    private Task _filling = Task.CompletedTask;
    private Task _listing = Task.CompletedTask;
    private string? _dropped;

    protected override TimeSpan Period => meta.Current is { Regions.Count: <= 1 } ? RoundInOneRegion : Round;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        if (meta.Current is not { } snapshot || fence.Observe(snapshot).IsZero)
            return;
        var held = storage
            .Replicas.Keys.Select(range => snapshot.FindSuccession(new RangeId(range)))
            .OfType<SuccessionRow>()
            .ToList();
        await Task.WhenAll(held.Select(succession => StopAsync(succession.Range.Id)));
        DropDecisions(snapshot);
        var sources = held.Count == 0 ? [] : snapshot.Successions.Where(replicas.MustFill).ToList();
        if (_filling.IsCompleted && sources.Count > 0)
            _filling = FillAsync(snapshot, sources, stopping);
        if (_listing.IsCompleted)
            _listing = ListAsync(snapshot, held, [.. sources.Select(source => source.Holder)], stopping);
    }

    protected override Task StoppedAsync() => Task.WhenAll(_filling, _listing);

    private Task StopAsync(RangeId range)
    {
        host.Freeze(range, Timeout.InfiniteTimeSpan);
        return host.FindSlot(range) is { Life.IsRetired: true } ? Task.CompletedTask : host.RetireAsync(range);
    }

    /// <summary>
    /// A coordinator in any region may still want to send commits that the successors have lost. So each node drops all
    /// decisions that wait, as in a crash; anchors send theirs again. It does that in two rounds, because coordinators
    /// were about to add some.
    /// </summary>
    private void DropDecisions(MetaSnapshot snapshot)
    {
        if (fence.FindUnanswered(snapshot) is not { } failover)
            return;
        resolutions.DropAll();
        if (_dropped == failover.Id)
            fence.NoteActedOn(failover);
        _dropped = failover.Id;
    }

    private Task FillAsync(MetaSnapshot snapshot, List<SuccessionRow> sources, CancellationToken stopping) =>
        Parallel.ForEachAsync(
            sources,
            new ParallelOptions { MaxDegreeOfParallelism = MaxFilledAtOnce, CancellationToken = stopping },
            (succession, token) =>
                new(
                    TryAsync(succession.Failover, () => replicas.FillSuccessorAsync(snapshot, succession, token), token)
                )
        );

    private async Task ListAsync(
        MetaSnapshot snapshot,
        List<SuccessionRow> held,
        HashSet<RangeId> stillSources,
        CancellationToken stopping
    )
    {
        foreach (var succession in held.Where(succession => !stillSources.Contains(succession.Range.Id)))
        {
            if (!replicas.IsListed(succession))
                await TryAsync(succession.Failover, () => replicas.ListAsync(snapshot, succession, stopping), stopping);
            if (replicas.IsListed(succession) && !replicas.MustKeepHere(snapshot, succession.Range.Id))
                await TryAsync(succession.Failover, () => replicas.DeleteAsync(succession.Range.Id), stopping);
        }

        var unlisted = held.FindAll(succession => !replicas.IsListed(succession));
        if (
            snapshot.Failovers.FirstOrDefault(row =>
                row.Unlisted.Contains(node.Name, StringComparer.Ordinal)
                && !unlisted.Exists(old => old.Failover == row.Id)
            )
            is not { } listed
        )
            return;
        var row = MetaChange.Put(
            MetaRows.FailoverKey(listed.Id),
            listed with
            {
                Unlisted = [.. listed.Unlisted.Where(name => name != node.Name)],
            }
        );
        await TryAsync(listed.Id, () => meta.TryChangeAsync(snapshot, snapshot.Catalog, [row], stopping), stopping);
    }

    private async Task TryAsync(string failover, Func<Task> step, CancellationToken stopping)
    {
        try
        {
            await Task.Run(step, stopping);
        }
        catch (Exception exception) when (!stopping.IsCancellationRequested)
        {
            FailoverLog.StepFailed(Logger, failover, exception.Message);
            await Task.Delay(PauseAfterFailure, Time, stopping);
        }
    }
}

/// <summary>Log messages of forced failovers: event ids 2560–2579.</summary>
internal static partial class FailoverLog
{
    [LoggerMessage(
        2560,
        LogLevel.Warning,
        "failover {Failover}: {Ranges} ranges of region {Region} go on in {To}; their writes after {UpTo} are lost"
    )]
    public static partial void Switched(
        ILogger logger,
        string failover,
        int ranges,
        string region,
        string to,
        Timestamp upTo
    );

    [LoggerMessage(2561, LogLevel.Information, "range {Successor}: begun from the reader of range {Range} at {UpTo}")]
    public static partial void Filled(ILogger logger, RangeId successor, RangeId range, Timestamp upTo);

    [LoggerMessage(
        2562,
        LogLevel.Warning,
        "range {Range} was failed over; its lost writes ({Writes}) are listed under /v1/conflicts?keyspace={Keyspace}"
    )]
    public static partial void Listed(ILogger logger, RangeId range, long writes, string keyspace);

    [LoggerMessage(
        2563,
        LogLevel.Warning,
        "failover {Failover}: this node could not do its part, and tries again: {Reason}"
    )]
    public static partial void StepFailed(ILogger logger, string failover, string reason);
}
