using System.Text;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Sagas;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Cluster.Tests.Sagas;

/// <summary>Paths in definitions and sagas that an earlier release left behind.</summary>
[OnlyInCi]
public sealed class PathUpgradeTests(SagaNodes nodes) : IClassFixture<SagaNodes>
{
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

    [Fact]
    public async Task An_unchanged_definition_of_an_earlier_release_keeps_its_null_until_the_saga_moves()
    {
        const string Absent = "$.input.absent";
        await StoreAsEarlierAsync("kept", Absent);

        var again = await PutAsync("kept", Absent);
        await StartAsync("kept", "kept");
        await StartAsync("moved", "kept");
        await _client.DefineAsync("kept", Encoding.UTF8.GetString(DefinitionWith(Absent)), version: 2);
        var move = new SagaCommand(SagaCommandKind.Move, null, "tester", "because", default) { Version = 2 };
        Assert.Null((await _cluster.Sagas(1).ActAsync("moved", move, null, GrainDbCluster.Timeout, Token)).Failure);
        Assert.Null((await _client.ActAsync(0, "moved", SagaCommandKind.Signal, "go")).Failure);

        Assert.True(again is { Failure: null, IsNew: false });
        Assert.True(_cluster.Sagas(0).Repeats(DefinitionWith(Absent), again.Definition!));
        Assert.Equal(ErrorCode.SagaDefinitionExists, (await PutAsync("kept", "$.id")).Failure!.Code);
        Assert.Equal("""{"sku":null}""", await FinishAsync("kept"));
        Assert.Equal(2, (await _client.UntilAsync(2, "moved", "stuckForward")).Summary.Version);
    }

    private static byte[] DefinitionWith(string path) =>
        Encoding.UTF8.GetBytes(
            $$"""
            {"steps":[{"name":"pack","service":"recorded","action":"do","compensation":"undo","waitFor":"go",
                       "input":{"sku":"{{path}}"} }]}
            """
        );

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
