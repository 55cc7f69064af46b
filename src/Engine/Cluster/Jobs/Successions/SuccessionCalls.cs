using GrainDb.Engine.Control;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Jobs.Successions;

/// <summary>The calls that a forced failover and a recovery have in common.</summary>
internal static class SuccessionCalls
{
    /// <summary>How long the answer waits for the nodes to see the switch.</summary>
    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromSeconds(2);

    /// <exception cref="GrainDbException">The node has refused, or has not answered. Nothing is applied.</exception>
    public static async Task<T> AnswerAsync<T>(string node, Task<T> survey, CancellationToken cancellationToken)
    {
        try
        {
            return await survey.WaitAsync(cancellationToken);
        }
        catch (Exception exception) when (exception is not GrainDbException)
        {
            throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.Unavailable,
                    $"node {node} did not tell what its replicas have; try again ({exception.AsDetail()})"
                )
            );
        }
    }

    public static string WarnOfDamage(RangeId range, string node) =>
        $"The source of range {range} on node {node} has a damaged run, so its figures are incomplete. "
        + $"If its successor does not serve afterwards, see: graindb give-up {range}";

    public static Task AnnounceAsync(INodes nodes, TimeProvider time) => nodes.AnnounceAsync(RefreshTimeout, time);
}
