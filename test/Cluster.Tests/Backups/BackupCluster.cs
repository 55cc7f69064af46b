using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Sagas;
using GrainDb.Grains.Node;
using GrainDb.Grains.Sagas;
using GrainDb.Interfaces.Backups;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Backups;

/// <summary>A cluster whose nodes share a directory of backups. Its last node runs the jobs.</summary>
internal sealed class BackupCluster(GrainDbCluster cluster, RecordedService service, string directory)
    : IAsyncDisposable
{
    public GrainDbCluster Cluster => cluster;

    public RecordedService Service => service;

    public NodeOptions Options => cluster.Service<NodeOptions>(cluster.Nodes.Count - 1);

    public IBackups Backups
    {
        get
        {
            Options.BackupDirectory = directory; // a restarted node has new options
            return cluster.Service<IBackups>(cluster.Nodes.Count - 1);
        }
    }

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public static async Task<BackupCluster> StartAsync(
        int nodes,
        TestDirectory backups,
        params IIncomingGrainCallFilter[] filters
    )
    {
        var service = new RecordedService();
        var options = new GrainDbClusterOptions
        {
            Nodes = nodes,
            Patience = Hanging.Limit,
            ConfigureNode = silo =>
            {
                silo.Services.AddSingleton<ISagaService>(service);
                foreach (var filter in filters)
                    silo.Services.AddSingleton(filter);
            },
        };
        return new(
            await GrainDbCluster.StartStallFreeAsync(ClusterPlan.For(options) with { ServesHttp = false }),
            service,
            backups.Path
        );
    }

    public async Task<BackupJob> BeginAsync(BackupRequest request) =>
        (await Backups.BeginBackupAsync(request, null, Cancellation)).Job;

    public async Task<BackupJob> BeginAsync(RestoreRequest request) =>
        (await Backups.BeginRestoreAsync(request, null, Cancellation)).Job;

    public async Task BackUpAsync(BackupRequest request) => Assert.Null(await ErrorOfAsync(await BeginAsync(request)));

    public async Task RestoreAsync(RestoreRequest request) =>
        Assert.Null(await ErrorOfAsync(await BeginAsync(request)));

    /// <summary>Waits for the end of a job.</summary>
    public async Task<string?> ErrorOfAsync(BackupJob job)
    {
        await cluster.UntilAsync(async () =>
            (job = (await Backups.GetJobAsync(job.Id, Cancellation))!).State != BackupJobState.Running
        );
        return job.Error;
    }

    /// <summary>Begins a backup, and holds it at its first write while something else happens.</summary>
    public async Task<BackupJob> WhileHeldAsync(BackupRequest request, Func<BackupJob, Task> meanwhile)
    {
        var (came, goesOn) = (
            new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously),
            new TaskCompletionSource()
        );
        GrainDbCluster.FilesOf(cluster.Nodes[^1]).Disturbance = (path, _) =>
        {
            if (path.EndsWith(".partial", StringComparison.Ordinal) && came.TrySetResult())
                goesOn.Task.Wait();
        };
        try
        {
            var job = await BeginAsync(request);
            await came.Task.WaitAsync(Hanging.Limit, Cancellation);
            await meanwhile(job);
            return job;
        }
        finally
        {
            goesOn.SetResult();
        }
    }

    public ValueTask DisposeAsync() => cluster.DisposeAsync();
}
