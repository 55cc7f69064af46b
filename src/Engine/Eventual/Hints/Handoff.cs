using GrainDb.Engine.Time;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>The result of a delivery.</summary>
/// <param name="Delivered">Hints that were taken.</param>
/// <param name="Voided">
/// Hints of an old epoch. Comparisons have delivered their states since, so they are removed.
/// </param>
/// <param name="IsComplete">Whether no hint is left for the target.</param>
internal readonly record struct HandoffReport(int Delivered, int Voided, bool IsComplete);

/// <summary>
/// Delivers the hints that a node keeps to their replicas, oldest first, at a bounded rate. A delivered hint is
/// removed. If its replica was replaced, the replacement gets it; if there is none, the first member.
/// </summary>
/// <param name="store">The hints.</param>
/// <param name="transport">The way to the replicas.</param>
/// <param name="configurations">Who holds a partition now; null when it does not exist any more.</param>
/// <param name="options">Bounds.</param>
/// <param name="time">For the rate.</param>
internal sealed class Handoff(
    HintStore store,
    IEventualTransport transport,
    Func<RangeId, PartitionConfiguration?> configurations,
    EventualOptions options,
    TimeProvider time
)
{
    /// <summary>Delivers a replica's hints.</summary>
    /// <exception cref="OperationCanceledException">The caller gave up.</exception>
    public async Task<HandoffReport> RunAsync(ReplicaDescriptor target, CancellationToken cancellationToken)
    {
        var throttle = new Throttle(options.BytesPerSecond, time);
        var (delivered, voided) = (0, 0);
        while (store.Peek(target.Id, options.MaxBatchBytes) is { Count: > 0 } hints)
        {
            cancellationToken.ThrowIfCancellationRequested();

            // A message has one partition and one epoch.
            var first = hints[0].Hint;
            List<StoredHint> together =
            [
                .. hints.TakeWhile(hint => hint.Hint.Partition == first.Partition && hint.Hint.Epoch == first.Epoch),
            ];
            var outcome = await DeliverAsync(first, together).WaitAsync(cancellationToken);
            if (
                outcome is not (EventualOutcome.Done or EventualOutcome.OldEpoch)
                || !await store.ReleaseAsync([.. together.Select(hint => hint.Lsn)])
            )
                return new(delivered, voided, IsComplete: false);
            delivered += outcome == EventualOutcome.Done ? together.Count : 0;
            voided += outcome == EventualOutcome.OldEpoch ? together.Count : 0;
            await throttle.PassAsync(together.Sum(hint => hint.Bytes), cancellationToken);
        }

        return new(delivered, voided, IsComplete: true);
    }

    /// <summary>
    /// Tries the target first. A target that joined lately may refuse a hint that others still take; then one of them
    /// gets it, and a comparison brings it to the target. A hint is outdated only if all refuse it.
    /// </summary>
    private async Task<EventualOutcome?> DeliverAsync(Hint first, List<StoredHint> together)
    {
        if (configurations(first.Partition) is not { } configuration)
            return EventualOutcome.Done; // the partition was deleted with its data
        var target = configuration.All.FirstOrDefault(replica => replica.Id == first.Target.Id)
            ?? configuration.All.FirstOrDefault(replica => replica.Node == first.Target.Node)
            ?? configuration.Members[0];
        KeyState[] states = [.. together.Select(hint => new KeyState(hint.Hint.Key, hint.Hint.State))];
        EventualOutcome? outcome = null;
        foreach (var to in configuration.All.OrderBy(replica => replica == target ? 0 : 1))
        {
            var answer = transport.IsReachable(to.Node)
                ? await transport.MergeAsync(
                    first.Partition,
                    to,
                    new(to.Id, configuration.Version, first.Epoch, states)
                )
                : null;
            outcome = answer?.Outcome;
            if (outcome != EventualOutcome.OldEpoch)
                return outcome;
        }

        return outcome;
    }
}
