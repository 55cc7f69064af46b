using GrainDb.Engine.Backups;
using GrainDb.Interfaces.Eventual;

namespace GrainDb.Engine.Tests.Backups;

public sealed class PartitionDigestsTests
{
    private static readonly ExchangeAnswer Answer = new(EventualOutcome.Done, Root: 7, Epoch: 1, NeedsRepair: false);

    [Fact]
    public void A_replica_without_an_answer_changes_nothing()
    {
        var whole = PartitionDigests.Of([
            [Answer, Answer, Answer],
        ]);

        Assert.NotNull(whole);
        Assert.Equal(
            whole,
            PartitionDigests.Of([
                [Answer, null, Answer, new(EventualOutcome.Joining, 0, 0, true)],
            ])
        );
    }

    [Fact]
    public void A_write_that_only_one_replica_has_leaves_no_digest() =>
        Assert.Null(
            PartitionDigests.Of([
                [Answer],
                [Answer, Answer, Answer with { Root = 8, NeedsRepair = true }],
            ])
        );

    [Fact]
    public void Another_root_or_epoch_of_any_partition_gives_another_digest() =>
        Assert.Distinct([
            PartitionDigests.Of([
                [Answer],
                [Answer],
            ]),
            PartitionDigests.Of([
                [Answer],
                [Answer with { Root = 8 }],
            ]),
            PartitionDigests.Of([
                [Answer with { Root = 8 }],
                [Answer],
            ]),
            PartitionDigests.Of([
                [Answer],
                [Answer with { Epoch = 2 }],
            ]),
        ]);
}
