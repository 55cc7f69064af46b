using GrainDb.Silo.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Silo.Tests.Hosting;

public sealed class CompiledRoutesTests
{
    [Fact]
    public async Task A_route_is_compiled_before_the_host_starts_and_never_again()
    {
        using var routes = new HostRoutes(_ => Task.CompletedTask, _ => Task.CompletedTask);
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddRouting().AddSingleton<IServer>(routes);
        await using var application = builder.Build();
        routes.Enter(application);
        application.UseRouting();
        var compilations = 0;
        var compiled = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        application
            .MapGet("/accepted", () => TypedResults.Accepted(""))
            .Add(_ => compiled.TrySetResult(++compilations));

        routes.Prepare(application, requiresKeys: false);
        Assert.Equal(1, await compiled.Task.WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken));

        await application.StartAsync(TestContext.Current.CancellationToken);
        var request = new DefaultHttpContext { Request = { Method = "GET", Path = "/accepted" } };
        Assert.True(routes.TryHandle(request, out var handled));
        await handled;
        Assert.Equal(StatusCodes.Status202Accepted, request.Response.StatusCode);
        Assert.Single(application.Services.GetRequiredService<EndpointDataSource>().Endpoints);
        Assert.Equal(1, compilations);
    }
}
