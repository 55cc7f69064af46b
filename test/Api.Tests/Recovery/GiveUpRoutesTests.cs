using System.Net;
using GrainDb.Api.Tests.Fakes;
using GrainDb.Api.Tests.Serving;
using GrainDb.Interfaces.Recovery;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Api.Tests.Recovery;

public sealed class GiveUpRoutesTests
{
    private const string Path = "/v1/ranges/7/give-up";

    [Fact]
    public async Task Keys_are_given_up_only_with_the_plan_of_a_preview()
    {
        await using var server = await ApiServer.StartAsync();

        using var asked = await server.SendJsonAsync(HttpMethod.Post, Path, "{}");
        using var wrong = await server.SendJsonAsync(HttpMethod.Post, Path, """{"confirm":"yes"}""");
        using var done = await server.SendJsonAsync(HttpMethod.Post, Path, $$"""{"confirm":"{{FakeRecovery.Plan}}"}""");

        var preview = await ApiServer.ReadJsonAsync(asked);
        var interval = preview.GetProperty("intervals")[0];
        Assert.Equal(@"the keys from 'a' to 'b\x0a'", interval.GetProperty("keys").GetString());
        Assert.Equal(
            ("Ygo", 2),
            (interval.GetProperty("last64").GetString(), interval.GetProperty("olderKeys").GetInt32())
        );
        Assert.False(preview.GetProperty("isGivenUp").GetBoolean());
        Assert.Equal(HttpStatusCode.BadRequest, wrong.StatusCode);
        Assert.True((await ApiServer.ReadJsonAsync(done)).GetProperty("isGivenUp").GetBoolean());
        Assert.Equal(
            ["7 preview", $"7 {FakeRecovery.Plan}"],
            ((FakeDamage)server.Services.GetRequiredService<IRangeDamage>()).Requests
        );
    }
}
