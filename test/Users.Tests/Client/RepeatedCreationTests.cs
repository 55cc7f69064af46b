using Microsoft.AspNetCore.Http;

namespace GrainDb.Client.Tests;

/// <summary>A node refuses a writer's creation of a keyspace whose settings an operator has changed.</summary>
public sealed class RepeatedCreationTests
{
    [Theory]
    [InlineData(200, """{"family":"strong","retention":"7d"}""", null)]
    [InlineData(200, """{"family":"eventual","conflict":"lww"}""", "forbidden")]
    [InlineData(404, """{"code":"keyspace_not_found","outcome":"notApplied"}""", "forbidden")]
    public async Task A_writer_s_creation_succeeds_if_the_keyspace_exists_with_that_kind(
        int status,
        string description,
        string? code
    )
    {
        await using var server = await StubServer.StartAsync(context =>
        {
            var isPut = HttpMethods.IsPut(context.Request.Method);
            context.Response.StatusCode = isPut ? 403 : status;
            context.Response.ContentType = isPut || status != 200 ? "application/problem+json" : "application/json";
            return context.Response.WriteAsync(
                isPut ? """{"code":"forbidden","outcome":"notApplied"}""" : description,
                context.RequestAborted
            );
        });
        using var client = new GrainDbClient(server.Urls.Single());

        var failure = await Record.ExceptionAsync(() =>
            client.CreateKeyspaceAsync("shop", cancellationToken: TestContext.Current.CancellationToken)
        );

        Assert.Equal(code, ((GrainDbException?)failure)?.Code);
    }
}
