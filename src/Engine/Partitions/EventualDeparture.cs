using System.Collections.Concurrent;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Hosting;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Storage;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Partitions;

/// <summary>
/// Deletes this node's replicas that left their partitions. Before that each is compared with those that stay: a write
/// of level one, or one that the node took while it was cut off, may be nowhere else. Only the node itself deletes
/// them, after it has read their rows, so nobody with an old view deletes one that counts.
/// <see cref="Departure"/> decides, also when a replica is set aside or reinstated instead.
/// </summary>
internal sealed class EventualDeparture(
    INodes nodes,
    NodeStorage storage,
    EventualHost host,
    EventualPartitions partitions,
    EventualTransport transport,
    ICatalog catalog,
    EventualOptions options,
    TimeProvider time,
    ILogger<EventualDeparture> logger
) : IJob
{
    /// <summary>A comparison may fail for a moment while a partition changes. That is no failure of the step.</summary>
    private static readonly TimeSpan QuietWait = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<Guid, long> _waitingSince = new();

    public RunsOn RunsOn => RunsOn.EachNode;

    public TimeSpan Interval => TimeSpan.FromMilliseconds(500);

    public int MaxAtOnce => 4;

    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot)
    {
        if (UnlistGone(snapshot).Any())
            yield return new("rows", stopping => catalog.UpdateAsync(UnlistGone, stopping), LogFailure);
        foreach (var move in MovesIn(snapshot).Where(move => FindLeft(move) is not null))
            yield return new(move.Range, stopping => LeaveAsync(move.Range, stopping), LogFailure);
    }

    private void LogFailure(string reason) => EventualHostLog.NotDeleted(logger, reason);

    private IEnumerable<MoveRow> MovesIn(CatalogSnapshot snapshot) =>
        snapshot.Moves.Where(move => move.Leaving is [_, ..] && partitions.Find(move.Range) is not null);

    /// <summary>The replica of this data directory, if it has left.</summary>
    private ReplicaDescriptor? FindLeft(MoveRow move) =>
        move.Leaving?.FirstOrDefault(left => left.Node == nodes.Self && left.Id == host.IdOf(move.Range));

    /// <summary>Takes the replicas that this node no longer has off the lists, in one change.</summary>
    private IEnumerable<MetaChange> UnlistGone(CatalogSnapshot snapshot) =>
        from move in MovesIn(snapshot)
        let rest = Array.FindAll(move.Leaving!, left => left.Node != nodes.Self || left.Id == host.IdOf(move.Range))
        where rest.Length < move.Leaving!.Length
        select MetaChange.Put(MetaRows.MoveKey(move.Range), move with { Leaving = rest });

    private async Task LeaveAsync(RangeId range, CancellationToken stopping)
    {
        var move = (await catalog.RefreshAsync(stopping)).FindMove(range);
        if (move is null || FindLeft(move) is not { } left || partitions.Find(range) is not { } partition)
            return;
        var verdict = await AttemptAsync(move, partition, left.Id, stopping);
        if (verdict.Step != DepartureStep.Wait)
            _waitingSince.TryRemove(left.Id, out _);
        else if (time.GetElapsedTime(_waitingSince.GetOrAdd(left.Id, time.GetTimestamp())) >= QuietWait)
            throw new InvalidOperationException($"partition {range}: {verdict.Problem}");
        if (
            verdict.Step == DepartureStep.Reinstate
            && await catalog.UpdateAsync(now => Reinstate(now, move, partition.Range.Generation, left), stopping)
        )
            EventualHostLog.Reinstated(logger, range, partition.Range.Keyspace, left.Id);
    }

    /// <summary>A replica is reinstated only by the rows on which that was decided.</summary>
    private static MetaChange[] Reinstate(
        CatalogSnapshot now,
        MoveRow decided,
        long generation,
        ReplicaDescriptor own
    ) =>
        now.FindRange(decided.Range) is { } range
        && range.Generation == generation
        && now.FindMove(range.Id) is { Leaving: { } leaving } move
        && leaving.SequenceEqual(decided.Leaving!)
            ? [.. EventualReplacement.RowsNaming(own, range, move with { Leaving = [.. leaving.Except([own])] })]
            : [];

    private async Task<DepartureVerdict> AttemptAsync(
        MoveRow move,
        EventualPartition partition,
        Guid replica,
        CancellationToken cancellationToken
    )
    {
        if (partition.Configuration.Contains(replica))
            return new(DepartureStep.Wait, "the partition's row still names the replica");
        var range = move.Range;

        // A removal that has failed half way goes on. Its replica cannot be opened any more.
        var verdict = storage.IsRetired(range, replica) || EventualFaults.DeleteWithoutDeparture
            ? new(DepartureStep.Delete)
            : await DecideAsync(move, partition, replica, cancellationToken);
        if (verdict.Step == DepartureStep.SetAside)
        {
            var path = storage.AsidePathOf(range, replica);
            if (verdict.Refused > 0)
            {
                // First, so that no crash leaves the files aside without a word.
                EventualHostLog.SetAside(logger, range, partition.Range.Keyspace, verdict.Refused, path);
                await host.SetAsideAsync(range, replica);
            }
            else
            {
                await host.SetAsideIfLostAsync(range, replica, () =>
                    NodeStorageLog.DamagedSetAside(logger, range, path)
                );
                if (host.IdOf(range) == replica)
                    verdict = new(DepartureStep.Wait, "its directory has just come back");
            }
        }
        else if (
            verdict.Step == DepartureStep.Delete
            && await host.RemoveReplicaAsync(range, replica, Epoch.Zero) is { } kept
        )
        {
            verdict = new(DepartureStep.Wait, kept.Detail);
        }

        return verdict;
    }

    private async Task<DepartureVerdict> DecideAsync(
        MoveRow move,
        EventualPartition partition,
        Guid replica,
        CancellationToken cancellationToken
    )
    {
        if (await host.FindAsync(move.Range, replica) is not { } open)
            return host.FindSlot(move.Range) is { Life.IsLost: true }
                ? new(DepartureStep.SetAside) // nobody can tell whether the others have all that it had
                : new(DepartureStep.Wait, "the replica cannot be opened");
        return await new Departure(open, nodes.Self, transport, options, time).RunAsync(
            partition.Configuration,
            partition.Compared,
            move.Leaving!.Select(left => left.Node).ToHashSet(StringComparer.Ordinal),
            cancellationToken
        );
    }
}
