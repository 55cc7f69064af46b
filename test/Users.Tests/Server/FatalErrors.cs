namespace GrainDb.Server.Tests;

/// <summary>Stands in for the handler of Orleans that ends the process.</summary>
public sealed class FatalErrors : IFatalErrorHandler
{
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task Ended => _ended.Task;

    public bool IsUnexpected(Exception exception) => true;

    public void OnFatalException(object? sender = null, string? context = null, Exception? exception = null) =>
        _ended.TrySetResult();
}
