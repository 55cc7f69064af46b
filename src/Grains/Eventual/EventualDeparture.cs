using GrainDb.Engine.Catalog;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Hosting;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Hosting;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Eventual;

/// <summary>
/// Deletes this node's replicas that left their partitions. Before that each is compared with those that stay: a write
/// of level one, or one that the node took while it was cut off, may be nowhere else. Only the node itself deletes
/// them, after it has read their rows, so nobody with an old view deletes one that counts.
/// <see cref="Departure"/> decides, also when a replica is set aside or reinstated instead.
/// </summary>
internal sealed class EventualDeparture(
    NodeOptions node,
    NodeStorage storage,
    EventualHost host,
    EventualPartitions partitions,
    EventualTransport transport,
    CatalogCache meta,
    EventualOptions options,
    TimeProvider time,
    ILogger<EventualDeparture> logger
)
{
    /// <summary>Replicas that leave in one round. They are drawn, so that waiting ones block no others.</summary>
    private const int MaxAtOnce = 16;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>A comparison may fail for a moment while a partition changes. That needs no log line.</summary>
    private static readonly TimeSpan QuietWait = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Why attempts have failed since the last round without a wait. The log has each reason once, because a region may
    /// be cut off from the catalog for hours.
    /// </summary>
    private readonly HashSet<string> _told = new(StringComparer.Ordinal);

    private long? _looked;

    /// <summary>Since when every round has left a replica waiting.</summary>
    private long? _waitingSince;

    public async Task LeaveAsync(CancellationToken cancellationToken)
    {
        if ((_looked is { } last && time.GetElapsedTime(last) < Interval) || !FindLeft(meta.Current).Any())
            return;
        _looked = time.GetTimestamp();
        try
        {
            var attempts = await AttemptAllAsync(
                [.. FindLeft(await meta.RefreshAsync(cancellationToken)).Shuffle().Take(MaxAtOnce)],
                cancellationToken
            );

            // The rows may have changed meanwhile; what is deleted stays so, and the next round finds it.
            var snapshot = await meta.RefreshAsync(cancellationToken);

            // One change cannot write a row twice, and a node with two directories may list two replicas in it.
            var ended = attempts
                .Where(attempt => Ends(snapshot, attempt))
                .DistinctBy(attempt => attempt.Left.Move.Range)
                .ToList();
            var changes = ended.SelectMany(attempt => RowsOf(snapshot, attempt));
            if (ended.Count > 0 && await meta.TryChangeAsync(snapshot, snapshot.Catalog, changes, cancellationToken))
            {
                foreach (var (left, _) in ended.Where(attempt => attempt.Verdict.Step == DepartureStep.Reinstate))
                    EventualHostLog.Reinstated(logger, left.Move.Range, left.Partition.Range.Keyspace, left.Replica.Id);
            }

            NoteWaiting(attempts.Find(attempt => attempt.Verdict.Step == DepartureStep.Wait));
        }
        catch (Exception exception) when (exception is GrainDbException or IOException or InvalidOperationException)
        {
            if (_told.Add(exception.Message))
                EventualHostLog.NotDeleted(logger, exception.Message);
        }
    }

    /// <summary>A replica is reinstated only by the rows on which that was decided.</summary>
    private static bool Ends(CatalogSnapshot snapshot, Attempt attempt)
    {
        var (left, verdict) = attempt;
        var leaving = snapshot.FindMove(left.Move.Range)?.Leaving ?? [];
        return verdict.Step switch
        {
            DepartureStep.Wait => false,
            DepartureStep.Reinstate => leaving.SequenceEqual(left.Move.Leaving!)
                && snapshot.FindRange(left.Move.Range)?.Generation == left.Partition.Range.Generation,
            _ => leaving.Contains(left.Replica),
        };
    }

    private static IEnumerable<MetaChange> RowsOf(CatalogSnapshot snapshot, Attempt attempt)
    {
        var (id, replica) = (attempt.Left.Move.Range, attempt.Left.Replica);
        var move = snapshot.FindMove(id)!;
        if (attempt.Verdict.Step == DepartureStep.Reinstate)
        {
            var range = snapshot.FindRange(id)!;
            yield return MetaChange.Put(
                MetaRows.RangeKey(id),
                range with
                {
                    Generation = range.Generation + 1,
                    Replicas = WithOwn(range.Replicas),
                }
            );
            move = move with { Incoming = move.Incoming is { } incoming ? WithOwn(incoming) : null };
        }

        yield return MetaChange.Put(
            MetaRows.MoveKey(id),
            move with
            {
                Leaving = [.. move.Leaving!.Where(other => other != replica)],
            }
        );

        ReplicaDescriptor[] WithOwn(ReplicaDescriptor[] replicas) =>
            [.. replicas.Select(other => other.Node == replica.Node ? replica : other)];
    }

    private void NoteWaiting(Attempt? waiting)
    {
        if (waiting is null)
        {
            _waitingSince = null;
            _told.Clear();
            return;
        }

        _waitingSince ??= time.GetTimestamp();
        if (time.GetElapsedTime(_waitingSince.Value) >= QuietWait && _told.Add(waiting.Verdict.Problem))
            EventualHostLog.NotDeleted(logger, $"partition {waiting.Left.Move.Range}: {waiting.Verdict.Problem}");
    }

    /// <summary>Takes replicas one after the other, except those whose comparisons wait for other regions.</summary>
    private async Task<List<Attempt>> AttemptAllAsync(List<LeftReplica> replicas, CancellationToken cancellationToken)
    {
        List<Task<Attempt>> attempts = [];
        foreach (var left in replicas)
        {
            attempts.Add(AttemptAsync(left, cancellationToken));
            if (left.Partition.Configuration.Regions is null)
                await ((Task)attempts[^1]).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return [.. await Task.WhenAll(attempts)];
    }

    private IEnumerable<LeftReplica> FindLeft(CatalogSnapshot? snapshot)
    {
        foreach (var move in snapshot?.Moves ?? [])
        {
            foreach (var replica in (move.Leaving ?? []).Where(replica => replica.Node == node.Name))
            {
                if (partitions.Find(move.Range) is { } partition)
                    yield return new(move, partition, replica);
            }
        }
    }

    private async Task<Attempt> AttemptAsync(LeftReplica left, CancellationToken cancellationToken)
    {
        var (range, replica) = (left.Move.Range, left.Replica.Id);
        if (partitions.Find(range) is not { } partition || partition.Configuration.Contains(replica))
            return new(left, new(DepartureStep.Wait, "the partition's row still names the replica"));
        if (storage.FindReplica(range)?.Id != replica)
            return new(left, new(DepartureStep.Delete));
        var verdict = await DecideAsync(left.Move, partition, replica, cancellationToken);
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

        return new(left, verdict);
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
        return await new Departure(open, node.Name, transport, options, time).RunAsync(
            partition.Configuration,
            partition.Compared,
            move.Leaving!.Select(left => left.Node).ToHashSet(StringComparer.Ordinal),
            cancellationToken
        );
    }

    private sealed record LeftReplica(MoveRow Move, EventualPartition Partition, ReplicaDescriptor Replica);

    private sealed record Attempt(LeftReplica Left, DepartureVerdict Verdict);
}
