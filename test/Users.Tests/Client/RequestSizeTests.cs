using GrainDb.Client.Http;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Client.Tests;

/// <summary>Requests that a node does not read to their end, so that its refusal could not reach the client.</summary>
public sealed class RequestSizeTests(ClusterFixture fixture)
{
    private const int MaxBodyBytes = 32 << 20;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private Keyspace<Blob> Keys => fixture.Client.Keyspace("default");

    /// <summary>The first size is sent at once, and the second waits for the node's consent.</summary>
    [Theory, InlineData(MaxBodyBytes), InlineData(MaxBodyBytes + 2)]
    public async Task A_huge_value_is_refused_with_its_key(int bytes)
    {
        var refusal = await RefusedAsync("value_too_large", () => Keys.PutAsync("huge", Of(bytes), null, Ending));

        Assert.Equal("huge", Assert.Single(refusal.Keys).Key.ToString());
    }

    [Fact]
    public Task A_huge_value_in_an_interactive_transaction_is_refused() =>
        RefusedAsync("value_too_large", () =>
            fixture.Client.TransactAsync(txn => txn.PutAsync(Keys, "huge", Of(40 << 20)), cancellationToken: Ending)
        );

    [Fact]
    public Task A_transaction_whose_values_are_too_long_as_base64_is_refused() =>
        RefusedAsync("request_too_large", () =>
            fixture.Client.TransactAsync(new TransactionRequest().Put(Keys, "huge", Of(25 << 20)), Ending)
        );

    [Fact]
    public Task A_huge_key_is_refused() =>
        RefusedAsync("invalid_request", () => Keys.PutAsync(new string('k', 10 << 20), Of(1), null, Ending));

    [Fact]
    public async Task A_host_with_a_higher_limit_gets_the_whole_body()
    {
        var (expectation, received) = ("", 0L);
        await using var server = await StubServer.StartAsync(async context =>
        {
            context.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = null;
            using var body = new MemoryStream();
            await context.Request.Body.CopyToAsync(body, context.RequestAborted);
            (expectation, received) = (context.Request.Headers.Expect.ToString(), body.Length);
            context.Response.StatusCode = 204;
        });
        using var handler = new SocketsHttpHandler { UseProxy = false };
        using var transport = new Transport(new() { Endpoints = [server.Urls.Single()] }, handler, TimeProvider.System);
        var call = Call.Write(HttpMethod.Post, "/", body: new byte[MaxBodyBytes + 2]);

        Assert.Null((await transport.TryAsync(call, Hanging.Limit, Ending)).Failure);
        Assert.Equal(("100-continue", MaxBodyBytes + 2L), (expectation, received));
    }

    private static Blob Of(int bytes) => new(new byte[bytes], "application/octet-stream");

    private static async Task<GrainDbException> RefusedAsync(string code, Func<Task> call)
    {
        var refusal = await Assert.ThrowsAsync<GrainDbException>(call);
        Assert.Equal((code, Outcome.NotApplied), (refusal.Code, refusal.Outcome));
        return refusal;
    }
}
