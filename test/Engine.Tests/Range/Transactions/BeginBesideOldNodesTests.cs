using System.Reflection;
using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>A node of 0.7.0 would ignore <c>unchangedSince</c>, so no node offers or takes it beside one.</summary>
public sealed class BeginBesideOldNodesTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly TransactionCluster _cluster = new(seed: 1);
    private readonly CoordinatingNode _node;
    private readonly Views _views;
    private readonly Coordinators _coordinators;
    private readonly TransactionOutcomes _outcomes;

    public BeginBesideOldNodesTests()
    {
        _node = _cluster.NextNode();
        var catalog = DispatchProxy.Create<ICatalog, Views>();
        _views = (Views)(object)catalog;
        var (parts, nodes) = (_node.Host.Requests, _node.Host.Calls);
        _coordinators = new(parts.Context, parts.Open, parts.Regions, nodes, catalog, fronts: null, _node.Time);
        _outcomes = new(_coordinators, parts.Search, nodes, catalog, _node.Time);
    }

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(NodeRow.FormatOf070, false)]
    [InlineData(NodeRow.FormatOf080, true)]
    public void A_begin_offers_the_read_only_if_all_nodes_take_it(int format, bool takesRead)
    {
        _views.Current = _views.Refreshed = WithOtherNode(format);

        Assert.Equal(takesRead, Begin().TakesRead);
    }

    [Fact]
    public void Beside_an_old_node_only_a_commit_with_an_earlier_timestamp_is_refused()
    {
        _views.Current = _views.Refreshed = WithOtherNode(NodeRow.FormatOf070);
        var id = Begin().Id;

        var refusal = Commit(id, id.Began.Previous);

        Assert.Equal((ErrorCode.InvalidRequest, Outcome.NotApplied), (refusal?.Code, refusal?.Outcome));
        Assert.Null(Stored());
        Assert.Null(Commit(id, Timestamp.Zero));
        Assert.Equal("1", Stored());
    }

    [Fact]
    public void Beside_an_old_node_a_commit_with_a_saga_is_refused()
    {
        _views.Current = _views.Refreshed = WithOtherNode(NodeRow.FormatOf070);

        var refusal = Commit(Begin().Id, Timestamp.Zero, [SagaChange.OfStart("s", "order", version: null, default)]);

        Assert.StartsWith("a change of a saga in a transaction needs", refusal?.Detail, StringComparison.Ordinal);
        Assert.Null(Stored());
    }

    [Fact]
    public void A_node_that_has_not_yet_seen_the_last_upgrade_takes_the_commit()
    {
        (_views.Current, _views.Refreshed) = (WithOtherNode(NodeRow.FormatOf070), WithOtherNode(NodeRow.FormatOf080));
        var id = Begin().Id;

        Assert.Null(Commit(id, id.Began.Previous));
        Assert.Equal("1", Stored());
    }

    [Fact]
    public void A_node_that_cannot_refresh_its_view_fails_the_commit_without_throwing()
    {
        (_views.Current, _views.Refreshed) = (WithOtherNode(NodeRow.FormatOf070), null);
        var id = Begin().Id;

        var failure = Commit(id, id.Began.Previous);

        Assert.Equal((ErrorCode.Unavailable, Outcome.NotApplied), (failure?.Code, failure?.Outcome));
        Assert.Null(Stored());
    }

    private static CatalogSnapshot WithOtherNode(int format)
    {
        return CatalogSnapshot.FromRows([
            Row(MetaRows.CatalogKey, MetaRows.Encode(new CatalogRow(Guid.Empty, NextRangeId: 2, 1))),
            Node(1, NodeRow.CurrentRecordFormat),
            Node(2, format),
        ]);

        static ScanItem Node(int number, int recordFormat) =>
            Row(
                MetaRows.NodeKey($"n{number}"),
                Encoding.UTF8.GetBytes(
                    $$"""{"name":"n{{number}}","incarnation":"00000000-0000-0000-0000-00000000000{{number}}","""
                        + """ "region":"local","weight":1,"state":"Active","http":null,"""
                        + $$""" "recordFormat":{{recordFormat}}}"""
                )
            );

        static ScanItem Row(string key, byte[] value) =>
            new(MetaRows.Bytes(key), new Timestamp(1), MetaRows.ContentType, value);
    }

    private TransactionBegun Begin()
    {
        var options = new TransactionOptions(null, ReadOnly: false, Timestamp.Zero, TransactionLimits.DefaultDuration);
        return _cluster.Run(_node, () => _coordinators.BeginAsync(options, Timeout, CancellationToken.None));
    }

    private Failure? Commit(TransactionId id, Timestamp unchangedSince, SagaChange[]? sagas = null)
    {
        var commit = new CoordinatorCall(id, CoordinatorVerb.Commit)
        {
            Writes = [new TransactWrite("ordered", ObservedTransaction.Put("a", "1", default), null)],
            UnchangedSince = unchangedSince,
            Sagas = sagas,
        };
        return _cluster
            .Run(_node, () => _outcomes.CommitAsync(commit, apiKeyId: null, Timeout, CancellationToken.None))
            .Failure;
    }

    private string? Stored()
    {
        Assert.True(_cluster.Quiesce());
        return _cluster.Newest("ordered", "a");
    }

    /// <summary>A node's view of the catalog, and the one that a refresh brings.</summary>
#pragma warning disable CA1852 // A dispatch proxy's base must be open: the proxy derives from it.
    internal class Views : DispatchProxy
#pragma warning restore CA1852
    {
        public CatalogSnapshot Current { get; set; } = null!;

        /// <summary>Null if the catalog does not answer.</summary>
        public CatalogSnapshot? Refreshed { get; set; }

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.Name switch
            {
                $"get_{nameof(ICatalog.Current)}" => Current,
                $"get_{nameof(ICatalog.Age)}" => TimeSpan.Zero,
                nameof(ICatalog.RefreshAsync) => Refreshed is null
                    ? Task.FromException<CatalogSnapshot>(
                        new GrainDbException(Failure.NotApplied(ErrorCode.Unavailable, "no answer"))
                    )
                    : Task.FromResult(Current = Refreshed),
                var other => throw new NotSupportedException(other),
            };
    }
}
