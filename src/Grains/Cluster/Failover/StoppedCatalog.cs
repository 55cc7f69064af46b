using GrainDb.Engine.Jobs.Recovery;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging.Abstractions;

namespace GrainDb.Grains.Failover;

/// <summary>
/// Runs a <see cref="CatalogRecovery"/> on the files of a stopped node. (1) The old replica is renamed, and stays. (2)
/// The new one is filled in its place. (3) <c>meta.json</c> names it. (4) The manifest does, which commits. After a
/// crash before that, the same plan is confirmed again.
/// </summary>
internal sealed class StoppedCatalog(
    IWalFileSystem files,
    string directory,
    string node,
    IReadOnlyList<string> lost,
    TimeProvider time
)
{
    private readonly HybridLogicalClock _clock = new(time, HybridLogicalClock.DefaultMaxOffset);
    private readonly string _place = Path.Combine(directory, "ranges", RangeId.Meta.ToString());

    /// <exception cref="NodeStartException">The catalog cannot be recovered on this node.</exception>
    public (string Plan, IReadOnlyList<string> Lines) Preview()
    {
        using var stopped = DirectoryOwnership.AcquireOnce(files, directory);
        var manifest = ReplicaManifest.Load(files, directory);
        using var old = OpenOld(manifest);
        var recovery = Read(old);
        var (epoch, lsn, at) = recovery.LastRecord;
        return (
            recovery.Plan,
            [
                $"The catalog of node {node} ends at epoch {epoch}, LSN {lsn}, written {at.ToTime():u}.",
                .. recovery.FindWarnings(manifest.Replicas.Keys.Select(id => new RangeId(id))),
            ]
        );
    }

    /// <inheritdoc cref="Preview"/>
    public void Recover(string plan)
    {
        using var stopped = DirectoryOwnership.AcquireOnce(files, directory);
        var manifest = ReplicaManifest.Load(files, directory);
        using (var current = OpenOld(manifest))
        {
            if (Read(current).Plan != plan)
                throw new NodeStartException("recover: the catalog has changed since the preview");
        }

        manifest.Raise();
        MakeRoom(AsideOf(manifest.Find(RangeId.Meta)!));
        using var old = OpenOld(manifest);
        var entry = new ReplicaManifest.Entry(Guid.NewGuid(), IsOpened: true, RangeConfiguration.Unknown)
        {
            IsUnfilled = true,
        };
        using (
            var fresh = new ReplicaAcceptor(
                Open(entry, _place),
                ReplicationOptions.Default,
                time,
                new LeaseMemory(time, time.GetTimestamp())
            )
        )
        {
            var (range, version) = Read(old)
                .Fill(fresh, MetaRangeFile.Load(files, directory)?.MetaRange.Generation ?? 0);
            MetaRangeFile.Save(files, directory, new MetaPlace(range, version.Value));
        }

        manifest.Replace(RangeId.Meta, entry);
    }

    private string AsideOf(ReplicaManifest.Entry entry) => $"{_place}.aside-{entry.Id:N}";

    private void MakeRoom(string aside)
    {
        if (!files.DirectoryExists(aside))
            files.Rename(_place, aside);
        files.SyncDirectory(Path.GetDirectoryName(_place)!);
        DurableDirectory.Create(files, _place);
        foreach (var file in files.ListFiles(_place))
            files.Delete(Path.Combine(_place, file));
    }

    private RangeReplica OpenOld(ReplicaManifest manifest) =>
        manifest.Find(RangeId.Meta) is { IsOpened: true } entry
        && Array.Find([AsideOf(entry), _place], files.DirectoryExists) is { } path
            ? OpenAlsoIfDamaged(manifest, entry, path)
            : throw new NodeStartException(
                $"recover: node {node} has no replica of the catalog. Try the other nodes that remain; "
                    + "if none has one, restore a backup into a new database"
            );

    /// <summary>
    /// A damaged log costs the vote, as at a start, because the operator may start the node instead of confirming.
    /// </summary>
    private RangeReplica OpenAlsoIfDamaged(ReplicaManifest manifest, ReplicaManifest.Entry entry, string path)
    {
        try
        {
            return OpenNow();
        }
        catch (WalCorruptionException damage)
        {
            var tails = new Tails(files, directory, manifest, new(), NullLogger.Instance);
            if (!tails.TrySalvage(RangeId.Meta, entry, path, damage))
                throw;
            return OpenNow();
        }

        RangeReplica OpenNow()
        {
            if (manifest.Find(RangeId.Meta)!.HasForgotten)
                ReplicaFiles.GiveVoteUp(files, path, RangeId.Meta, entry.Id);
            return Open(entry, path);
        }
    }

    private RangeReplica Open(ReplicaManifest.Entry entry, string path)
    {
        var storage = new StorageOptions();
        return RangeReplica.OpenUnloaded(
            new(
                RangeId.Meta,
                entry.Id,
                path,
                storage.Wal with
                {
                    NeedsDirectory = true,
                },
                storage.GroupCommit,
                entry.Initial
            )
            {
                IsUnfilled = entry.IsUnfilled,
            },
            files,
            _clock
        );
    }

    private CatalogRecovery Read(RangeReplica old)
    {
        var recovery = new CatalogRecovery(old, node, lost);
        return recovery.Refusal is { } refusal ? throw new NodeStartException($"recover: {refusal}") : recovery;
    }
}
