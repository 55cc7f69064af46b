using GrainDb.Api.Requests;
using GrainDb.Api.Tests.Serving;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Api.Tests.Requests;

public sealed class NodeStopTests
{
    [Fact]
    public async Task When_nobody_answers_any_more_whoever_waits_is_told_to_ask_elsewhere()
    {
        using var stopping = new CancellationTokenSource();
        await using var server = await ApiServer.StartAsync(new ApiOptions { Stopping = stopping.Token });
        var waits = new List<TimeSpan>();
        var waiting = server
            .Services.GetRequiredService<NodeStop>()
            .WaitAsync(
                TimeSpan.FromSeconds(60),
                async (wait, ending) =>
                {
                    waits.Add(wait);
                    await Task.Delay(Timeout.Infinite, ending);
                    return 0;
                },
                TestContext.Current.CancellationToken
            );

        await stopping.CancelAsync();

        Assert.Equal(ErrorCode.Unavailable, (await Assert.ThrowsAsync<GrainDbException>(() => waiting)).Failure.Code);
        Assert.Equal([TimeSpan.FromSeconds(60), TimeSpan.Zero], waits);
    }
}
