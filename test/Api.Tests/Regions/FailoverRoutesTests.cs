using System.Net;
using GrainDb.Api.Tests.Fakes;
using GrainDb.Api.Tests.Serving;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Regions;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Api.Tests.Regions;

public sealed class FailoverRoutesTests : IAsyncLifetime
{
    private const string Path = "/v1/regions/eu/failover";

    private ApiServer _server = null!;

    private FakeFailover Failover => (FakeFailover)_server.Services.GetRequiredService<IFailover>();

    public async ValueTask InitializeAsync() => _server = await ApiServer.StartAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task A_forced_failover_begins_only_with_the_timestamp_of_its_preview()
    {
        using var asked = await _server.SendJsonAsync(HttpMethod.Post, Path, """{"mode":"forced","to":"us"}""");
        Assert.Equal(HttpStatusCode.OK, asked.StatusCode);
        var preview = await ApiServer.ReadJsonAsync(asked);
        Assert.Equal("1970-01-01T00:00:01.000Z", preview.GetProperty("at").GetString());
        Assert.Equal(
            """[{"keyspace":"bank","key":"a","version":"0000000003e90000"},"""
                + """{"keyspace":"bank","key64":"_w","version":"0000000003ea0000"}]""",
            preview.GetProperty("lost").GetRawText()
        );
        Assert.Equal("""[{"keyspace":"local","range":9}]""", preview.GetProperty("withoutReader").GetRawText());

        using var forced = await _server.SendJsonAsync(
            HttpMethod.Post,
            Path,
            $$"""{"mode":"forced","to":"us","acceptLossAfter":"{{preview.GetProperty("acceptLossAfter")}}"}"""
        );
        using var planned = await _server.SendJsonAsync(
            HttpMethod.Post,
            Path,
            """{"mode":"planned","to":"us","keyspace":"bank"}"""
        );

        Assert.Equal(
            (HttpStatusCode.Accepted, "/v1/operations/f1"),
            (forced.StatusCode, forced.Headers.Location?.OriginalString)
        );
        Assert.Equal(HttpStatusCode.Accepted, planned.StatusCode);
        var all = new FailoverRequest("eu", "us", null);
        Assert.Equal(
            [
                ("preview", all, Timestamp.Zero),
                ("forced", all, Timestamp.FromParts(1000, 1)),
                ("planned", all with { Keyspace = "bank" }, Timestamp.Zero),
            ],
            Failover.Requests
        );
    }

    [Theory]
    [InlineData("""{"to":"us"}""")]
    [InlineData("""{"mode":"force","to":"us"}""")]
    [InlineData("""{"mode":"forced"}""")]
    [InlineData("""{"mode":"forced","to":"eu"}""")]
    [InlineData("""{"mode":"forced","to":"us","keyspace":"A"}""")]
    [InlineData("""{"mode":"forced","to":"us","acceptLossAfter":"1970-01-01T00:00:01Z"}""")]
    [InlineData("""{"mode":"forced","to":"us","acceptLossAfter":"0000000000000000"}""")]
    [InlineData("""{"mode":"planned","to":"us","acceptLossAfter":"0000000003e80001"}""")]
    [InlineData("""{"mode":"planned","to":"us","leaveOut":[9]}""")]
    public async Task A_wrong_failover_does_not_begin(string body)
    {
        using var answer = await _server.SendJsonAsync(HttpMethod.Post, Path, body);
        Assert.Equal(HttpStatusCode.BadRequest, answer.StatusCode);
        Assert.Empty(Failover.Requests);
    }

    [Fact]
    public async Task The_conflicts_of_a_strong_keyspace_are_its_lost_writes()
    {
        var first = await _server.GetJsonAsync("/v1/conflicts?keyspace=default");
        var last = await _server.GetJsonAsync($"/v1/conflicts?keyspace=default&cursor={first.GetProperty("cursor")}");

        Assert.Equal(
            ("f1", "eu2"),
            (
                first.GetProperty("conflicts")[0].GetProperty("failover").GetString(),
                first.GetProperty("missing")[0].GetString()
            )
        );
        Assert.Equal("7", first.GetProperty("conflicts")[0].GetProperty("losers")[0].GetProperty("value").GetString());
        Assert.Equal(
            """[{"version":"0000000003e90000","deleted":true"""
                + ""","transaction":"00000000000100000000000000000007","undecided":true}]""",
            last.GetProperty("conflicts")[0].GetProperty("losers").GetRawText()
        );
        Assert.False(last.TryGetProperty("cursor", out _));
    }
}
