using GrainDb.Engine.Control;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Jobs;

/// <summary>One step of a job. It may run late, twice, or only in part, and none of that may do harm.</summary>
/// <param name="Subject">What it works on. Steps of one job with an equal subject never overlap on a node.</param>
/// <param name="RunAsync">Throws if it fails. The token ends when the node stops.</param>
/// <param name="LogFailure">Gets the reason.</param>
internal sealed record JobStep(object Subject, Func<CancellationToken, Task> RunAsync, Action<string> LogFailure)
{
    /// <summary>The pause of its subject after a failure; null for <see cref="ControlOptions.ActionPause"/>.</summary>
    public TimeSpan? PauseAfterFailure { get; init; }

    /// <summary>Demands a leader for a range. It cannot fail, because it waits for nothing.</summary>
    public static JobStep Demand(Elections elections, RangeId range, ElectionReason reason) =>
        new(
            (range, reason),
            _ =>
            {
                elections.Demand(range, reason);
                return Task.CompletedTask;
            },
            static _ => { }
        );

    /// <returns>Why it has failed; null if it has not, or if the node is stopping.</returns>
    public async Task<string?> TryRunAsync(CancellationToken stopping)
    {
        try
        {
            stopping.ThrowIfCancellationRequested();
            await RunAsync(stopping);
            return null;
        }
        catch (Exception exception)
        {
            return stopping.IsCancellationRequested ? null : exception.Message;
        }
    }
}
