using GrainDb.Engine.Records;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Logs that gaps are given up. Each replica erases their versions some time after it has applied the record. So no
/// later record may add a version of their time: one replica would erase it, and another would not.
/// </summary>
internal static class GivingUp
{
    public static async Task<Failure?> RunAsync(Leadership leadership, ProposalQueue proposals, KeyGap[] gaps)
    {
        var record = new TransactionalRecord(RangeRecordType.GiveUp, GiveUpCodec.Encode(gaps), TransactionId.None);
        var newest = gaps.Max(gap => gap.Newest);
        return (await leadership.RunAsync(_ => Propose())).Failure;

        Attempted<WriteResult> Propose()
        {
            var replica = leadership.Replica;
            if ((replica.Transactions.Prepared.Oldest ?? proposals.Ahead.Prepared.Oldest) <= newest)
                return WriteResult.Failed(
                    RangeFailures.TryAgain(
                        ErrorCode.Unavailable,
                        $"range {leadership.Range} has an undecided transaction that is older than the damaged keys"
                    )
                );
            if (
                proposals.Propose(
                    record.Type,
                    replica.Clock.Now(),
                    record.Payload,
                    null,
                    ProposalQueue.Done,
                    transactional: record
                )
                is not { } proposal
            )
                return WriteResult.Failed(proposals.RefusalReason());
            return new(new(proposal.Task), null);
        }
    }
}
