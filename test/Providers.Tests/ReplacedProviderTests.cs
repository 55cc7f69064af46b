using Microsoft.Extensions.Hosting;

namespace GrainDb.Providers.Tests;

/// <summary>Another provider has the name of one of ours.</summary>
public sealed class ReplacedProviderTests(Hosts hosts)
{
    private const string Streams = "GrainDb streams 'events': Orleans would use MemoryAdapterFactory in its place";

    [Theory, InlineData("before"), InlineData("after"), InlineData("configuration")]
    public Task A_silo_does_not_start_beside_memory_streams_of_the_same_name(string place) =>
        RefusedAsync(Streams, () => Build(
                silo =>
                {
                    if (place == "before")
                        silo.AddMemoryStreams("events").AddMemoryGrainStorage("PubSubStore");
                    silo.UseGrainDbClustering(hosts.Connection).AddGrainDbStreams("events", hosts.Connection);
                    if (place == "after")
                        silo.AddMemoryStreams("events");
                },
                place == "configuration" ? ["Orleans:Streaming:events:ProviderType=Memory"] : []
            ));

    [Theory, InlineData(true), InlineData(false)]
    public Task Nor_does_a_client(bool isOursFirst) =>
        RefusedAsync(Streams, () => Host.CreateEmptyApplicationBuilder(new())
                .UseOrleansClient(client =>
                {
                    client.UseGrainDbClustering(hosts.Connection);
                    if (isOursFirst)
                        client.AddGrainDbStreams("events", hosts.Connection).AddMemoryStreams("events");
                    else
                        client.AddMemoryStreams("events").AddGrainDbStreams("events", hosts.Connection);
                })
                .Build());

    [Fact]
    public async Task An_event_storage_and_the_target_of_a_migration_cannot_be_replaced()
    {
        await RefusedAsync("event storage 'log': Orleans would use LogConsistencyProvider", () =>
            Beside(silo => silo.AddGrainDbEventStorage("log").AddLogStorageBasedLogConsistencyProvider("log"))
        );
        await RefusedAsync("grain storage 'new': Orleans would use MemoryGrainStorage", () =>
            Beside(silo =>
                silo.AddMemoryGrainStorage("old")
                    .AddGrainDbGrainStorage("new", options => options.MigrateFrom = "old")
                    .AddMemoryGrainStorage("new")
            )
        );
        await RefusedAsync("reminders: Orleans would use InMemoryReminderTable", () =>
            Beside(silo =>
                silo.UseGrainDbReminderService(options => options.Migrate = true).UseInMemoryReminderService()
            )
        );
    }

    [Fact]
    public void A_storage_or_reminders_that_a_test_replaces_are_logged()
    {
        using var host = Beside(silo =>
            silo.UseGrainDbProviders()
                .AddGrainDbStreams("events", _ => { })
                .AddGrainDbStreams("events", hosts.Connection)
                .AddMemoryGrainStorageAsDefault()
                .AddMemoryGrainStorage("PubSubStore")
                .UseInMemoryReminderService()
        );

        foreach (var validator in host.Services.GetServices<IConfigurationValidator>())
            validator.ValidateConfiguration();

        Assert.Collection(
            host.Services.GetRequiredService<Logged>().Find(9707).Distinct(),
            line => Assert.Matches("reminders is not used.*InMemoryReminderTable", line),
            line => Assert.Matches("storage 'Default' is not used.*MemoryGrainStorage", line)
        );
        Assert.Empty(hosts[Way.Network].GetRequiredService<Logged>().Find(9707));
    }

    [Fact]
    public async Task Two_states_of_a_grain_cannot_share_a_row()
    {
        await RefusedAsync(
            "storages 'left' and 'right': they share a keyspace, so the states 'note' of TwinGrain",
            () =>
                Beside(silo => silo.AddGrainDbGrainStorage("left", _ => { }).AddGrainDbGrainStorage("right", _ => { }))
        );

        using var apart = Beside(silo =>
            silo.AddGrainDbGrainStorage("left", _ => { })
                .AddGrainDbGrainStorage("right", options => options.Keyspace = "right")
        );
        foreach (var validator in apart.Services.GetServices<IConfigurationValidator>())
            validator.ValidateConfiguration();
    }

    private static async Task RefusedAsync(string reason, Func<IHost> build)
    {
        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(async () =>
        {
            using var host = build();
            await host.StartAsync(Token);
        });
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    private IHost Beside(Action<ISiloBuilder> add) => hosts.BuildBeside(NewName(), add);

    public interface ITwin : IGrainWithStringKey
    {
        Task<bool> AreEqualAsync();
    }

    public sealed class TwinGrain(
        [PersistentState("note", "left")] IPersistentState<Note> left,
        [PersistentState("note", "right")] IPersistentState<Note> right
    ) : Grain, ITwin
    {
        public Task<bool> AreEqualAsync() => Task.FromResult(left.State.Text == right.State.Text);
    }
}
