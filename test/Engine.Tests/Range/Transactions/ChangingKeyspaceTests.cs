using GrainDb.Engine.Catalog;
using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>What a node says of a transaction without its coordinator, while keyspaces come and go.</summary>
public sealed class ChangingKeyspaceTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private readonly TransactionCluster _cluster = new(seed: 1);
    private readonly CoordinatingNode _node;

    public ChangingKeyspaceTests() => _node = _cluster.NextNode();

    public void Dispose() => _cluster.Dispose();

    [Theory, OnlyInCi]
    [InlineData(false)]
    [InlineData(true)]
    public void A_commit_in_a_deleted_keyspace_is_unknown_and_a_later_transaction_is_aborted(bool isPastDeadline)
    {
        _cluster.Create("short");
        var committed = _node.Begin();
        Assert.Null(Commit(committed, "short"));
        var later = _node.Begin();
        _cluster.Delete("short");
        _cluster.Create("short");
        if (isPastDeadline)
            _cluster.World.RunUntil(() => false, TransactionDeadline.Span);

        Assert.Equal((TransactionStatus.Unknown, TransactionStatus.Aborted), (GiveUp(committed), GiveUp(later)));
    }

    [Fact]
    public void A_transaction_that_was_given_up_cannot_commit_in_a_later_keyspace()
    {
        var transaction = _node.Begin();
        Assert.Equal(TransactionStatus.Aborted, GiveUp(transaction));
        _cluster.Create("late");

        Assert.Equal(ErrorCode.TransactionConflict, Commit(transaction, "late")?.Code);
        Assert.Null(Commit(_node.Begin(), "late"));
    }

    [Fact]
    public void A_transaction_commits_in_a_later_keyspace_together_with_an_earlier_one()
    {
        var transaction = _node.Begin();
        _cluster.World.RunUntil(() => false, TimeSpan.FromSeconds(1));
        _cluster.Create("late");

        Assert.Null(Commit(transaction, "late", "ordered"));
    }

    [Fact]
    public void A_keyspace_that_is_being_created_neither_delays_giving_up_nor_commits_afterwards()
    {
        _cluster.Network.Drops = message => message.Content is "create replicas";
        _node.Process.Start(async () =>
            await _node.Host.Node.Control.Keyspaces.EnsureAsync(new() { Name = "late" }, default).Quietly()
        );
        Assert.True(_cluster.World.RunUntil(() => _cluster.MapOf("late") is not null, Timeout));
        var transaction = _node.Begin();

        Assert.Equal(TransactionStatus.Aborted, GiveUp(transaction));

        Assert.Equal(KeyspaceState.Creating, _cluster.MapOf("late").State);
        _cluster.Network.Drops = null;
        Assert.True(_cluster.World.RunUntil(() => _cluster.MapOf("late").MayBeLed, Timeout * 4));
        Assert.Equal(ErrorCode.TransactionConflict, Commit(transaction, "late")?.Code);
    }

    [Fact]
    public void A_deleted_keyspace_counts_only_within_its_scope_until_its_name_is_dropped()
    {
        var row = new DeletedCommitsRow([], default).With("first", new(10));
        for (var i = 0; i < DeletedCommitsRow.MaxNames; i++)
        {
            Assert.False(row.MayInclude(new(10), name => name == "mine"));
            row = row.With($"next{i}", new(20));
        }

        Assert.Equal(DeletedCommitsRow.MaxNames, row.Last.Count);
        Assert.True(row.MayInclude(new(10), name => name == "first"));
        Assert.False(row.MayInclude(new(11), name => name == "first"));
    }

    private Failure? Commit(TransactionCoordinator transaction, params string[] keyspaces) =>
        _cluster.Run(_node, async () =>
        {
            foreach (var keyspace in keyspaces)
                Assert.Null(
                    await transaction.WriteAsync(keyspace, ObservedTransaction.Put("a", "1"), Timeout, default)
                );
            return (await transaction.CommitAsync(idempotency: null, Timeout, default)).Failure;
        });

    private TransactionStatus GiveUp(TransactionCoordinator transaction) =>
        _cluster
            .Run(_node, () => _node.Host.Requests.Search.FindLostAsync(transaction.Id, null, Timeout, default))!
            .Status;
}
