namespace GrainDb.Server.Tests;

public interface IBusyGrain : IGrainWithStringKey
{
    Task WorkAsync();
}

/// <summary>A call that ends only when the silo's stop has passed the hand-over of the ranges.</summary>
public sealed class LongCall : ILifecycleParticipant<ISiloLifecycle>
{
    public TaskCompletionSource Begun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public TaskCompletionSource Drained { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Participate(ISiloLifecycle observer) =>
        observer.Subscribe(
            nameof(LongCall),
            ServiceLifecycleStage.Active,
            _ => Task.CompletedTask,
            _ => Task.FromResult(Drained.TrySetResult())
        );
}

public sealed class BusyGrain(LongCall call) : Grain, IBusyGrain
{
    public Task WorkAsync()
    {
        call.Begun.TrySetResult();
        return call.Drained.Task;
    }
}
