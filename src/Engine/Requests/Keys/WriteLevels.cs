using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Keys;

/// <summary>
/// A leader commits a write with a majority, waits for the further replicas of its level until the time is over, and
/// then only reports who has it. The node that acknowledges the write judges that report, so that the rule also holds
/// under a leader of 0.7.0. Pure.
/// </summary>
/// <remarks>
/// If a later leader has committed the write, the report lists no replica.
/// </remarks>
internal static class WriteLevels
{
    /// <summary>Returns the result, or a failure if too few replicas have the committed write.</summary>
    public static WriteResult Require(WriteOptions options, WriteResult result, Func<string, string?> regionOf)
    {
        if (result.Failure is not null || IsReached(options, result.Replicas, regionOf))
            return result;
        var missing = result.Replicas.Where(vote => vote.Reply != ReplicaReply.Ok).Select(vote => vote.Node);
        return WriteResult.Failed(
            new Failure(
                ErrorCode.LevelNotReached,
                Outcome.Applied,
                $"the write is committed with the version {result.Version}, and a majority of the replicas has it, "
                    + $"but these have not confirmed it in time: {string.Join(", ", missing)}"
            )
        );
    }

    private static bool IsReached(
        WriteOptions options,
        IReadOnlyList<ReplicaVote> votes,
        Func<string, string?> regionOf
    )
    {
        if (options.Level == WriteLevel.All)
            return votes.All(vote => vote.Reply == ReplicaReply.Ok);

        // Every commit is in one region.
        if (options.Regions <= 1)
            return true;
        var regions = votes.Where(vote => vote.Reply == ReplicaReply.Ok).Select(vote => regionOf(vote.Node));
        return regions.OfType<string>().Distinct(StringComparer.Ordinal).Count() >= options.Regions;
    }
}
