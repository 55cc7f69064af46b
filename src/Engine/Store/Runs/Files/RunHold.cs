namespace GrainDb.Engine.Runs;

/// <summary>Keeps files of a <see cref="RunDirectory"/> from being deleted, until it is disposed.</summary>
/// <param name="runs">The runs; null for all files.</param>
internal sealed class RunHold(RunDirectory directory, SortedRun[]? runs) : IDisposable
{
    public SortedRun[]? Runs => runs;

    /// <summary>Files that a writer has begun. The directory synchronizes.</summary>
    public List<long> Created => field ??= [];

    public void Dispose() => directory.Release(this);
}
