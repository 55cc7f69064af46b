namespace GrainDb.Client.Tests;

/// <summary>Requests that a node does not read to their end, so that its refusal could not reach the client.</summary>
public sealed class RequestSizeTests(ClusterFixture fixture)
{
    private const int MaxBodyBytes = 32 << 20;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private Keyspace<Blob> Keys => fixture.Client.Keyspace("default");

    /// <summary>The node refuses the first size, and the client the second.</summary>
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

    private static Blob Of(int bytes) => new(new byte[bytes], "application/octet-stream");

    private static async Task<GrainDbException> RefusedAsync(string code, Func<Task> call)
    {
        var refusal = await Assert.ThrowsAsync<GrainDbException>(call);
        Assert.Equal((code, Outcome.NotApplied), (refusal.Code, refusal.Outcome));
        return refusal;
    }
}
