using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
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
    /// <summary>Replicas that leave in one step. They are drawn, so that waiting ones block no others.</summary>
    private const int MaxPerStep = 16;

    /// <summary>A comparison may fail for a moment while a partition changes. That is no failure of the step.</summary>
    private static readonly TimeSpan QuietWait = TimeSpan.FromSeconds(10);

    /// <summary>Since when every step has left a replica waiting.</summary>
    private long? _waitingSince;

    /// <summary>It stays the same for that long, so that the log has it once.</summary>
    private string? _problem;

    public RunsOn RunsOn => RunsOn.EachNode;

    public TimeSpan Interval => TimeSpan.FromSeconds(1);

    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot) =>
        MovesIn(snapshot).Any() ? [new("left", StepAsync, why => EventualHostLog.NotDeleted(logger, why))] : [];

    /// <summary>Takes replicas one after the other, except those whose comparisons wait for other regions.</summary>
    private async Task StepAsync(CancellationToken stopping)
    {
        List<Task<string?>> attempts = [];
        var moves = MovesIn(await catalog.RefreshAsync(stopping));
        foreach (var move in moves.OrderBy(_ => nodes.Random.Next()).Take(MaxPerStep))
        {
            attempts.Add(LeaveAsync(move, stopping));
            if (partitions.Find(move.Range)?.Configuration.Regions is null)
                await attempts[^1].Quietly();
        }

        var all = Task.WhenAll(attempts);
        await all.Quietly();
        await catalog.UpdateAsync(UnlistGone, stopping);
        if ((await all).OfType<string>().FirstOrDefault() is not { } problem)
            (_waitingSince, _problem) = (null, null);
        else if (time.GetElapsedTime(_waitingSince ??= time.GetTimestamp()) >= QuietWait)
            throw new InvalidOperationException(_problem ??= problem);
    }

    private IEnumerable<MoveRow> MovesIn(CatalogSnapshot snapshot) =>
        snapshot.Moves.Where(move =>
            (move.Leaving ?? []).Any(left => left.Node == nodes.Self) && partitions.Find(move.Range) is not null
        );

    /// <summary>The replica of this data directory, if it has left.</summary>
    private ReplicaDescriptor? FindLeft(MoveRow move) =>
        move.Leaving?.FirstOrDefault(left => left.Node == nodes.Self && left.Id == host.IdOf(move.Range));

    /// <summary>Takes the replicas that this node no longer has off the lists, in one change.</summary>
    private IEnumerable<MetaChange> UnlistGone(CatalogSnapshot snapshot) =>
        from move in MovesIn(snapshot)
        let rest = Array.FindAll(move.Leaving!, left => left.Node != nodes.Self || left.Id == host.IdOf(move.Range))
        where rest.Length < move.Leaving!.Length
        select MetaChange.Put(MetaRows.MoveKey(move.Range), move with { Leaving = rest });

    /// <returns>Why the replica must wait; null if it need not.</returns>
    private async Task<string?> LeaveAsync(MoveRow move, CancellationToken stopping)
    {
        var range = move.Range;
        if (FindLeft(move) is not { } left || partitions.Find(range) is not { } partition)
            return null;
        var verdict = await AttemptAsync(move, partition, left.Id, stopping);
        if (
            verdict.Step == DepartureStep.Reinstate
            && await catalog.UpdateAsync(now => Reinstate(now, move, partition.Range.Generation, left), stopping)
        )
            EventualHostLog.Reinstated(logger, range, partition.Range.Keyspace, left.Id);
        return verdict.Step == DepartureStep.Wait ? $"partition {range}: {verdict.Problem}" : null;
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

        // A removal that has failed half way goes on. Opening its replica would fail, or would report damage.
        if (storage.Aside.HasAllOf(range, replica))
        {
            await host.SetAsideAsync(range, replica);
            return new(DepartureStep.SetAside);
        }

        var verdict =
            storage.IsRetired(range, replica) || EventualFaults.DeleteWithoutDeparture
                ? new(DepartureStep.Delete)
                : await DecideAsync(move, partition, replica, cancellationToken);
        if (verdict.Step == DepartureStep.SetAside)
        {
            var path = storage.Aside.PathOf(range, replica);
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
