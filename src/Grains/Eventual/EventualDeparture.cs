using GrainDb.Engine.Eventual;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Node;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Eventual;

/// <summary>
/// Deletes this node's replicas that left their partitions. Before that each is compared with those that stay: a write
/// of level one, or one that the node took while it was cut off, may be nowhere else. Only the node itself deletes
/// them, after it has read their rows, so nobody with an old view deletes one that counts.
/// </summary>
internal sealed class EventualDeparture(
    NodeOptions node,
    NodeStorage storage,
    EventualHost host,
    EventualPartitions partitions,
    EventualTransport transport,
    MetaCache meta,
    EventualOptions options,
    TimeProvider time,
    ILogger<EventualDeparture> logger
)
{
    /// <summary>Replicas that leave in one round.</summary>
    private const int MaxAtOnce = 16;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private long? _looked;

    /// <summary>
    /// Why the last attempt failed. The log has each reason once, because a region may be cut off from the meta range
    /// for hours.
    /// </summary>
    private string? _problem;

    public async Task LeaveAsync(CancellationToken cancellationToken)
    {
        if ((_looked is { } last && time.GetElapsedTime(last) < Interval) || !FindLeft(meta.Current).Any())
            return;
        _looked = time.GetTimestamp();
        try
        {
            var gone = await DeleteAsync(
                [.. FindLeft(await meta.RefreshAsync(cancellationToken)).Take(MaxAtOnce)],
                cancellationToken
            );

            // The rows may have changed meanwhile; what is deleted stays so, and the next round finds it.
            var snapshot = await meta.RefreshAsync(cancellationToken);
            var changes = FindLeft(snapshot)
                .Where(left => gone.Contains(left.Replica.Id))
                .Select(left =>
                    MetaChange.Put(
                        MetaRows.MoveKey(left.Move.Range),
                        left.Move with
                        {
                            Leaving = [.. left.Move.Leaving!.Where(other => other != left.Replica)],
                        }
                    )
                );
            if (gone.Count > 0)
                await meta.TryChangeAsync(snapshot, snapshot.Catalog, changes, cancellationToken);
            _problem = null;
        }
        catch (Exception exception) when (exception is GrainDbException or IOException or InvalidOperationException)
        {
            if (_problem != exception.Message)
                EventualHostLog.NotDeleted(logger, exception.Message);
            _problem = exception.Message;
        }
    }

    /// <summary>Deletes replicas one after the other, except those whose comparisons wait for other regions.</summary>
    /// <returns>The replicas that are gone.</returns>
    private async Task<HashSet<Guid>> DeleteAsync(
        List<(MoveRow Move, ReplicaDescriptor Replica)> left,
        CancellationToken cancellationToken
    )
    {
        List<Task<bool>> deletions = [];
        foreach (var (move, replica) in left)
        {
            deletions.Add(TryDeleteAsync(move, replica, cancellationToken));
            if (partitions.Find(move.Range)?.Configuration.Regions is null)
                await ((Task)deletions[^1]).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var areGone = await Task.WhenAll(deletions);
        return [.. left.Where((_, index) => areGone[index]).Select(each => each.Replica.Id)];
    }

    private IEnumerable<(MoveRow Move, ReplicaDescriptor Replica)> FindLeft(MetaSnapshot? snapshot) =>
        (snapshot?.Moves ?? [])
            .Where(move => partitions.Find(move.Range) is not null)
            .SelectMany(
                move => (move.Leaving ?? []).Where(replica => replica.Node == node.Name),
                (move, replica) => (move, replica)
            );

    private async Task<bool> TryDeleteAsync(
        MoveRow move,
        ReplicaDescriptor replica,
        CancellationToken cancellationToken
    )
    {
        if (partitions.Find(move.Range) is not { } partition || partition.Configuration.Contains(replica.Id))
            return false;
        if (storage.FindReplica(move.Range)?.Id != replica.Id)
            return true;
        if (host.FindSlot(move.Range) is not { Life.IsLost: true })
        {
            if (await host.FindAsync(move.Range, replica.Id) is not { } open)
                return false;

            // One that never joined took nothing.
            if (
                open.Standing.IsJoined
                && !(
                    await new PartitionRepair(open, transport, options, time).RunAsync(
                        partition.Compared,
                        cancellationToken
                    )
                ).IsComplete
            )
                return false;
        }

        return await host.RemoveReplicaAsync(move.Range, replica.Id, Epoch.Zero) is null;
    }
}
