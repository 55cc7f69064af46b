using Orleans.Configuration;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;

namespace GrainDb.Providers.Tests.Streams;

/// <summary>What the README lists as different from memory streams, and what a port from them can get wrong.</summary>
public sealed class MemoryDifferenceTests(Hosts hosts)
{
    private IServiceProvider Silo => hosts[Way.OwnNode];

    [Theory, InlineData("memory", true), InlineData("events", false)]
    public async Task Only_memory_streams_resume_at_a_token(string provider, bool isRewindable)
    {
        var (stream, last) = (new TestStream(Silo, provider), default(StreamSequenceToken));
        var handle = await stream.SubscribeAsClientAsync<object>(token => last = token);
        await stream.PublishAsync("1");
        await stream.AssertHeardAsync(stream.Key, "1");

        var refusal = await Record.ExceptionAsync(() =>
            handle.ResumeAsync((object _, StreamSequenceToken? _) => Task.CompletedTask, last)
        );

        Assert.Equal(
            isRewindable ? null : "Passing a non-null token to a non-rewindable IAsyncObservable. (Parameter 'token')",
            refusal?.Message
        );
    }

    [Fact]
    public async Task An_event_of_another_type_is_left_out_and_logged_once()
    {
        var stream = new TestStream(Silo);
        await stream.SubscribeAsClientAsync<long>();

        await stream.WriteRowAsync(1, 2, 3L);

        await stream.AssertHeardAsync(stream.Key, "3");
        await stream.DrainedAsync();
        var logged = Assert.Single(Silo.GetRequiredService<Logged>().Find(9717, "System.Int64"));
        Assert.Contains("is System.Int32", logged, StringComparison.Ordinal);
    }

    [Theory, InlineData(true), InlineData(false), InlineData(null)]
    public void A_MaxEventDeliveryTime_of_the_user_wins_in_either_order_and_else_there_is_none(bool? isSetFirst)
    {
        using var host = hosts.BuildBeside(NewName(), silo =>
        {
            SetIf(isSetFirst == true);
            silo.AddGrainDbStreams("events", hosts.Connection);
            SetIf(isSetFirst == false);

            void SetIf(bool condition)
            {
                if (condition)
                    silo.Services.Configure<StreamPullingAgentOptions>("events", agent =>
                        agent.MaxEventDeliveryTime = TimeSpan.FromMinutes(1)
                    );
            }
        });

        Assert.Equal(
            isSetFirst is null ? Timeout.InfiniteTimeSpan : TimeSpan.FromMinutes(1),
            host.Services.GetOptionsByName<StreamPullingAgentOptions>("events").MaxEventDeliveryTime
        );
    }

    [Fact]
    public void Only_a_provider_whose_subscriptions_are_in_memory_is_warned_of() =>
        Assert.Contains(
            "AddMemoryGrainStorage(\"forgetful\")",
            Assert.Single(Silo.GetRequiredService<Logged>().Find(9715)),
            StringComparison.Ordinal
        );

    [Fact, OnlyInCi]
    public async Task A_PubSubStore_in_memory_is_warned_of_and_the_events_that_a_restart_drops_are_counted()
    {
        var (silos, key) = (new StreamSilos(hosts), NewName());
        await using (var before = await silos.StartAsync(Way.OwnNode, add: Port))
        {
            await before
                .Services.GetRequiredService<Logged>()
                .AwaitAsync(9715, "AddMemoryGrainStorage(\"PubSubStore\")");
            var early = new TestStream(before.Services, key: key);
            await early.SubscribeAsync();
            await early.PublishAsync(TestStream.Numbers(5));
        }

        await using var after = await silos.StartAsync(Way.OwnNode, add: Port);
        using var dropped = new Measured(after.Services, "graindb.streams.dropped");
        await StreamSilos.CommandAsync(after, PersistentStreamProviderCommand.StartAgents);
        await new TestStream(after.Services, key: key).DrainedAsync();

        Assert.Equal(5, dropped.Sum);

        static void Port(ISiloBuilder silo) =>
            silo.AddMemoryGrainStorage("PubSubStore")
                .Services.Configure<StreamLifecycleOptions>("events", options =>
                    options.StartupState = StreamLifecycleOptions.RunState.AgentsStopped
                );
    }
}
