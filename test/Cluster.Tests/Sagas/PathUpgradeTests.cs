using System.Text;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Sagas;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Cluster.Tests.Sagas;

/// <summary>Paths in definitions and sagas that an earlier release left behind, or may still get.</summary>
public sealed class PathUpgradeTests(SagaNodes nodes) : IClassFixture<SagaNodes>
{
    private const string Indexed = "$.input.lines[0].sku";
    private const string Input = """{"lines":[{"sku":"apple"}]}""";

    private readonly GrainDbCluster _cluster = nodes.Cluster;
    private readonly SagaClient _client = new(nodes.Cluster);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_wildcard_is_refused_unless_an_earlier_release_has_stored_the_definition()
    {
        const string Wild = "$.input.lines[*].sku";
        var refused = (await PutAsync("wild", Wild)).Failure!;
        Assert.Equal(ErrorCode.InvalidRequest, refused.Code);
        Assert.Contains($"step 'pack': input: '{Wild}'", refused.Detail, StringComparison.Ordinal);

        await StoreAsEarlierAsync("wild", Wild);

        Assert.True(await PutAsync("wild", Wild) is { Failure: null, IsNew: false });
        await StartAsync("wild", "wild");
        Assert.Equal("""{"sku":null}""", await FinishAsync("wild"));
    }

    [LongFact]
    public async Task Indexes_count_for_sagas_that_start_once_all_nodes_know_them()
    {
        await StoreAsEarlierAsync("stored", Indexed);
        await _cluster.StopAsync(2);
        await MarkAsEarlierAsync(_cluster.Nodes[2].Name);

        Assert.Equal(ErrorCode.Unavailable, (await PutAsync("new", Indexed)).Failure!.Code);
        Assert.Null((await PutAsync("plain", "$.input.lines")).Failure);
        Assert.Null((await PutAsync("stored", Indexed)).Failure);
        await StartAsync("before", "stored");

        await _cluster.RestartAsync(2);
        await _cluster.UntilAsync(async () =>
            (await _cluster.Service<MetaCache>(2).RefreshAsync(Token)).AllNodesKnow(NodeRow.FormatOf030)
        );

        Assert.True((await PutAsync("new", Indexed)).IsNew);
        await StartAsync("after", "stored");
        await StartAsync("before", "stored");
        Assert.Equal("""{"sku":null}""", await FinishAsync("before"));
        Assert.Equal("""{"sku":"apple"}""", await FinishAsync("after"));
    }

    private static byte[] DefinitionWith(string path) =>
        Encoding.UTF8.GetBytes(
            $$"""
            {"steps":[{"name":"pack","service":"recorded","action":"do","compensation":"undo","waitFor":"go",
                       "input":{"sku":"{{path}}"} }]}
            """
        );

    /// <summary>Gives a stopped node the row that release 5468e57a writes.</summary>
    private async Task MarkAsEarlierAsync(string node)
    {
        var meta = _cluster.Service<MetaCache>(0);
        await _cluster.UntilAsync(async () =>
        {
            var snapshot = await meta.RefreshAsync(Token);
            var row = snapshot.FindNode(node)! with { RecordFormat = NodeRow.FormatOf020 };
            return await meta.TryChangeAsync(
                snapshot,
                snapshot.Catalog,
                [MetaChange.Put(MetaRows.NodeKey(node), row)],
                Token
            );
        });
        await _cluster.Service<MetaCache>(1).RefreshAsync(Token);
    }

    private async Task StoreAsEarlierAsync(string name, string path)
    {
        var definition = SagaDefinitionJson.Read(name, 1, DefinitionWith(path), out _)!;
        var definitions = _cluster.Service<SagaDefinitions>(0);
        Assert.Null((await definitions.PutAsync(definition, null, GrainDbCluster.Timeout, Token)).Failure);
    }

    private Task<SagaDefinitionAnswer> PutAsync(string name, string path) =>
        _cluster.Sagas(0).PutDefinitionAsync(name, 1, DefinitionWith(path), null, GrainDbCluster.Timeout, Token);

    private async Task StartAsync(string id, string definition) =>
        Assert.Null((await _client.StartAsync(1, id, definition, Input)).Failure);

    /// <returns>The input that the step got.</returns>
    private async Task<string> FinishAsync(string id)
    {
        Assert.Null((await _client.ActAsync(0, id, SagaCommandKind.Signal, "go")).Failure);
        return Encoding.UTF8.GetString((await _client.EndAsync(0, id)).Steps[0].Input.Span);
    }
}
