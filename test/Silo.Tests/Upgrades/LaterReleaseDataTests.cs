namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>What 1969709 did not have is there twice: in keyspace <c>checkpointed</c>, and in <c>logged</c>.</summary>
public abstract class LaterReleaseDataTests(ReleaseData data) : ReleaseDataTests(data)
{
    [Theory]
    [InlineData("checkpointed")]
    [InlineData("logged")]
    public async Task An_API_key_keeps_its_scope(string keyspace)
    {
        var key = Data.Archive.Text($"{keyspace}.key");
        Assert.Equal(200, (await Data.Server.ReadAsync($"/v1/kv/{keyspace}/upper", key)).Status);
        Assert.Equal(403, (await Data.Server.ReadAsync($"/v1/kv/{keyspace}/count", key)).Status);
    }

    [Fact]
    public async Task A_revoked_API_key_stays_revoked() =>
        Assert.Equal(401, (await Data.Server.ReadAsync("/v1/whoami", Data.Archive.Text("revoked.key"))).Status);

    [Theory]
    [InlineData("checkpointed")]
    [InlineData("logged")]
    public async Task Both_halves_of_a_range_that_was_split_take_a_transaction(string keyspace)
    {
        await Data.Server.SendAsync(
            HttpMethod.Post,
            "/v1/transact",
            $$$"""
            {"writes":[{"increment":{"keyspace":"{{{keyspace}}}","key":"count","by":1}},
                       {"increment":{"keyspace":"{{{keyspace}}}","key":"sum","by":2}}]}
            """
        );
        Assert.Equal("3", (await Data.ReadAsync($"/v1/kv/{keyspace}/count")).Body);
        Assert.Equal("6", (await Data.ReadAsync($"/v1/kv/{keyspace}/sum")).Body);
        Assert.Equal(2, (await GetAsync($"/v1/ranges?keyspace={keyspace}")).GetProperty("ranges").GetArrayLength());
    }
}
