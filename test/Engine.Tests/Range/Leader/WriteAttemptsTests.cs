using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Tests.Leader;

/// <summary>What the sender of a write tells its caller after a series of results.</summary>
public sealed class WriteAttemptsTests
{
    private static readonly Dictionary<string, WriteResult> Results = new()
    {
        ["done"] = new WriteResult { Version = new Timestamp(7) },
        ["lost"] = WriteResult.Failed(Failure.Unknown(ErrorCode.OutcomeUnknown, "no answer")),
        ["bug"] = WriteResult.Failed(Failure.Unknown(ErrorCode.Internal, "an unexpected error")),
        ["mismatch"] = WriteResult.Failed(Failure.NotApplied(ErrorCode.VersionMismatch, "another version")),
        ["busy"] = WriteResult.Failed(Failure.NotApplied(ErrorCode.Overloaded, "the queue is full")),
        ["gone"] = WriteResult.Failed(Failure.NotApplied(ErrorCode.KeyspaceNotFound, "no keyspace")),
        ["unusable"] = WriteResult.Failed(Failure.NotApplied(ErrorCode.InvalidRequest, "forgotten")) with
        {
            IsIdUnusable = true,
        },
    };

    [Theory]
    [InlineData(true, false, "busy", "busy")]
    [InlineData(true, false, "bug", "bug")]
    [InlineData(true, false, "lost busy lost done", "done")]
    [InlineData(true, false, "lost mismatch", "mismatch")]
    [InlineData(true, false, "lost gone", "lost")]
    [InlineData(true, false, "lost unusable", "lost")]
    [InlineData(true, false, "unusable done", "done")]
    [InlineData(true, false, "unusable lost", "lost")]
    [InlineData(true, true, "lost unusable done", "done")]
    [InlineData(true, true, "lost unusable mismatch", "lost")]
    [InlineData(false, true, "lost mismatch", "lost")]
    [InlineData(false, true, "lost done", "done")]
    [InlineData(false, false, "lost", "lost")]
    public void OnlyTheLastResultSettlesTheWrite(bool hasId, bool hasKey, string results, string told)
    {
        var attempts = new WriteAttempts(hasId ? new WriteId(new Timestamp(1), Sender: 1) : WriteId.None, hasKey);
        var names = results.Split(' ');
        foreach (var name in names[..^1])
            Assert.Null(attempts.Settle(Results[name], out attempts));

        Assert.Equal(Results[told], attempts.Settle(Results[names[^1]], out _));
    }
}
