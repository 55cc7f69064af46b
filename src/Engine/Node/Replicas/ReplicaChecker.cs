using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Replicas;

/// <summary>
/// Opens replicas for an operator, and says which are damaged. Opening reads a replica's log and its checkpoint, but
/// not each block of its runs. The replicas then stay in memory until they are idle again, or memory is short.
/// </summary>
internal sealed class ReplicaChecker(
    string node,
    NodeStorage storage,
    NodeReplicas replicas,
    ReplicaHost voting,
    TimeProvider time
)
{
    /// <summary>Below the time for which the caller waits, so that one slow replica does not hide the others.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    public async Task<ReplicaProblem[]> CheckAsync(RangeId[] ranges) =>
        [.. (await Task.WhenAll(ranges.Select(CheckAsync))).OfType<ReplicaProblem>()];

    private async Task<ReplicaProblem?> CheckAsync(RangeId range)
    {
        if (storage.FindReplica(range) is not { } entry)
            return Damaged("the node does not have it");
        if (!entry.IsOpened)
            return null; // it has no files yet
        var host = replicas.HostOf(range);
        var loading = LoadAsync();
        loading.Abandon();
        await loading.WaitAsync(Patience, time).Quietly();

        var report = host.Report(range, entry.Id);
        var acceptor = voting.FindOpen(range);
        if (report.State == ReplicaState.Broken || report.IsDamagedPartition || acceptor?.Replica.HasDamagedRun == true)
            return Damaged(report.Detail ?? "a file is damaged");
        if (acceptor is { IsRecovering: true, IsUnfilled: false })
        {
            var cause = storage.Tails.FindLastDamage(range) is { } damage
                ? $". The range's last damage since the node started: {damage}"
                : "";
            return Damaged($"it has lost data, and has no vote until the other replicas have restored it{cause}");
        }

        if (report.State == ReplicaState.Idle || !loading.IsCompletedSuccessfully)
            return new(
                range.Value,
                node,
                IsDamaged: false,
                "it could not be loaded now; see the node's log and memory"
            );
        return null;

        ReplicaProblem Damaged(string detail) => new(range.Value, node, IsDamaged: true, detail);

        async Task LoadAsync()
        {
            await host.OpenAsync(range, entry.Id);
            await (voting.FindSlot(range)?.Loading ?? Task.CompletedTask);
        }
    }
}
