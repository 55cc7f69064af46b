using GrainDb.Engine.Backups;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Transactions;

namespace GrainDb.Engine.Wiring;

/// <summary>What a node has for backups and restores.</summary>
internal sealed class BackupParts : IDisposable
{
    private readonly NodeStore _store;

    public BackupParts(
        NodeEnvironment host,
        ControlParts control,
        RequestParts requests,
        PartitionParts partitions,
        MoveParts moves,
        CancellationToken stopping
    )
    {
        var (node, nodes, time, databaseTime) = (host.Settings, host.Nodes, host.Time, host.DatabaseTime);
        var (view, meta) = (control.View, control.Requests);
        _store = new(node, host.BackupFiles, host.BucketOpeners);
        Stored = new(_store, host.Scheduler, time);

        var jobs = new BackupJobs(meta, host.Instance, databaseTime, host.Log<BackupJobs>());
        var runner = new JobRunner(node, jobs, view, meta, host.Scheduler, time, host.Log<JobRunner>(), stopping);
        var transfer = new KeyspaceTransfer(
            view,
            control.Router,
            partitions.View,
            partitions.Transport,
            partitions.Reader,
            time
        );
        var restore = new RestoreSteps(
            transfer,
            control.Keyspaces,
            view,
            new KeyspaceFilling(transfer, nodes, moves.Room, host.Clock, host.Storage, node),
            requests.Keys,
            databaseTime,
            host.AgreedNow,
            host.Clock,
            token => PresentSnapshot.SettleAsync(requests.Context, token),
            nodes,
            host.BuiltInSagas
        );
        Requests = new(
            node,
            nodes,
            Stored,
            control.Catalog,
            databaseTime,
            meta,
            requests.Context,
            jobs,
            runner,
            transfer,
            restore,
            host.SagaKeyspaces,
            host.Log<BackupJobs>()
        );

        var schedule = new ScheduledBackups(
            node,
            nodes,
            meta,
            Requests,
            Stored,
            databaseTime,
            host.Log<ScheduledBackups>()
        );
        Loops = [new JobDriver(schedule, nodes, control.Catalog, host.Control, time, host.Logs)];
    }

    public StoredBackups Stored { get; }

    public NodeBackups Requests { get; }

    public IReadOnlyList<BackgroundLoop> Loops { get; }

    public void Dispose() => _store.Dispose();
}
