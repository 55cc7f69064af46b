using GrainDb.Engine.Keys;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Keys;

public sealed class WriteLevelsTests
{
    [Theory]
    [InlineData(WriteLevel.All, 0, "eu1 eu2 eu3", "", true)]
    [InlineData(WriteLevel.All, 0, "eu1 eu2", "eu3", false)]
    [InlineData(WriteLevel.Regions, 1, "", "", true)]
    [InlineData(WriteLevel.Regions, 2, "eu1 eu2 us1", "eu3", true)]
    [InlineData(WriteLevel.Regions, 2, "eu1 eu2 eu3", "us1", false)]
    public void A_write_is_acknowledged_only_with_the_replicas_of_its_level(
        WriteLevel level,
        int regions,
        string confirmed,
        string silent,
        bool isAcknowledged
    )
    {
        var committed = new WriteResult
        {
            Replicas = [.. Votes(confirmed, ReplicaReply.Ok), .. Votes(silent, ReplicaReply.Timeout)],
        };

        var failure = WriteLevels.Require(new(level, null) { Regions = regions }, committed, node => node[..2]).Failure;

        Assert.Equal(isAcknowledged, failure is null);
        if (failure is null)
            return;
        Assert.Equal((ErrorCode.LevelNotReached, Outcome.Applied), (failure.Code, failure.Outcome));
        Assert.EndsWith($": {silent}", failure.Detail, StringComparison.Ordinal);
    }

    private static IEnumerable<ReplicaVote> Votes(string nodes, ReplicaReply reply) =>
        nodes.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(node => new ReplicaVote(node, reply, default));
}
