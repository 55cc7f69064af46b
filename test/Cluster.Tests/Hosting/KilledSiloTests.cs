using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Hosting;

public sealed class KilledSiloTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Orleans stops a silo that reads of its own death, and that can come before the kill's stop.</summary>
    [LongFact]
    public async Task A_silo_that_is_killed_while_it_stops_ends_without_an_error()
    {
        var held = new HeldStop();
        var cluster = await GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions
            {
                Nodes = 1,
                Patience = Hanging.Limit,
                ConfigureNode = silo => silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(held),
            }
        );
        cluster.Nodes[0].Silo.SiloHost.StopAsync(Token).Ignore();
        await held.Reached.Task.WaitAsync(Hanging.Limit, Token);

        cluster.Crash(0);
        held.Released.SetResult();

        Assert.Null(await Record.ExceptionAsync(() => cluster.DisposeAsync().AsTask()));
    }

    private sealed class HeldStop : ILifecycleParticipant<ISiloLifecycle>
    {
        public TaskCompletionSource Reached { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Released { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Participate(ISiloLifecycle observer) =>
            observer.Subscribe(
                nameof(HeldStop),
                ServiceLifecycleStage.Active,
                _ => Task.CompletedTask,
                _ =>
                {
                    Reached.SetResult();
                    return Released.Task;
                }
            );
    }
}
