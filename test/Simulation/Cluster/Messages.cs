using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Cluster;

/// <summary>Messages in a few words, for traces.</summary>
internal static class Messages
{
    public static string Describe(object? message) =>
        message switch
        {
            PromiseRequest promise =>
                $"{(promise.IsTrial ? "would you " : "")}promise {promise.Epoch} to {Name(promise.Candidate)}",
            AppendRequest append =>
                $"append {append.Epoch} of {Name(append.Leader)} behind {append.PrevLsn}@{append.PrevEpoch} "
                    + $"{append.Records.Length} bytes, commit {append.CommitLsn}, closed {append.Closed}",
            FetchRequest fetch => $"fetch for {fetch.Epoch} of {Name(fetch.Candidate)} from {fetch.From}",
            SnapshotChunk chunk => $"snapshot {chunk.Lsn} block {chunk.Index}/{chunk.Count} of {chunk.Epoch}",
            PromiseAnswer answer =>
                $"{answer.Outcome}, last {answer.LastLsn}@{answer.LastEpoch}, commit {answer.CommitLsn}, "
                    + $"promised {answer.PromisedEpoch}, lease {answer.LeaseRemaining.TotalMilliseconds:0} ms",
            AppendAnswer answer => $"{answer.Outcome}, durable {answer.DurableLsn}, next {answer.NextLsn}, "
                + $"promised {answer.PromisedEpoch}, applied {answer.AppliedLsn} {answer.Detail}",
            FetchAnswer answer =>
                $"served {answer.IsServed}, {answer.Records.Length} bytes, previous epoch {answer.PrevEpoch}, "
                    + $"truncated {answer.IsTruncated}",
            RangeMessage asked => $"range {asked.Range}: {Describe(asked.Content)}",
            Envelope envelope => string.Join(
                "; ",
                envelope.Letters.Select(letter =>
                    $"{letter.Kind} {letter.Ticket % 10_000} of range {letter.Range}: {Describe(letter.Body)}"
                )
            ),
            RangeRead => "read",
            RangeScan => "scan",
            RangePrepare prepare => $"prepare {prepare.Work.Transaction}",
            RangeCommit commit =>
                $"commit {commit.Work.Transaction} with {commit.Others.Length} others above {commit.After}",
            RangeDecide decide => $"decide {decide}",
            RangeTransact transact => $"transact {transact.Transaction}",
            Resolution[] resolutions => $"resolve {string.Join(' ', resolutions)}",
            CallAnswer answer => answer.Thrown is { } thrown ? $"throws {thrown.Message}" : Describe(answer.Result),
            RangeHeartbeat[] beats => string.Join(
                "; ",
                beats.Select(beat => $"range {beat.Range}: {Describe(beat.Append)}")
            ),
            AppendAnswer[] answers => string.Join("; ", answers.Select(Describe)),
            _ => $"{message}",
        };

    private static string Name(Candidate candidate) => $"{candidate.Node}/{candidate.Nonce.ToString("N")[^4..]}";
}
