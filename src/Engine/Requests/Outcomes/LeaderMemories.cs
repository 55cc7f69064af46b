using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Outcomes;

/// <summary>Answers a <see cref="TransactionSearch"/> for the ranges that this node leads.</summary>
internal sealed class LeaderMemories(ILeaderHost host)
{
    /// <param name="ranges">The ranges to ask; null for all.</param>
    /// <param name="fences">Whether a range that knows no outcome refuses the transaction from now on.</param>
    public Task<TransactionMemories> SearchAsync(TransactionId transaction, RangeId[]? ranges, bool fences)
    {
        var leaders = ranges?.Select(host.FindLeader).OfType<RangeLeader>() ?? host.Leaders;
        return fences
            ? FenceAsync(transaction, leaders.Where(leader => leader.Range != RangeId.Meta))
            : Task.FromResult(Find(transaction, leaders));
    }

    private static TransactionMemories Find(TransactionId transaction, IEnumerable<RangeLeader> leaders)
    {
        var (commit, isAborted) = (Timestamp.Zero, false);
        var asked = new List<RangeId>();
        foreach (var leader in leaders)
        {
            if (!leader.Decisions.TryFindOutcome(transaction, out var outcome))
                continue;
            asked.Add(leader.Range);
            commit = Timestamp.Later(commit, outcome.GetValueOrDefault());
            isAborted |= outcome is { IsZero: true };
        }

        return new(commit, isAborted, [.. asked]);
    }

    private static async Task<TransactionMemories> FenceAsync(
        TransactionId transaction,
        IEnumerable<RangeLeader> leaders
    )
    {
        var answers = await Task.WhenAll(
            leaders.Select(async leader => (leader.Range, Result: await leader.Decisions.FenceAsync(transaction)))
        );
        var asked = answers.Where(answer => answer.Result?.Failure is null).ToList();
        var outcomes = asked.Select(answer => answer.Result?.Outcome).OfType<Timestamp>().ToList();
        return new TransactionMemories(
            outcomes.DefaultIfEmpty().Max(),
            outcomes.Exists(outcome => outcome.IsZero),
            [.. asked.Select(answer => answer.Range)]
        )
        {
            IsPrepared = asked.Exists(answer => answer.Result is null),
        };
    }
}
