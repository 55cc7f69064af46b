using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Jobs;

public sealed class JobSchedulerTests
{
    [Theory]
    [InlineData(null, false, 1)]
    [InlineData(30, false, 30)]
    [InlineData(30, true, 30)]
    public async Task A_failed_step_waits_for_its_pause_also_if_its_job_omits_it_meanwhile(
        int? pause,
        bool isOmitted,
        int seconds
    )
    {
        var catalog = CatalogOfACluster();
        var time = new FakeTimeProvider();
        var job = new FailingJob(pause is { } own ? TimeSpan.FromSeconds(own) : null);
        var scheduler = new JobScheduler(job, nodes: null!, catalog, new ControlOptions(), time);
        await TickAsync();

        job.IsDue = !isOmitted;
        await TickAsync();
        job.IsDue = true;
        time.Advance(TimeSpan.FromSeconds(seconds) - TimeSpan.FromMilliseconds(1));
        await TickAsync();
        Assert.Equal(1, job.Attempts);

        time.Advance(TimeSpan.FromMilliseconds(1));
        await TickAsync();
        Assert.Equal(2, job.Attempts);

        Task TickAsync()
        {
            scheduler.Tick(TestContext.Current.CancellationToken);
            return scheduler.Idle;
        }
    }

    /// <summary>A job runs only on a node that has a catalog.</summary>
    private static ICatalog CatalogOfACluster()
    {
        var profile = Profile.WithFixedRanges(nodes: 1) with { CatalogVoters = 1 };
        using var cluster = new SimulatedCluster(new World(1, Trace.None), profile);
        cluster.Create(new() { Name = "shop" });
        return cluster.Machines[0].Program.Catalog;
    }

    private sealed class FailingJob(TimeSpan? pause) : IJob
    {
        public bool IsDue { get; set; } = true;

        public int Attempts { get; private set; }

        public RunsOn RunsOn => RunsOn.EachNode;

        public TimeSpan Interval => TimeSpan.FromSeconds(1);

        public IEnumerable<JobStep> Next(CatalogSnapshot snapshot) =>
            IsDue ? [new("range", FailAsync, _ => { }) { PauseAfterFailure = pause }] : [];

        private Task FailAsync(CancellationToken stopping) => throw new IOException($"attempt {++Attempts} has failed");
    }
}
