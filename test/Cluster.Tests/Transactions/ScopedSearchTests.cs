using System.Text;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Transactions;

/// <summary>
/// What a request with an API key makes ranges do for a transaction whose coordinator is lost. The keys' scopes lie in
/// the left range. The right one never answers.
/// </summary>
public sealed class ScopedSearchTests
{
    private const string Writer = "00000000000000a1";
    private const string Reader = "00000000000000a2";
    private const string Revoked = "00000000000000a3";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly FakeRanges _ranges = new("n1");
    private readonly TransactionSearch _search;

    public ScopedSearchTests()
    {
        var keyspace = new KeyspaceDescriptor { Name = "wide", Partitioning = KeyspacePartitioning.Range };
        _ranges.Meta.Put(MetaRows.KeyspaceKey("wide"), new KeyspaceRow(keyspace, KeyspaceState.Active));
        _ranges.Meta.Put(MetaRows.RevokedKeysKey, new RevokedKeysRow([Revoked]));
        foreach (var (id, role) in new[] { (Writer, Role.Writer), (Reader, Role.Reader) })
        {
            var key = new ApiKey(id, "", role, [], [], default) { Scopes = [new("wide", "a/"u8.ToArray())] };
            _ranges.Meta.Put(MetaRows.ApiKeyPrefix + id, key);
        }

        // Giving up needs a catalog that has changed since the transaction began.
        _ranges.Meta.ChangeAt(_ranges.Clock.Now().Add(TimeSpan.FromSeconds(1)));
        _ranges.Memories = new TransactionMemories(Timestamp.Zero, IsAborted: false, [FakeRanges.Left]);
        _search = new(
            _ranges.Cache,
            _ranges.Nodes,
            coordinators: null!,
            _ranges.Elections,
            _ranges.Clock,
            _ranges.Time
        );
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task No_range_is_asked_for_an_id_that_a_client_can_compute()
    {
        await _ranges.Cache.RefreshAsync(Token);
        var random = new TransactionId(_ranges.Clock.Now(), 1);
        TransactionId[] madeUp =
        [
            random,
            TransactionOwner.Mark(random, Writer),
            TransactionOwner.Sign(random, Guid.AllBitsSet, TransactionOwner.AnyNode, Writer),
            Signed(Writer) with
            {
                Began = _ranges.Clock.Now(),
            },
        ];

        foreach (var id in madeUp)
        {
            Assert.Null(await _search.FindDecisionAsync(id, Writer, Patience, Token));
            Assert.Null(await _search.FindLostAsync(id, Writer, Patience, Token));
        }

        Assert.Empty(_ranges.Searches);
    }

    [Theory]
    [InlineData(TransactionOwner.AnyNode)]
    [InlineData("n1")]
    public async Task The_owner_gives_up_only_within_its_scopes_and_needs_no_other_range(string node)
    {
        await _ranges.Cache.RefreshAsync(Token);

        var found = await _search.FindLostAsync(Signed(Writer, node), Writer, Patience, Token);

        Assert.Equal(TransactionStatus.Aborted, found!.Status);
        Assert.Equal([$"find {FakeRanges.Left}", $"fence {FakeRanges.Left}"], _ranges.Searches.Distinct());
    }

    [Theory]
    [InlineData("wide", TransactionStatus.Unknown)]
    [InlineData("other", TransactionStatus.Aborted)]
    public async Task Only_a_deleted_keyspace_within_the_scopes_leaves_a_doubt(string name, TransactionStatus expected)
    {
        await _ranges.Cache.RefreshAsync(Token);
        var id = Signed(Writer);
        _ranges.Meta.Put(MetaRows.DeletedCommitsKey, DeletedCommitsRow.Empty.With(name, id.Began.Next));
        _ranges.Time.Advance(TransactionDeadline.Span + TimeSpan.FromSeconds(1));

        Assert.Equal(expected, (await _search.FindDecisionAsync(id, Writer, Patience, Token))!.Status);
    }

    [Fact]
    public async Task The_transaction_of_a_reader_is_given_up_without_a_range()
    {
        await _ranges.Cache.RefreshAsync(Token);

        var found = await _search.FindLostAsync(Signed(Reader), Reader, Patience, Token);

        Assert.Equal(TransactionStatus.Aborted, found!.Status);
        Assert.Empty(_ranges.Searches);
    }

    [Theory]
    [InlineData(Writer)]
    [InlineData(Revoked)]
    [InlineData(TransactionOwner.Internal)]
    public async Task Another_key_learns_of_a_commit_but_rules_none_out_and_gives_nothing_up(string owner)
    {
        await _ranges.Cache.RefreshAsync(Token);
        var id = Signed(owner);
        Assert.Null(await _search.FindLostAsync(id, Reader, Patience, Token));
        _ranges.Time.Advance(TransactionDeadline.Span + TimeSpan.FromSeconds(1));
        Assert.Equal(TransactionStatus.Unknown, (await _search.FindDecisionAsync(id, Reader, Patience, Token))!.Status);

        _ranges.Memories = _ranges.Memories with { Commit = id.Began.Next };

        var found = await _search.FindDecisionAsync(id, Reader, Patience, Token);
        Assert.Equal(TransactionStatus.Committed, found!.Status);
        Assert.Equal([$"find {FakeRanges.Left}"], _ranges.Searches.Distinct());
    }

    [Theory]
    [InlineData(KeyspacePartitioning.Range, "", true, true)]
    [InlineData(KeyspacePartitioning.Range, "l", true, false)]
    [InlineData(KeyspacePartitioning.Range, "m", false, true)]
    [InlineData(KeyspacePartitioning.Range, "ma", false, true)]
    [InlineData(KeyspacePartitioning.Hash, "l", true, true)]
    public void A_scope_reaches_the_ranges_that_can_have_its_keys(
        KeyspacePartitioning partitioning,
        string prefix,
        bool left,
        bool right
    )
    {
        var keyspace = new KeyspaceDescriptor { Name = "wide", Partitioning = partitioning };
        var reach = new SearchReach([new("wide", Encoding.ASCII.GetBytes(prefix)), new("other", [])], IsOwner: true);

        Assert.Equal(left, reach.Includes(keyspace, _ranges.Meta.Range(FakeRanges.Left)));
        Assert.Equal(right, reach.Includes(keyspace, _ranges.Meta.Range(FakeRanges.Right)));
    }

    [Fact]
    public void Two_nodes_that_draw_the_same_bits_sign_different_ids()
    {
        var id = new TransactionId(_ranges.Clock.Now(), 1);
        Assert.NotEqual(
            TransactionOwner.Sign(id, Guid.Empty, "n1", Writer),
            TransactionOwner.Sign(id, Guid.Empty, "n2", Writer)
        );
    }

    private TransactionId Signed(string owner, string node = TransactionOwner.AnyNode) =>
        TransactionOwner.Sign(new(_ranges.Clock.Now(), 1), _ranges.Cache.Current!.Catalog.DatabaseId, node, owner);
}
