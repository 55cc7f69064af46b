using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Control;

/// <summary>
/// A node's answer that it does not lead a range. A leader refuses an outdated request with the same code, so only the
/// words tell the two apart. All releases use them, and they must not change.
/// </summary>
internal static class NotLed
{
    /// <param name="campaign">Why it has just lost a campaign; null if it has not.</param>
    public static Failure On(RangeId range, string node, Failure? campaign) =>
        campaign is null
            ? Failure.NotApplied(ErrorCode.RangeMoved, Words(range, node))
            : campaign with
            {
                Outcome = Outcome.NotApplied,
                Detail = $"{Words(range, node)}: {campaign.Detail}",
            };

    public static bool IsAnswer(Failure? failure, RangeId range, string node) =>
        failure is { Outcome: Outcome.NotApplied }
        && failure.Detail.StartsWith(Words(range, node), StringComparison.Ordinal);

    private static string Words(RangeId range, string node) => $"range {range} is not led on node {node}";
}
