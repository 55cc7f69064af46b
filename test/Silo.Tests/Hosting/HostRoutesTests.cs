using System.Net;
using System.Text.Json;
using GrainDb.Api.Errors;
using GrainDb.Silo.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Silo.Tests.Hosting;

public sealed class HostRoutesTests
{
    [Theory]
    [InlineData(false, "serve stop")]
    [InlineData(true, "")]
    public async Task A_host_that_is_given_up_during_its_start_leaves_the_server_of_the_process_alone(
        bool isGivenUp,
        string expected
    )
    {
        var calls = new List<string>();
        using var routes = new HostRoutes(_ => Note("serve"), _ => Note("stop"));
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddRouting().AddSingleton<IServer>(routes);
        await using var application = builder.Build();
        routes.Enter(application);
        routes.Prepare(application, requiresKeys: false);
        if (isGivenUp)
            await routes.CloseAsync();

        await application.StartAsync(TestContext.Current.CancellationToken);
        await application.StopAsync(TestContext.Current.CancellationToken);

        Assert.Equal(expected, string.Join(' ', calls));

        Task Note(string call)
        {
            calls.Add(call);
            return Task.CompletedTask;
        }
    }

    [Fact]
    public async Task A_start_that_is_cancelled_does_not_wait_for_the_routes()
    {
        var serves = false;
        using var compiled = new ManualResetEventSlim();
        using var routes = new HostRoutes(_ => Task.FromResult(serves = true), _ => Task.CompletedTask);
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddRouting().AddSingleton<IServer>(routes);
        await using var application = builder.Build();
        application.MapGet("/slow", () => "late").Add(_ => compiled.Wait(CancellationToken.None));
        routes.Prepare(application, requiresKeys: false);
        using var givenUp = new CancellationTokenSource();
        try
        {
            var start = routes.StartAsync<object>(null!, givenUp.Token);
            Assert.False(start.IsCompleted);
            await givenUp.CancelAsync();

            await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
                start.WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken)
            );
            Assert.False(serves);
        }
        finally
        {
            compiled.Set();
        }
    }

    [Fact]
    public async Task A_host_that_requires_keys_does_not_serve_if_a_route_has_no_role()
    {
        var serves = false;
        using var routes = new HostRoutes(_ => Task.FromResult(serves = true), _ => Task.CompletedTask);
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddRouting().AddSingleton<IServer>(routes);
        await using var application = builder.Build();
        application.MapGet("/forgotten", () => "open");
        routes.Prepare(application, requiresKeys: true);

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            application.StartAsync(TestContext.Current.CancellationToken)
        );

        Assert.Contains("GET /forgotten", refusal.Message, StringComparison.Ordinal);
        Assert.False(serves);
    }

    [Theory]
    [InlineData("GET", 503, "notApplied")]
    [InlineData("PUT", 504, "unknown")]
    public async Task A_request_that_still_runs_at_a_host_that_is_given_up_is_answered(
        string method,
        int status,
        string outcome
    )
    {
        using var routes = new HostRoutes(_ => Task.CompletedTask, _ => Task.CompletedTask);
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddRouting().AddSingleton<IServer>(routes);
        await using var application = builder.Build();
        routes.Enter(application);
        application.UseMiddleware<ProblemMiddleware>();
        application.Run(context => Task.Delay(Timeout.InfiniteTimeSpan, context.RequestAborted));
        routes.Prepare(application, requiresKeys: false);
        await application.StartAsync(TestContext.Current.CancellationToken);
        using var body = new MemoryStream();
        Assert.True(
            routes.TryHandle(
                new DefaultHttpContext { Request = { Method = method }, Response = { Body = body } },
                out var handled
            )
        );

        await Task.WhenAll(routes.CloseAsync(), handled)
            .WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken);

        var problem = JsonSerializer.Deserialize<JsonElement>(body.ToArray());
        Assert.Equal(
            (status, outcome),
            (problem.GetProperty("status").GetInt32(), problem.GetProperty("outcome").GetString())
        );
    }

    /// <summary>The route writes four bytes, and ends only when the host has cancelled it.</summary>
    [Theory, OnlyInCi]
    [InlineData(4, true)]
    [InlineData(9, false)]
    [InlineData(null, false)]
    public async Task A_host_that_is_given_up_breaks_a_connection_only_for_an_answer_that_may_be_cut_short(
        int? announced,
        bool isWhole
    )
    {
        var token = TestContext.Current.CancellationToken;
        using var routes = new HostRoutes(_ => Task.CompletedTask, _ => Task.CompletedTask);
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddRouting().AddSingleton<IServer>(routes);
        await using var application = builder.Build();
        routes.Enter(application);
        var first = new TaskCompletionSource<string>();
        application.Run(async context =>
        {
            context.Response.ContentLength = announced;
            await context.Response.WriteAsync("four", context.RequestAborted);
            first.SetResult(context.Connection.Id);
            await Task.Delay(Timeout.InfiniteTimeSpan, context.RequestAborted)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        });
        routes.Prepare(application, requiresKeys: false);
        await application.StartAsync(token);
        await using var front = await StartFrontAsync(routes);
        using var client = new HttpClient(new SocketsHttpHandler { MaxConnectionsPerServer = 1 });
        var url = new Uri(front.Urls.Single());
        var answer = client.GetStringAsync(url, token);
        var connection = await first.Task.WaitAsync(Hanging.Limit, token);

        await routes.CloseAsync().WaitAsync(Hanging.Limit, token);

        if (isWhole)
            Assert.Equal(("four", connection), (await answer, await client.GetStringAsync(url, token)));
        else
            await Assert.ThrowsAsync<HttpRequestException>(() => answer);
    }

    /// <summary>Starts a real server, which answers with the id of the connection once the host is closed.</summary>
    private static async Task<WebApplication> StartFrontAsync(HostRoutes routes)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        var front = builder.Build();
        front.Run(context =>
            routes.TryHandle(context, out var handled)
                ? handled
                : context.Response.WriteAsync(context.Connection.Id, context.RequestAborted)
        );
        await front.StartAsync(TestContext.Current.CancellationToken);
        return front;
    }
}
