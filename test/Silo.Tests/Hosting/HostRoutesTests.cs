using GrainDb.Silo.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace GrainDb.Silo.Tests.Hosting;

public sealed class HostRoutesTests
{
    [Theory]
    [InlineData(false, "serve stop")]
    [InlineData(true, "")]
    public async Task A_host_that_is_given_up_during_its_start_leaves_the_server_of_the_process_alone(bool isGivenUp, string expected)
    {
        var calls = new List<string>();
        using var routes = new HostRoutes(_ => Note("serve"), _ => Note("stop"));
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddSingleton<IServer>(routes);
        await using var application = builder.Build();
        routes.Enter(application);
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
}
