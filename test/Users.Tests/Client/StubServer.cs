using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Client.Tests;

/// <summary>A web server on loopback that answers as a test says.</summary>
internal static class StubServer
{
    public static Task<WebApplication> ServeAsync(Action<HttpContext> answer) =>
        StartAsync(context =>
        {
            answer(context);
            return Task.CompletedTask;
        });

    public static async Task<WebApplication> StartAsync(RequestDelegate answer)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        var server = builder.Build();
        server.Run(answer);
        await server.StartAsync(TestContext.Current.CancellationToken);
        return server;
    }
}
