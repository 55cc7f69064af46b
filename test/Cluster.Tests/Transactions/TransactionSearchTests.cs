using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Transactions;

/// <summary>What a node says of a transaction whose deadline is over and of which no range tells anything.</summary>
public sealed class TransactionSearchTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly FakeRanges _ranges = new("n1");

    /// <summary>The range that committed it may sleep, since the whole database was restarted.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(int.MaxValue)]
    public async Task A_node_that_has_just_started_does_not_take_ranges_that_it_does_not_know_for_asked(int electing)
    {
        _ranges.Meta.Electing = electing;
        Assert.Equal(TransactionStatus.Unknown, (await _ranges.PassTimeAsync(FindAsync(), stepMs: 500))!.Status);
    }

    [Fact]
    public async Task It_is_aborted_when_every_range_was_asked()
    {
        _ranges.Memories = new TransactionMemories(
            Timestamp.Zero,
            IsAborted: false,
            [FakeRanges.Left, FakeRanges.Right]
        );
        Assert.Equal(TransactionStatus.Aborted, (await FindAsync())!.Status);
    }

    [Fact]
    public async Task Any_number_of_idle_ranges_is_woken()
    {
        RangeId[] idle = [.. Enumerable.Range(100, 1500).Select(id => new RangeId(id))];
        _ranges.Meta.AddKeyspace(KeyspaceState.Active, idle);
        var woken = Task.WhenAny(idle.Select(range => _ranges.Leader(range).Woken.Task));
        _ranges.Memories = new TransactionMemories(
            Timestamp.Zero,
            IsAborted: false,
            [FakeRanges.Left, FakeRanges.Right]
        );
        var finding = FindAsync();
        await Task.WhenAny(woken, finding).WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken);

        _ranges.Memories = _ranges.Memories with { Asked = idle };

        Assert.Equal(TransactionStatus.Aborted, (await _ranges.PassTimeAsync(finding, stepMs: 20))!.Status);
    }

    [Fact]
    public async Task A_range_that_is_deleted_during_the_search_is_not_waited_for()
    {
        _ranges.Memories = new TransactionMemories(Timestamp.Zero, IsAborted: false, [FakeRanges.Left]);
        var woken = _ranges.Leader(FakeRanges.Right).Woken.Task;
        var finding = FindAsync();
        await woken.WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken);

        _ranges.Meta.Rename("narrow");
        await _ranges.Cache.RefreshAsync(TestContext.Current.CancellationToken);

        Assert.Equal(TransactionStatus.Aborted, (await _ranges.PassTimeAsync(finding, stepMs: 20))!.Status);
    }

    /// <summary>
    /// A node that dies leaves a keyspace in such a state for seconds. Its range does not answer here.
    /// </summary>
    [Theory]
    [InlineData(nameof(KeyspaceState.Creating), TransactionStatus.Aborted)]
    [InlineData(nameof(KeyspaceState.Closed), TransactionStatus.Aborted)]
    [InlineData(nameof(KeyspaceState.Deleting), TransactionStatus.Unknown)]
    [InlineData(nameof(KeyspaceState.Active), TransactionStatus.Unknown)]
    public async Task Only_a_range_that_can_be_led_is_waited_for(string state, TransactionStatus expected)
    {
        _ranges.Meta.AddKeyspace(Enum.Parse<KeyspaceState>(state), new RangeId(7));
        _ranges.Memories = new TransactionMemories(
            Timestamp.Zero,
            IsAborted: false,
            [FakeRanges.Left, FakeRanges.Right]
        );

        // A search that waits for no range needs no time. Time that passes could run out before its threads have run.
        var found =
            expected == TransactionStatus.Aborted
                ? await FindAsync().WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken)
                : await _ranges.PassTimeAsync(FindAsync(), stepMs: 100);

        Assert.Equal(expected, found!.Status);
    }

    /// <summary>
    /// Its ranges cannot tell any more that they never had it: none of them counts as asked, however long one waits.
    /// </summary>
    [Fact]
    public async Task One_that_is_forgotten_is_not_waited_for()
    {
        Assert.Null(
            await FindAsync(TransactionDeadline.Span + TransactionLimits.RetryWindow)
                .WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken)
        );
    }

    private Task<TransactionView?> FindAsync() => FindAsync(TransactionDeadline.Span);

    private async Task<TransactionView?> FindAsync(TimeSpan age)
    {
        var search = new TransactionSearch(
            _ranges.Cache,
            _ranges.Nodes,
            coordinators: null!,
            _ranges.Elections,
            _ranges.Clock,
            _ranges.Time
        );
        var transaction = new TransactionId(_ranges.Clock.Now(), 1);
        _ranges.Time.Advance(age + TimeSpan.FromSeconds(1));
        return await search.FindDecisionAsync(transaction, null, Patience, TestContext.Current.CancellationToken);
    }
}
