using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Cluster.Tests.Meta;

/// <summary>What users ask while the range that holds the keyspaces has no leader.</summary>
public sealed class MetaElectionTests
{
    private const int Elections = 5;

    private static readonly TimeSpan Budget = TimeSpan.FromSeconds(10);

    private readonly FakeRanges _ranges = new("n1");

    [LongFact]
    public async Task A_look_and_a_change_wait_until_it_is_led()
    {
        _ranges.Meta.Electing = Elections;
        var snapshot = await _ranges.PassTimeAsync(
            _ranges.Requests.RefreshAsync(TestContext.Current.CancellationToken)
        );
        Assert.Equal(Elections, _ranges.Meta.Refusals);

        _ranges.Meta.Electing = Elections;
        Assert.True(
            await _ranges.PassTimeAsync(
                _ranges.Requests.TryChangeAsync(snapshot, snapshot.Catalog, [], TestContext.Current.CancellationToken)
            )
        );
        Assert.Equal(2 * Elections, _ranges.Meta.Refusals);
    }

    [Fact]
    public async Task The_view_ages_until_it_is_led()
    {
        await _ranges.Cache.RefreshAsync(TestContext.Current.CancellationToken);
        _ranges.Time.Advance(Budget);
        _ranges.Meta.Electing = 1;
        await Assert.ThrowsAsync<GrainDbException>(() =>
            _ranges.Cache.RefreshAsync(TestContext.Current.CancellationToken)
        );
        Assert.Equal(Budget, _ranges.Cache.Age);

        await _ranges.Cache.RefreshAsync(TestContext.Current.CancellationToken); // nothing has changed
        Assert.Equal(TimeSpan.Zero, _ranges.Cache.Age);
    }

    [Fact]
    public async Task A_change_that_somebody_else_was_faster_than_is_not_repeated()
    {
        var snapshot = await _ranges.Requests.RefreshAsync(TestContext.Current.CancellationToken);
        _ranges.Meta.Interfere();
        Assert.False(
            await _ranges.Requests.TryChangeAsync(snapshot, snapshot.Catalog, [], TestContext.Current.CancellationToken)
        );
    }

    [Fact]
    public async Task Who_has_no_time_left_is_told_why()
    {
        _ranges.Meta.Electing = int.MaxValue;
        var failed = await Assert.ThrowsAsync<GrainDbException>(() =>
            _ranges.PassTimeAsync(_ranges.Requests.RefreshAsync(TestContext.Current.CancellationToken), stepMs: 100)
        );
        Assert.Equal((ErrorCode.Unavailable, Outcome.NotApplied), (failed.Failure.Code, failed.Failure.Outcome));
    }

    [Fact]
    public async Task A_keyspace_that_is_younger_than_the_view_is_found_once_it_is_led()
    {
        await _ranges.Cache.RefreshAsync(TestContext.Current.CancellationToken);
        _ranges.Meta.Rename("young");
        _ranges.Meta.Electing = Elections;

        Assert.Null((await _ranges.PassTimeAsync(ReadAsync("young"))).Failure);
        Assert.Equal(Elections, _ranges.Meta.Refusals);
    }

    [Fact]
    public async Task That_there_is_no_such_keyspace_is_said_only_by_who_knows()
    {
        await _ranges.Cache.RefreshAsync(TestContext.Current.CancellationToken);
        Assert.Equal(ErrorCode.KeyspaceNotFound, (await _ranges.PassTimeAsync(ReadAsync("never"))).Failure!.Code);
        _ranges.Meta.Electing = int.MaxValue;
        Assert.Equal(
            ErrorCode.Unavailable,
            (await _ranges.PassTimeAsync(ReadAsync("never"), stepMs: 100)).Failure!.Code
        );
    }

    [Fact]
    public async Task Transactions_are_told_so_by_nobody_else_either()
    {
        var ranges = _ranges.Transactions;
        Task<IKeyspaceRoutes?> FindAsync(string keyspace) =>
            ranges.FindKeyspaceAsync(keyspace, Budget, TestContext.Current.CancellationToken).AsTask();

        Assert.Null(await _ranges.PassTimeAsync(FindAsync("never")));
        _ranges.Meta.Electing = int.MaxValue;
        Assert.NotNull(await _ranges.PassTimeAsync(FindAsync("wide")));
        var failed = await Assert.ThrowsAsync<GrainDbException>(() =>
            _ranges.PassTimeAsync(FindAsync("never"), stepMs: 100)
        );
        Assert.Equal((ErrorCode.Unavailable, Outcome.NotApplied), (failed.Failure.Code, failed.Failure.Outcome));
    }

    private Task<ReadResult> ReadAsync(string keyspace) =>
        _ranges
            .Keys.ReadAsync(
                keyspace,
                "a"u8.ToArray(),
                Timestamp.Zero,
                ReadConsistency.Linearizable,
                Budget,
                TestContext.Current.CancellationToken
            )
            .AsTask();
}
