using System.Net;
using GrainDb.Api.Tests.Fakes;
using GrainDb.Api.Tests.Serving;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Api.Tests.Topology;

public sealed class TopologyRoutesTests : IAsyncLifetime
{
    private ApiServer _server = null!;

    private FakeTopology Topology => (FakeTopology)_server.Services.GetRequiredService<IClusterTopology>();

    public async ValueTask InitializeAsync() => _server = await ApiServer.StartAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("POST", "/v1/nodes/node1/drain", "node1 drain")]
    [InlineData("POST", "/v1/nodes/node1/activate", "node1 activate")]
    [InlineData("POST", "/v1/nodes/node1/decommission", "node1 decommission")]
    [InlineData("POST", "/v1/ring/plan/p1/commit", "commit p1")]
    public async Task A_change_begins_an_operation_that_can_be_followed(string method, string path, string call)
    {
        using var answer = await _server.SendAsync(new HttpMethod(method), path);
        Assert.Equal(HttpStatusCode.Accepted, answer.StatusCode);
        Assert.Equal("/v1/operations/op1", answer.Headers.Location!.OriginalString);
        Assert.Equal([call], Topology.Calls);
        var operation = await _server.GetJsonAsync("/v1/operations/op1");
        Assert.Equal(
            ("drain", "running"),
            (operation.GetProperty("kind").GetString(), operation.GetProperty("state").GetString())
        );
        Assert.Equal("node2", operation.GetProperty("moves")[0].GetProperty("to")[0].GetString());
    }

    [Fact]
    public async Task A_weight()
    {
        using var answer = await _server.SendJsonAsync(HttpMethod.Patch, "/v1/nodes/node1", """{"weight":2.5}""");
        Assert.Equal(HttpStatusCode.Accepted, answer.StatusCode);
        Assert.Equal(["node1 weight 2.5"], Topology.Calls);
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"weight":0}""")]
    [InlineData("""{"weight":1001}""")]
    [InlineData("""{"weight":"2"}""")]
    [InlineData("""{"weigth":2}""")]
    public async Task Wrong_weights(string body)
    {
        await Problems.AssertIsAsync(
            await _server.SendJsonAsync(HttpMethod.Patch, "/v1/nodes/node1", body),
            ErrorCode.InvalidRequest
        );
        Assert.Empty(Topology.Calls);
    }

    [Fact]
    public async Task What_does_not_exist()
    {
        await Problems.AssertIsAsync(
            await _server.SendAsync(HttpMethod.Post, "/v1/nodes/none/drain"),
            ErrorCode.NodeNotFound
        );
        await Problems.AssertIsAsync(
            await _server.SendAsync(HttpMethod.Get, "/v1/operations/none"),
            ErrorCode.OperationNotFound
        );
        await Problems.AssertIsAsync(
            await _server.SendAsync(HttpMethod.Delete, "/v1/operations/none"),
            ErrorCode.OperationNotFound
        );
    }

    [Fact]
    public async Task The_balancer_has_a_switch()
    {
        using var answer = await _server.SendJsonAsync(HttpMethod.Patch, "/v1/admin/balancer", """{"enabled":false}""");
        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        Assert.False((await _server.GetJsonAsync("/v1/admin/balancer")).GetProperty("enabled").GetBoolean());
        await Problems.AssertIsAsync(
            await _server.SendJsonAsync(HttpMethod.Patch, "/v1/admin/balancer", "{}"),
            ErrorCode.InvalidRequest
        );
    }
}
