using GrainDb.Client;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Providers.Clustering;
using GrainDb.Providers.Reminders;
using GrainDb.Providers.Rows;
using GrainDb.Providers.Storage;
using GrainDb.Providers.Tests.Streams;
using GrainDb.Server;
using Microsoft.Extensions.Hosting;
using Orleans.Storage;
using Orleans.Streams;

namespace GrainDb.Providers.Tests;

public sealed class RegistrationTests(Hosts hosts)
{
    [Fact]
    public void A_part_with_another_version_than_Orleans_is_named_at_the_start()
    {
        Assert.Empty(hosts[Way.Network].GetRequiredService<Logged>().Find(9705));
        using var host = Build(silo =>
            Registration.VersionCheck.Add<GrainDbClient>(silo.UseGrainDbProviders(hosts.Connection).Services)
        );

        foreach (var validator in host.Services.GetServices<IConfigurationValidator>())
            validator.ValidateConfiguration();

        Assert.Matches(
            @"GrainDb.Client has version [\d.]+, but the application runs on Orleans 10\.\d+\.\d+\. Add",
            Assert.Single(host.Services.GetRequiredService<Logged>().Find(9705))
        );
    }

    [Fact, OnlyInCi]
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
        var keyspaces = await hosts[Way.OwnNode].GetRequiredService<IKeyspaceCatalog>().ListAsync(Token);
        Assert.Contains(keyspaces, each => each is { Name: "configured", Retention.TotalHours: 2 });

        static IEnumerable<string> Section(string name, params string[] settings) =>
            settings.Append("ProviderType=GrainDb").Select(setting => $"Orleans:{name}:{setting}");
    }

    [Fact, OnlyInCi]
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

    [Fact, OnlyInCi]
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
        await RefusedAsync("event storage 'e': it has no ConnectionString", silo =>
            silo.UseGrainDbProviders(hosts.Connection).AddGrainDbEventStorage("e")
        );
        await RefusedAsync("event storage 'e': MigrateFrom is 'gone'", silo =>
            silo.UseGrainDbProviders(hosts.Connection)
                .AddGrainDbEventStorage("e", options => options.MigrateFrom = "gone")
        );
        await RefusedAsync("SnapshotEvery is -1", silo =>
            silo.UseGrainDbProviders(hosts.Connection)
                .AddGrainDbEventStorage("e", options => options.SnapshotEvery = -1)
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
    public async Task A_storage_raises_a_retention_that_nobody_has_chosen(Way way)
    {
        var database = hosts.NewTable(way).Database;
        var keyspace = $"k{NewName()}";

        Assert.Equal("10m", await StartWithAsync(retention: null));
        Assert.Equal("7d", await StartWithAsync(TimeSpan.FromDays(7)));
        Assert.Equal("7d", await StartWithAsync(retention: null));
        await database.Backend.Catalog.ChangeKeyspaceAsync("shorten", keyspace, [.. """{"retention":"5m"}"""u8], Token);
        Assert.Equal("5m", await StartWithAsync(TimeSpan.FromDays(7)));

        async Task<string?> StartWithAsync(TimeSpan? retention)
        {
            await new RowTable(database, keyspace, "app", () => retention).PrepareAsync(Token);
            return (await database.Backend.Catalog.GetKeyspaceAsync(keyspace, Token)).Retention;
        }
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

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_keyspace_that_is_gone_is_not_created_again_and_the_error_says_what_to_do(Way way)
    {
        var keyspace = $"k{NewName()}";
        var table = new RowTable(hosts.NewTable(way).Database, keyspace, "app", () => RowTable.DefaultRetention);
        await table.PrepareAsync(Token);
        using var http = new HttpClient();
        (
            await http.DeleteAsync(
                $"{hosts.Connection.Split(';')[0]}/v1/keyspaces/{keyspace}?confirm={keyspace}",
                Token
            )
        ).EnsureSuccessStatusCode();

        Func<Task>[] calls =
        [
            () => table.GetAsync("app/a", Token).AsTask(),
            () => table.CommitAsync([table.Put("app/a", "text")], Token),
            () => table.ListAsync(table.Root, Token).AsTask(),
        ];
        foreach (var call in calls)
        {
            var refusal = await Assert.ThrowsAsync<GrainDbStorageException>(call);
            Assert.Equal("keyspace_not_found", refusal.Code);
            Assert.Contains("Restore the database, or restart all silos", refusal.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_client_subscribes_without_a_connection_string()
    {
        var silo = hosts[Way.OwnNode];
        var gateway = silo.GetRequiredService<ILocalSiloDetails>().GatewayAddress.Endpoint;
        await using var client = await RunningHost.StartAsync(
            Host.CreateEmptyApplicationBuilder(new() { Args = [$"Orleans:ServiceId={Way.OwnNode}"] })
                .UseOrleansClient(builder => builder.UseStaticClustering(gateway).AddGrainDbStreams("events", _ => { }))
                .Build()
        );
        var (name, heard) = (NewName(), new Heard());
        var stream = TestStreams.Of(client.Services, "events", name);
        await stream.SubscribeAsync((each, _) => heard[name].Writer.WriteAsync($"{each}").AsTask());

        await TestStreams.Of(silo, "events", name).OnNextAsync("hello");

        Assert.Equal(["hello"], await heard.TakeAsync(name, 1));
        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => stream.OnNextAsync("refused"));
        Assert.Contains("can only subscribe", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>The providers are built on an Orleans that lacks these methods.</summary>
    [Theory]
    [InlineData(typeof(GrainDbGrainStorage), typeof(IGrainStorage))]
    [InlineData(typeof(GrainDbReminderTable), typeof(IReminderTable))]
    [InlineData(typeof(GrainDbMembershipTable), typeof(IMembershipTable))]
    public void Orleans_calls_the_methods_that_take_a_token(Type provider, Type contract) =>
        Assert.DoesNotContain(provider.GetInterfaceMap(contract).TargetMethods, method =>
            method.DeclaringType != provider && method.Name is not ("Init" or "StopAsync")
        );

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
