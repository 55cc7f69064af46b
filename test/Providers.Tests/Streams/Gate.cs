namespace GrainDb.Providers.Tests.Streams;

/// <summary>A point that a test and a grain wait for each other at.</summary>
internal sealed class Gate
{
    private readonly TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task Opened => _opened.Task.WaitAsync(Hanging.Limit, CancellationToken.None);

    public void Open() => _opened.TrySetResult();

    public Task OpenAndWait(Gate next)
    {
        Open();
        return next.Opened;
    }
}
