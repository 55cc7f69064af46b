using GrainDb.Client;
using GrainDb.Providers.Rows;
using GrainDb.Server;
using Microsoft.Extensions.Hosting;
using Orleans.Streams;
using Xunit;

namespace GrainDb.Providers.Tests;

public sealed class RegistrationTests(Hosts hosts)
{
    [Fact]
    public async Task Configuration_alone_sets_up_a_silo_and_its_client()
    {
        string[] shared =
        [
            $"ConnectionStrings:db={hosts.Connection}",
            $"Orleans:ServiceId={NewName()}",
            .. Section("Clustering", "ConnectionName=db"),
            .. Section("Streaming:events", $"ConnectionString={hosts.Connection}"),
        ];
        using var own = new GrainDbClient(hosts.Connection);
        await using var silo = await RunningHost.StartAsync(
            Build(
                silo => silo.Services.AddKeyedSingleton("mine", own),
                [
                    .. shared,
                    .. Section("Reminders", "ServiceKey=mine"),
                    .. Section("GrainStorage:Default", "ServiceKey=db", "Keyspace=configured", "Retention=02:00:00"),
                    .. Section("GrainStorage:Another", "ServiceKey=db", "Keyspace=configured"),
                ]
            )
        );
        await using var client = await RunningHost.StartAsync(
            Host.CreateEmptyApplicationBuilder(new() { Args = shared }).UseOrleansClient().Build()
        );

        var grain = client.Grains.GetGrain<INoteGrain>("a");
        await grain.RemindAsync(TimeSpan.FromHours(1));
        await grain.SubscribeAsync("events");
        await grain.PublishAsync("events", "text", "of the grain");
        await client
            .Services.GetRequiredKeyedService<IStreamProvider>("events")
            .GetStream<object>("notes", "a")
            .OnNextAsync("of the client");

        Assert.Equal(
            ["of the grain", "of the client"],
            await silo.Services.GetRequiredService<Heard>().TakeAsync("a", 2)
        );
        Assert.Contains(await hosts[Way.OwnNode].GetRequiredService<LocalDatabase>().ListKeyspacesAsync(Token), each =>
            each is { Name: "configured", Retention.TotalHours: 2 }
        );

        static IEnumerable<string> Section(string name, params string[] settings) =>
            settings.Append("ProviderType=GrainDb").Select(setting => $"Orleans:{name}:{setting}");
    }

    [Fact]
    public async Task A_grain_writes_at_the_stop_and_its_reminder_fires_after_the_next_start()
    {
        using var data = new TemporaryDirectory();
        await using (var first = await StartAsync())
        {
            await first.Grains.GetGrain<INoteGrain>("a").WriteAtTheEndAsync("last words");
            await first.Grains.GetGrain<INoteGrain>("b").RemindAsync(TimeSpan.FromMilliseconds(200));
        }

        await using var second = await StartAsync();
        Assert.Equal("last words", await second.Grains.GetGrain<INoteGrain>("a").ReadAsync());
        Assert.Equal(["wake"], await second.Services.GetRequiredService<Heard>().TakeAsync("b", 1));

        Task<RunningHost> StartAsync() =>
            RunningHost.StartAsync(
                Build(silo =>
                    WithNode(silo.UseLocalhostClustering(TestPorts.Take(), gatewayPort: 0), data, "a")
                        .UseGrainDbProviders()
                )
            );
    }

    [Fact]
    public async Task A_wrong_setup_ends_the_start_with_its_reason()
    {
        using var data = new TemporaryDirectory();
        var port = TestPorts.Take();
        await RefusedAsync("has no ConnectionString", silo =>
            silo.UseGrainDbClustering(hosts.Connection).UseGrainDbProviders()
        );
        await RefusedAsync("MigrateFrom is 'gone'", silo =>
            silo.UseGrainDbProviders(hosts.Connection)
                .AddGrainDbGrainStorageAsDefault(options => options.MigrateFrom = "gone")
        );
        await RefusedAsync("Migrate needs another", silo =>
            silo.UseGrainDbProviders(hosts.Connection).UseGrainDbReminderService(options => options.Migrate = true)
        );
        await RefusedAsync("own node cannot keep the table", silo =>
            WithNode(silo, data, "a").UseGrainDbClustering(_ => { })
        );
        await RefusedAsync("own node cannot keep the table", silo =>
            silo.AddGrainDb(node =>
                    (node.Node, node.DataDirectory, node.Bootstrap, node.HttpPort) = ("a", data.Path, ["a"], port)
                )
                .UseGrainDbProviders($"http://localhost:{port}")
        );
        await RefusedAsync("Bootstrap is ''", silo => WithNode(silo, data).UseGrainDbClustering(hosts.Connection));
        await RefusedAsync("Bootstrap must be empty", silo =>
            WithNode(silo, data, "a").UseGrainDbMembership(group => group.ClusterPort = port)
        );
        await RefusedAsync("give Join and TokenFile", silo =>
            WithNode(silo, data).UseGrainDbMembership(group => group.ClusterPort = port)
        );

        static async Task RefusedAsync(string reason, Action<ISiloBuilder> configure) =>
            Assert.Contains(
                reason,
                (
                    await Assert.ThrowsAnyAsync<Exception>(async () =>
                    {
                        using var host = Build(configure);
                        await host.StartAsync(Token);
                    })
                ).Message,
                StringComparison.Ordinal
            );
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task An_eventual_keyspace_is_refused(Way way)
    {
        var table = new RowTable(hosts.NewTable(way).Database, "cache", "app", () => RowTable.DefaultRetention);
        Assert.Contains(
            "strong keyspace 'cache'",
            (await Assert.ThrowsAsync<GrainDbStorageException>(() => table.PrepareAsync(Token))).Message,
            StringComparison.Ordinal
        );
    }

    private static ISiloBuilder WithNode(ISiloBuilder silo, TemporaryDirectory data, params string[] bootstrap) =>
        silo.AddGrainDb(node =>
            (node.Node, node.DataDirectory, node.Bootstrap, node.Timeout) = (
                "a",
                data.Path,
                bootstrap,
                TimeSpan.FromSeconds(60)
            )
        );
}
