using System.Collections.Immutable;
using GrainDb.Silo.Clustering;

namespace GrainDb.Silo.Tests.Clustering;

public sealed class DetachableTableTests : IDisposable
{
    private const int ViewVersion = 7;

    private readonly TableFixture _fixture = new();
    private readonly SiloLoss _loss = new();
    private readonly MembershipEntry _own;
    private readonly DetachableTable _table;

    public DetachableTableTests()
    {
        _own = TableFixture.NewEntry(_fixture.NewAddress(), SiloStatus.Joining);
        var members = new[] { _own.SiloAddress, _fixture.NewAddress(2) }.ToImmutableDictionary(
            silo => silo,
            silo => new ClusterMember(silo, SiloStatus.Active, "node")
        );
        _table = new DetachableTable(
            _fixture.NewTable(_own.SiloAddress),
            _own.SiloAddress,
            () => new ClusterMembershipSnapshot(members, new MembershipVersion(ViewVersion)),
            _loss
        );
    }

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public async Task A_detached_silo_writes_nothing_and_reads_that_all_are_dead()
    {
        var (etag, version) = await JoinAsync();
        var before = await File.ReadAllTextAsync(_fixture.TablePath, TestContext.Current.CancellationToken);

        _table.Detach();

        Assert.True(await _table.UpdateRow(_own, etag, version.Next()));
        var seen = await _table.ReadAll();
        Assert.Equal([SiloStatus.Dead, SiloStatus.Dead], seen.Members.Select(member => member.Item1.Status));
        Assert.Equal(ViewVersion + 1, seen.Version.Version);
        Assert.Equal(before, await File.ReadAllTextAsync(_fixture.TablePath, TestContext.Current.CancellationToken));
        Assert.False(new SiloLiveness(_fixture.Directory).IsRunning(_own.SiloAddress));
    }

    [Fact]
    public async Task A_refused_status_gives_a_hurried_silo_up_before_Orleans_can_pause()
    {
        var (_, version) = await JoinAsync();
        _table.HurryJoin();

        var writing = _table.UpdateRow(_own, "stale", version.Next());

        Assert.Contains(
            "at the same moment",
            await _loss.Reason.WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken),
            StringComparison.Ordinal
        );
        Assert.False(writing.IsCompleted);
        _table.Detach();
        Assert.True(await writing);
    }

    [Fact]
    public async Task Once_the_silo_is_active_a_refusal_is_an_ordinary_answer()
    {
        var (etag, version) = await JoinAsync();
        _table.HurryJoin();
        _own.Status = SiloStatus.Active;
        Assert.True(await _table.UpdateRow(_own, etag, version.Next()));

        Assert.False(
            await _table
                .UpdateRow(_own, etag, version.Next())
                .WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken)
        );
        Assert.False(_loss.Reason.IsCompleted);
    }

    private async Task<(string ETag, TableVersion Version)> JoinAsync()
    {
        await _table.InitializeMembershipTable(true);
        Assert.True(await _table.InsertRow(_own, (await _table.ReadAll()).Version.Next()));
        var table = await _table.ReadAll();
        return (table.TryGet(_own.SiloAddress)!.Item2, table.Version);
    }
}
