using System.Net;
using GrainDb.Api.Tests.Fakes;
using GrainDb.Api.Tests.Serving;
using GrainDb.Interfaces.Recovery;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Api.Tests.Recovery;

public sealed class RecoveryRoutesTests : IAsyncLifetime
{
    private const string Path = "/v1/admin/recover";

    private ApiServer _server = null!;

    private List<string> Requests => ((FakeRecovery)_server.Services.GetRequiredService<IRecovery>()).Requests;

    public async ValueTask InitializeAsync() => _server = await ApiServer.StartAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task A_recovery_begins_only_with_the_plan_of_its_preview()
    {
        using var asked = await _server.SendJsonAsync(HttpMethod.Post, Path, """{"lostNodes":["b","c"]}""");
        var preview = await ApiServer.ReadJsonAsync(asked);
        using var begun = await _server.SendJsonAsync(
            HttpMethod.Post,
            Path,
            $$"""{"keyspace":"bank","confirm":"{{preview.GetProperty("plan")}}"}"""
        );

        Assert.Equal(
            """[{"keyspace":"bank","range":5,"start64":"","end64":"_w","lost":["b"],"""
                + "\"source\":\"a\",\"keys\":7,\"lastRecordAt\":\"1970-01-01T00:00:01.000Z\"}]",
            preview.GetProperty("ranges").GetRawText()
        );
        Assert.Equal(6, preview.GetProperty("empty")[0].GetProperty("range").GetInt32());
        Assert.Equal((HttpStatusCode.Accepted, "/v1/operations/r1"), (begun.StatusCode, $"{begun.Headers.Location}"));
        Assert.Equal(["preview b,c ", $"{FakeRecovery.Plan}  bank"], Requests);
    }

    [Theory]
    [InlineData("""{"lostNodes":[null]}""")]
    [InlineData("""{"lostNodes":"b"}""")]
    [InlineData("""{"lost":["b"]}""")]
    [InlineData("""{"confirm":""}""")]
    [InlineData("""{"confirm":"yes"}""")]
    [InlineData("""{"keyspace":"A"}""")]
    public async Task A_wrong_request_reaches_no_node(string body)
    {
        using var answer = await _server.SendJsonAsync(HttpMethod.Post, Path, body);

        Assert.Equal(HttpStatusCode.BadRequest, answer.StatusCode);
        Assert.Empty(Requests);
    }
}
