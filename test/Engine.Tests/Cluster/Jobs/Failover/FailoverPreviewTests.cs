using GrainDb.Engine.Jobs.Successions;
using GrainDb.Interfaces.Regions;

namespace GrainDb.Engine.Tests.Jobs.Failover;

public sealed class FailoverPreviewTests
{
    [Fact]
    public void It_warns_if_one_node_had_more_parts_of_transactions_than_it_may_answer()
    {
        var (whole, cut) = (LossOf(FailoverSurveys.MaxParts - 1), LossOf(FailoverSurveys.MaxParts));

        Assert.Empty(ForcedFailover.WarnOfCutAnswers([whole, whole]));
        Assert.Single(ForcedFailover.WarnOfCutAnswers([whole, cut]));

        static KnownLoss LossOf(int parts) => new([], [], new TransactionPart[parts]);
    }
}
