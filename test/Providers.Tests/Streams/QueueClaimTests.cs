using GrainDb.Providers.Batches;
using GrainDb.Providers.Queues;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Serialization;

namespace GrainDb.Providers.Tests.Streams;

public sealed class QueueClaimTests(Hosts hosts)
{
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_receiver_that_has_a_successor_deletes_nothing_and_waits_for_its_end(Way way)
    {
        var rows = NewRows(way);
        var row = await rows.EncodeAsync(StreamId.Create("notes", "a"), ["event"], null);
        await rows.Table.CommitAsync([row], Token);
        using var old = NewClaim(rows, "blue");
        using var next = NewClaim(rows, "blue");
        Assert.True(await HoldsAsync(old));
        Assert.True(await HoldsAsync(next));

        Assert.False(await old.CommitAsync([rows.Table.Delete(row.Key)], Token));
        Assert.NotNull(await rows.Table.GetAsync(row.Key, Token));
        await old.ReleaseAsync(Token);
        Assert.False(await HoldsAsync(old));

        await next.ReleaseAsync(Token);
        Assert.True(await HoldsAsync(old));
        Assert.True(await old.CommitAsync([rows.Table.Delete(row.Key)], Token));
        Assert.True(await old.CommitAsync([rows.Table.Delete("other")], Token));
        Assert.Null(await rows.Table.GetAsync(row.Key, Token));
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Another_cluster_gets_a_queue_when_the_first_has_freed_all_or_is_silent(Way way)
    {
        var rows = NewRows(way);
        using var blue = NewClaim(rows, "blue");
        using var blueBeside = NewClaim(rows, "blue", queue: 1);
        using var green = NewClaim(rows, "green");
        Assert.True(await HoldsAsync(blue) && await HoldsAsync(blueBeside));
        Assert.False(await HoldsAsync(green));

        await blue.ReleaseAsync(Token);
        Assert.False(await HoldsAsync(green));
        await blueBeside.ReleaseAsync(Token);
        Assert.True(await HoldsAsync(green));

        var lost = await green.WaitAsync(Token);
        await green.CheckAsync(Token);
        Assert.False(lost.IsCancellationRequested);
        using var impatient = NewClaim(rows, "red", times: new() { ClaimLapse = TimeSpan.Zero });
        Assert.True(await HoldsAsync(impatient));
        await green.CheckAsync(Token);
        Assert.True(lost.IsCancellationRequested);
        Assert.False(await green.CommitAsync([rows.Table.Delete("any")], Token));

        await impatient.ReleaseAsync(Token);
        Assert.True(await HoldsAsync(green));
    }

    [Fact]
    public async Task A_new_receiver_waits_for_a_predecessor_whose_silo_runs_but_not_for_ever()
    {
        var (rows, isRunning) = (NewRows(Way.OwnNode), true);
        using var old = Claim(Hanging.Limit);
        using var next = Claim(Hanging.Limit);
        using var third = Claim(Hanging.Limit);
        using var impatient = Claim(TimeSpan.Zero);
        Assert.True(await HoldsAsync(old));
        Assert.False(await HoldsAsync(next));

        await old.ReleaseAsync(Token);
        Assert.True(await HoldsAsync(next));
        Assert.True(await HoldsAsync(impatient));
        Assert.False(await HoldsAsync(third));
        isRunning = false;
        Assert.True(await HoldsAsync(third));

        QueueClaim Claim(TimeSpan handover) =>
            new(
                rows,
                TestStreams.QueueOf("q", "a"),
                "blue",
                new() { ClaimLapse = Hanging.Limit, Handover = handover },
                new("q", NullLogger.Instance)
            )
            {
                Silo = "silo",
                IsRunning = _ => isRunning,
            };
    }

    [LongFact]
    public async Task Of_two_clusters_one_handles_the_events_and_the_other_goes_on_after_it()
    {
        var (service, key, name) = (NewName(), NewName(), NewName());
        var blue = await StartAsync(service, "blue");
        var stream = new TestStream(blue.Services, key: key);
        await stream.SubscribeAsync(name: name);
        await stream.PublishAsync("first");
        await stream.AssertHeardAsync(name, "first");
        await using var green = await StartAsync(service, "green");
        await green.Services.GetRequiredService<Logged>().AwaitAsync(9714, "blue");

        await stream.PublishAsync(TestStream.Numbers(10));
        await stream.AssertHeardAsync(name, TestStream.Numbers(10));
        await stream.DrainedAsync();
        await blue.DisposeAsync();

        stream = new(green.Services, key: key);
        await stream.PublishAsync("last");
        await stream.AssertHeardAsync(name, "last");
    }

    [LongFact]
    public async Task A_cluster_that_gets_its_queues_back_serves_those_who_subscribed_in_the_other()
    {
        var (service, pause) = (NewName(), TimeSpan.FromMilliseconds(250));
        await using var blue = await StartAsync(service, "blue", new() { ClaimRenewal = pause, Retry = pause });
        var stream = new TestStream(blue.Services);
        var early = await stream.SubscribeAsync();
        await stream.PublishAsync("first");
        await stream.AssertHeardAsync(early, "first");
        await stream.DrainedAsync();

        string late;
        await using (var green = await StartAsync(service, "green", new() { ClaimLapse = TimeSpan.Zero }))
        {
            var queue = TestStreams
                .RowsOf(blue.Services, "events")
                .Keys.RowsOf(TestStreams.QueueOf("events", stream.Key));
            await blue.Services.GetRequiredService<Logged>().AwaitAsync(9714, "green", queue);
            late = await new TestStream(green.Services, key: stream.Key).SubscribeAsync();
        }

        await stream.PublishAsync("last");
        await stream.AssertHeardAsync(early, "last");
        await stream.AssertHeardAsync(late, "last");
    }

    private Task<RunningHost> StartAsync(string service, string cluster, QueueTimes? times = null) =>
        RunningHost.StartAsync(
            Build(
                silo =>
                    silo.UseGrainDbProviders(hosts.Connection)
                        .AddTestStreams("events", hosts.Connection)
                        .AddGrainDbStreams("events", options => options.Times = times ?? options.Times),
                $"Orleans:ServiceId={service}",
                $"Orleans:ClusterId={cluster}"
            )
        );

    private static QueueClaim NewClaim(StreamRows rows, string cluster, int queue = 0, QueueTimes? times = null) =>
        new(
            rows,
            StreamKeys.MapperOf("q").GetAllQueues().ElementAt(queue),
            cluster,
            times ?? new() { ClaimLapse = Hanging.Limit },
            new("q", NullLogger.Instance)
        );

    private static async Task<bool> HoldsAsync(QueueClaim claim)
    {
        await claim.StepAsync(Token);
        return claim.IsHeld;
    }

    private StreamRows NewRows(Way way) => new("q", hosts.NewTable(way), hosts[way].GetRequiredService<Serializer>());
}
