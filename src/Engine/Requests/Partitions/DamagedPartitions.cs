using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Storage;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Partitions;

/// <summary>
/// Sets damaged eventual replicas aside, and <see cref="EventualReplacement"/> then replaces them. That takes a sound
/// member (<see cref="SoundMembers"/>), or an operator's consent (<see cref="GivenUpReplica"/>). Until then the files
/// stay where they are, because they may be the only copy.
/// </summary>
internal sealed class DamagedPartitions(
    INodes nodes,
    EventualHost host,
    EventualPartitions partitions,
    EventualTransport transport,
    ICatalog catalog,
    EventualOptions options,
    IStorageSettings storage,
    NodeStorage files,
    TimeProvider time,
    ILogger<DamagedPartitions> logger
) : BackgroundLoop(time, logger)
{
    protected override TimeSpan Period => storage.MaintenanceInterval;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        await Task.WhenAll(host.Unreadable.Select(SetAsideIfCoveredAsync).ToList()).WaitAsync(stopping);
        foreach (var slot in host.Open)
        {
            if (
                slot is { Replica: { HasDamagedRun: true } replica, Broken: null }
                && partitions.Find(slot.Range) is { } partition
                && await new Salvage(replica, transport, partition.Configuration, options).RunAsync(stopping)
                && slot.Replica == replica
            )
            {
                Announce(slot.Range, replica.Id);
                await host.SetAsideAsync(slot.Range, replica.Id);
            }
        }

        // The view from before a restart may have a consent that has ended, and that was for other damage.
        if (catalog.Current is { } known && OwnConsents(known) is not [])
            await GiveUpAsync(await catalog.RefreshAsync(stopping), stopping);
    }

    private async Task SetAsideIfCoveredAsync(RangeId range)
    {
        if (
            host.IdOf(range) is { } id
            && partitions.Find(range) is { } partition
            && await SoundMembers.ExistAsync(transport, range, partition.Configuration, id)
        )
            await host.SetAsideIfLostAsync(range, id, () => Announce(range, id));
    }

    private void Announce(RangeId range, Guid replica) =>
        NodeStorageLog.DamagedSetAside(Logger, range, files.Aside.PathOf(range, replica));

    private List<GivenUpReplica> OwnConsents(CatalogSnapshot snapshot) =>
        [.. GivenUpReplica.In(snapshot).Where(consent => consent.Replica.Node == nodes.Self).Distinct()];

    private async Task GiveUpAsync(CatalogSnapshot snapshot, CancellationToken stopping)
    {
        List<GivenUpReplica> ended = [];
        foreach (var consent in OwnConsents(snapshot))
        {
            try
            {
                if (!consent.IsAwaited(snapshot) || await TryGiveUpAsync(consent, stopping))
                    ended.Add(consent);
            }
            catch (IOException exception)
            {
                ReportFailure(exception); // the next partition may have room
            }
        }

        if (ended.Count > 0)
            await catalog.UpdateAsync(now => GivenUpReplica.End(now, ended), stopping);
    }

    /// <returns>
    /// Whether the replica is durably sound now. One that is set aside ends its consent by its row, and a salvaged one
    /// in the next round.
    /// </returns>
    private async Task<bool> TryGiveUpAsync(GivenUpReplica consent, CancellationToken stopping)
    {
        var (range, id) = (consent.Partition, consent.Replica.Id);
        if (partitions.Find(range) is not { } partition)
            return false;
        if (await host.FindAsync(range, id) is not { } replica)
        {
            if (host.IdOf(range) != id || host.FindSlot(range) is not { Life.IsLost: true })
                return false;

            // Other members may have forgotten tombstones that the log has lost, so its values would come back.
            if (partition.Configuration.Members is not [_] || !await host.TrySalvageAsync(range, id))
                await host.SetAsideIfLostAsync(range, id, () => Announce(range, id));
            return false;
        }

        files.Aside.MoveSalvagedOut(range);
        var slot = host.FindSlot(range);
        return slot?.Checkpoints is { } checkpoints
            && (!replica.HasDamagedRun || await replica.TryGiveUpDamageAsync(Progress, KeepDamaged))
            && await checkpoints.NowAsync() is not null;

        void Progress()
        {
            stopping.ThrowIfCancellationRequested();
            slot?.Touch();
        }

        void KeepDamaged() => EventualHostLog.DamageGivenUp(Logger, range, files.Aside.KeepRuns(range));
    }
}
