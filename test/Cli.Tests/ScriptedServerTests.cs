using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Cli.Tests;

/// <summary>Answers that a real cluster gives only at certain moments, from a web server that follows a script.</summary>
public sealed class ScriptedServerTests : IAsyncLifetime
{
    private readonly ConcurrentDictionary<string, Queue<string>> _answers = new();
    private readonly ConcurrentQueue<string> _authorizations = new();
    private WebApplication _server = null!;

    private User User => new(_server.Urls.Single());

    public async ValueTask InitializeAsync()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        _server = builder.Build();
        _server.Run(context =>
        {
            _authorizations.Enqueue(context.Request.Headers.Authorization.ToString());
            var answer = _answers.TryGetValue(context.Request.Path.Value!, out var queue) && queue.TryDequeue(out var next) ? next : """{"code":"refused","outcome":"notApplied"}""";
            if (answer.Contains("outcome", StringComparison.Ordinal))
                (context.Response.StatusCode, context.Response.ContentType) = (400, "application/problem+json");
            return context.Response.WriteAsync(answer, context.RequestAborted);
        });
        await _server.StartAsync(TestContext.Current.CancellationToken);
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("ring")]
    [InlineData("watch")]
    [InlineData("history", "a")]
    public async Task Requests_carry_the_API_key_to_the_endpoint_of_the_option(params string[] args)
    {
        await (new User("unused") { Key = "secret\n" }).FailsAsync(3, "refused", [.. args, "--endpoint", User.Endpoint]);

        Assert.Equal(["Bearer secret"], _authorizations.Distinct());
    }

    [Fact]
    public async Task A_write_that_may_have_happened_has_its_own_exit_code()
    {
        Answer("/v1/kv/default/a", """{"code":"outcome_unknown","outcome":"unknown"}""");

        await User.FailsAsync(4, "may have taken effect", "put", "a", "1", "--if-absent");
    }

    [Theory]
    [InlineData("drain n", "/v1/nodes/n/drain", "done", 0)]
    [InlineData("drain n --undo", "/v1/nodes/n/activate", "cancelled", 1)]
    [InlineData("drain n --no-wait", "/v1/nodes/n/drain", "running", 0)]
    [InlineData("plan --commit p", "/v1/ring/plan/p/commit", "done", 0)]
    public async Task An_operation_is_followed_to_its_end(string line, string path, string state, int exitCode)
    {
        Answer(path, """{"id":"7","state":"running"}""");
        Answer("/v1/operations/7", $$"""{"id":"7","state":"{{state}}"}""");

        var run = await User.RunAsync([.. line.Split(' '), "--json"]);

        Assert.Equal((exitCode, state, ""), (run.ExitCode, run.Members("state").Single(), run.Errors));
    }

    [Theory]
    [InlineData("idle member member", "true", "null", "healthy")]
    [InlineData("idle member member", "false", "null", "degraded")]
    [InlineData("member member unreachable", "true", "null", "degraded")]
    [InlineData("member broken readOnly", "true", "null", "unavailable")]
    [InlineData("member recovering recovering", "true", """{"voters":[{"node":"0"}]}""", "degraded")]
    [InlineData("member unreachable", "true", """{"joint":true,"voters":[{"node":"0"}],"outgoing":[{"node":"1"}]}""", "unavailable")]
    public async Task The_verdict_follows_nodes_and_majorities(string states, string live, string configuration, string health)
    {
        var replicas = states.Split(' ').Select((state, node) => $$"""{"node":"{{node}}","state":"{{state}}"}""");
        Answer("/v1/nodes", $$"""{"nodes":[{"live":{{live}}}]}""");
        Answer("/v1/ranges", $$"""{"ranges":[{"configuration":{{configuration}},"replicas":[{{string.Join(',', replicas)}}]}]}""");
        Answer("/v1/operations", """{"operations":[]}""");

        var run = await User.RunAsync("status");

        Assert.Equal((health == "healthy" ? 0 : 1, health), (run.ExitCode, run.Text.Split(':')[0]));
    }

    private void Answer(string path, params string[] answers) => _answers[path] = new(answers);
}
