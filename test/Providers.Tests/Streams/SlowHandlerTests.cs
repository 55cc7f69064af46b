using Orleans.Configuration;

namespace GrainDb.Providers.Tests.Streams;

/// <summary>
/// Deliveries that outlast <c>ResponseTimeout</c>. The tests call no grain, because that is short here.
/// </summary>
[OnlyInCi]
public sealed class SlowHandlerTests(Hosts hosts)
{
    [Theory, InlineData("mails"), InlineData("reentrant-mails")]
    public async Task A_slow_handler_that_ends_its_activation_runs_once_for_each_event(string space)
    {
        await using var silo = await StartAsync();
        var stream = new TestStream(silo.Services, space: space);
        stream.Handlers.OnEvent[stream.Key] = async _ =>
        {
            var activation = silo.Services.GetRequiredService<IGrainContextAccessor>().GrainContext;
            await OutlastTwoProbesAsync(stream);
            activation.Deactivate(new(DeactivationReasonCode.ApplicationRequested, "done"));
        };

        await stream.PublishAsync("1", "2");

        await stream.AssertHeardAsync(stream.Key, "1", "2");
        await stream.DrainedAsync();
        Assert.Equal(0, silo.Services.GetRequiredService<Heard>()[stream.Key].Reader.Count);
    }

    [Fact]
    public async Task A_probe_has_the_request_context_and_if_it_is_refused_the_first_call_still_counts()
    {
        await using var silo = await StartAsync();
        var (stream, repeated, tenant) = (new TestStream(silo.Services, space: "mails"), new Gate(), default(object));
        stream.Handlers.OnEvent[stream.Key] = _ =>
        {
            stream.Handlers.Calls[("DeliverBatch", stream.Key)] = _ => repeated.OpenAndWait(new Gate());
            stream.Handlers.Calls[("GetSequenceToken", stream.Key)] = _ =>
            {
                tenant = RequestContext.Get("tenant");
                throw new UnauthorizedAccessException();
            };
            return repeated.Opened;
        };

        RequestContext.Set("tenant", "acme");
        await stream.PublishAsync("1");
        await stream.DrainedAsync();

        Assert.Equal("acme", tenant);
    }

    [Fact]
    public async Task A_call_that_is_lost_on_its_way_is_sent_again()
    {
        await using var silo = await StartAsync();
        var stream = new TestStream(silo.Services, space: "mails");
        stream.Handlers.Calls[("DeliverBatch", stream.Key)] = _ => new TaskCompletionSource().Task;

        await stream.PublishAsync("1", "2");

        await stream.AssertHeardAsync(stream.Key, "1", "2");
    }

    [Fact]
    public async Task The_wait_for_a_handler_ends_at_MaxEventDeliveryTime()
    {
        await using var silo = await StartAsync(limit: TimeSpan.FromSeconds(2));
        var (stream, listed) = (new TestStream(silo.Services, space: "mails"), new Gate());
        stream.Handlers.OnEvent[stream.Key] = _ => listed.Opened;

        await stream.PublishAsync("1");
        await stream.DrainedAsync();
        listed.Open();

        var skipped = Assert.Single(await stream.SkippedAsync());
        Assert.StartsWith("TimeoutException", skipped.Reason, StringComparison.Ordinal);
    }

    /// <summary>A probe is sent only when the call has taken <c>ResponseTimeout</c>.</summary>
    private static async Task OutlastTwoProbesAsync(TestStream stream)
    {
        foreach (var probed in new[] { new Gate(), new Gate() })
        {
            stream.Handlers.Calls[("GetSequenceToken", stream.Key)] = call =>
            {
                probed.Open();
                return call.Invoke();
            };
            await probed.Opened;
        }
    }

    private Task<RunningHost> StartAsync(TimeSpan? limit = null) =>
        new StreamSilos(hosts).StartAsync(Way.OwnNode, add: silo =>
            silo.Configure<SiloMessagingOptions>(options => options.ResponseTimeout = TimeSpan.FromMilliseconds(500))
                .Services.Configure<StreamPullingAgentOptions>("events", agent =>
                    agent.MaxEventDeliveryTime = limit ?? agent.MaxEventDeliveryTime
                )
        );
}
