using GrainDb.Engine.Storage;

namespace GrainDb.Silo.Clustering;

/// <summary>
/// Notes that a silo cannot go on, and why. It replaces Orleans' handler of fatal errors, which aborts the process. The
/// process builds a new silo instead (docs/protocols/membership.md).
/// </summary>
internal sealed class SiloLoss : IFatalErrorHandler
{
    public const string DeclaredDead = "it was declared dead";

    /// <summary>How Orleans begins the report of the silo's own death.</summary>
    private const string OrleansDeath = "I have been told I am dead";

    private readonly TaskCompletionSource<string> _reason = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes with the first reason that is reported, as a part of a sentence about the node.</summary>
    public Task<string> Reason => _reason.Task;

    public void Report(string reason) => _reason.TrySetResult(reason);

    public bool IsUnexpected(Exception exception) => true;

    public void OnFatalException(object? sender = null, string? context = null, Exception? exception = null) =>
        Report(
            typeof(DirectoryOwnership).Equals(sender) ? context!
            : context?.StartsWith(OrleansDeath, StringComparison.Ordinal) == true ? DeclaredDead
            : $"Orleans failed in {sender?.GetType().Name}.{context}: {exception}".ReplaceLineEndings(" ")
        );
}
