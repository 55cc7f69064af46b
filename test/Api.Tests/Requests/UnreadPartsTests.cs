using System.Net;
using System.Text;
using GrainDb.Api.Tests.Serving;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Api.Tests.Requests;

public sealed class UnreadPartsTests
{
    private const string Condition = """{"where":{"path":"$.a","eq":1}}""";

    [Theory]
    [InlineData("POST", "/v1/delete/default?prefix=d/")]
    [InlineData("POST", "/v1/ring/plan/p1/commit")]
    [InlineData("POST", "/v1/nodes/node1/decommission")]
    [InlineData("POST", "/v1/admin/gc")]
    [InlineData("DELETE", "/v1/keyspaces/shop?confirm=shop")]
    public async Task A_route_that_deletes_or_commits_refuses_members_that_it_does_not_read(string method, string path)
    {
        await using var server = await ApiServer.StartAsync();

        using var answer = await server.SendJsonAsync(new(method), path, Condition);

        var problem = await Problems.AssertIsAsync(answer, ErrorCode.InvalidRequest);
        Assert.Contains("reads no body", problem.GetProperty("detail").GetString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Condition, true)]
    [InlineData("\uFEFF\n" + Condition, true)]
    [InlineData("'{where:1}'", true)]
    [InlineData("[1]", true)]
    [InlineData("", false)]
    [InlineData("{ }\n", false)]
    [InlineData("null", false)]
    public async Task A_key_stays_if_its_deletion_has_members_in_any_media_type(string body, bool stays)
    {
        const string Key = "/v1/kv/default/k";
        await using var server = await ApiServer.StartAsync();
        using var put = await server.SendJsonAsync(HttpMethod.Put, Key, "1");

        using var deletion = await server.SendAsync(HttpMethod.Delete, Key, request =>
            request.Content = new StringContent(body, Encoding.UTF8, "application/x-www-form-urlencoded")
        );

        using var read = await server.SendAsync(HttpMethod.Get, Key);
        Assert.Equal((stays, stays), (deletion.StatusCode == HttpStatusCode.BadRequest, read.IsSuccessStatusCode));
    }

    [Fact]
    public async Task A_mistyped_header_is_logged_at_a_bounded_rate_and_its_request_goes_on()
    {
        var (time, log, served) = (new FakeTimeProvider(), new FakeLogger<UnknownHeaders>(), 0);
        var middleware = new UnknownHeaders(
            _ =>
            {
                served++;
                return Task.CompletedTask;
            },
            time,
            log
        );
        var context = new DefaultHttpContext();
        context.Request.Headers["GrainDb-Consistancy"] = "all";

        await middleware.InvokeAsync(context);
        await middleware.InvokeAsync(context);
        time.Advance(UnknownHeaders.Pause);
        await middleware.InvokeAsync(context);

        Assert.Equal((3, 2), (served, log.Collector.Count));
        Assert.Contains("GrainDb-Consistancy", log.Collector.GetSnapshot()[0].Message, StringComparison.Ordinal);
    }

    [Fact, OnlyInCi]
    public async Task No_documented_header_counts_as_unknown()
    {
        await using var server = await ApiServer.StartAsync();

        var names = (await server.GetJsonAsync("/openapi/v1.json"))
            .GetProperty("paths")
            .EnumerateObject()
            .SelectMany(path => path.Value.EnumerateObject())
            .Where(route => route.Value.TryGetProperty("parameters", out _))
            .SelectMany(route => route.Value.GetProperty("parameters").EnumerateArray())
            .Select(parameter => parameter.GetProperty("name").GetString()!)
            .ToList();

        Assert.Contains("GrainDb-Consistency", names);
        Assert.DoesNotContain(names, UnknownHeaders.IsUnknown);
    }
}
