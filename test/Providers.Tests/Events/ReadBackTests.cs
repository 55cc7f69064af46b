using Newtonsoft.Json.Serialization;
using Orleans.EventSourcing.LogStorage;
using Orleans.EventSourcing.StateStorage;
using Orleans.Serialization;
using Orleans.Storage;

namespace GrainDb.Providers.Tests.Events;

[Collection(EventSilos.Collection)]
public sealed class ReadBackTests(EventSilos silos, Hosts hosts)
{
    private static readonly string ClassName = typeof(Till).FullName!;

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task An_event_that_would_not_come_back_is_refused_and_the_grain_goes_on(Way way)
    {
        var till = NewTill(silos[way]);
        foreach (
            var named in new[] { "PrivateSetter.Amount", "OneByDefault.Amount", "TwoConstructors", "Unregistered" }
        )
            await RefusedAsync(till, till.PayAsync(named.Split('.')[0]), named);

        await till.PayAsync(nameof(Paid));
        Assert.Equal((1, 10), await till.ReadAsync());
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task The_refusal_of_a_number_in_an_object_names_the_entry_both_types_and_the_ways_out(Way way)
    {
        var till = NewTill(silos[way]);

        await RefusedAsync(
            till,
            till.PayAsync(nameof(Noted)),
            """Noted.Metadata\["count"]: an Int32 comes back as an Int64\..*"""
                + "GrainStorageSerializer only for a provider that has no events.*CheckEvents.*comes back changed"
        );
    }

    /// <summary>The two ways out that the README shows.</summary>
    [Theory, InlineData(true, 5), InlineData(false, 0), OnlyInCi]
    public async Task A_number_in_an_object_keeps_its_type_only_with_the_binary_serializer(bool isBinary, int sum)
    {
        await using var silo = await StartAsync(Way.Network, silo =>
        {
            var options = silo.Services.AddOptions<GrainDbEventStorageOptions>("Default");
            if (isBinary)
                options.Configure<Serializer>(
                    (events, binary) => events.GrainStorageSerializer = new OrleansGrainStorageSerializer(binary)
                );
            else
                options.Configure(events => events.CheckEvents = false);
        });
        var till = NewTill(silo.Services);

        await till.PayAsync(nameof(Noted));

        Assert.Equal((1, sum), await till.ReadAsync());
    }

    [LongTheory]
    [InlineData(Way.Network, "json"), InlineData(Way.OwnNode, "json"), InlineData(Way.Network, "binary")]
    [InlineData(Way.Network, "system"), InlineData(Way.OwnNode, "system")]
    public async Task A_grain_takes_the_log_in_its_storage_and_does_not_begin_over_a_state(Way way, string serializer)
    {
        await using var silo = await StartAsync(way, silo =>
        {
            if (serializer == "binary")
                silo.Services.AddSingleton<IGrainStorageSerializer, OrleansGrainStorageSerializer>();
            if (serializer == "system")
                silo.UseSystemTextJsonGrainStorageSerializer();
        });
        var (withLog, cleared, withState) = (NewTill(silo.Services), NewTill(silo.Services), NewTill(silo.Services));
        await StoreAsync(silo.Services, cleared, new LogStateWithMetaData<IPayment>());
        await StoreAsync(
            silo.Services,
            withState,
            new GrainStateWithMetaData<Box<int>>(new() { Value = 3 }) { GlobalVersion = 1 }
        );

        Assert.Equal((0, 0), await cleared.ReadAsync());
        await RefusedAsync(withState, withState.ReadAsync(), "StateStorage");
        var log = new LogStateWithMetaData<IPayment> { Log = [.. Enumerable.Repeat(new Paid(1), 1500)] };
        if (serializer == "system")
        {
            // This serializer cannot read an interface, so neither provider stores one.
            await RefusedAsync(cleared, cleared.PayAsync(nameof(Paid)), "Paid.*interface");
            var refusal = await Assert.ThrowsAsync<OrleansException>(() => StoreAsync(silo.Services, withLog, log));
            Assert.Matches("cannot read it back.*interface", refusal.Message);
            return;
        }

        await StoreAsync(silo.Services, withLog, log);
        Assert.Equal((1500, 1500), await withLog.ReadAsync());
    }

    [LongFact]
    public async Task A_log_that_has_moved_to_GrainDb_wins_over_a_longer_old_one()
    {
        await using var silo = await StartAsync(Way.Network, silo =>
            silo.AddMemoryGrainStorage("old").AddGrainDbEventStorageAsDefault(options => options.MigrateFrom = "old")
        );
        var (moved, left) = (NewTill(silo.Services), NewTill(silo.Services));
        foreach (var till in new[] { moved, left })
            await silo
                .Services.GetRequiredKeyedService<IGrainStorage>("old")
                .WriteStateAsync(
                    ClassName,
                    till.GetGrainId(),
                    new GrainState<LogStateWithMetaData<IPayment>>(new() { Log = [new Paid(1), new Paid(1)] }),
                    Token
                );
        await StoreAsync(silo.Services, moved, new LogStateWithMetaData<IPayment> { Log = [new Paid(3)] });

        Assert.Equal(((1, 3), (2, 2)), (await moved.ReadAsync(), await left.ReadAsync()));
    }

    [Fact]
    public async Task A_grain_of_StateStorage_does_not_begin_empty()
    {
        var till = NewTill(silos[Way.OwnNode]);
        await StoreAsync(silos[Way.OwnNode], till, new GrainStateWithMetaData<Box<int>> { GlobalVersion = 1 });
        await RefusedAsync(till, till.ReadAsync(), "StateStorage");
    }

    [LongTheory, InlineData(Way.Network, true), InlineData(Way.OwnNode, true), InlineData(Way.Network, false)]
    public async Task A_log_that_its_copy_would_change_is_refused_unless_the_check_is_off(Way way, bool checks)
    {
        await using var silo = await StartAsync(way, silo =>
            silo.AddGrainDbEventStorageAsDefault(options => options.CheckEvents = checks)
                .Services.AddOptions<GrainDbStorageOptions>("Default")
                .Configure<Serializer>(
                    (options, binary) => options.GrainStorageSerializer = new OrleansGrainStorageSerializer(binary)
                )
        );
        var till = NewTill(silo.Services);
        await StoreAsync(silo.Services, till, new LogStateWithMetaData<IPayment> { Log = [PrivateSetter.Of(10)] });

        if (checks)
            await RefusedAsync(till, till.ReadAsync(), "PrivateSetter.Amount.*GrainStorageSerializer");
        else
        {
            await till.PayAsync(nameof(PrivateSetter));
            Assert.Equal((2, 0), await till.ReadAsync());
        }
    }

    /// <summary>The README's section on events that change.</summary>
    [LongTheory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_binder_reads_the_events_of_a_renamed_class(Way way)
    {
        var till = NewTill(silos[way]);
        await till.PayAsync(nameof(Paid));
        var row = (await silos.Rows.GetAsync($"books/till/{till.GetPrimaryKeyString()}/e/0000000001", Token))!;
        var old = row.Value with
        {
            Bytes = """{"$id":"1","$type":"Shop.Payed, Shop","Amount":7,"Removed":1}"""u8.ToArray(),
        };
        await silos.Rows.PutAsync(row.Key, old, cancellationToken: Token);
        await RefusedAsync(till, till.ReadAsync(), "Shop.Payed");

        await using var silo = await StartAsync(way, silo =>
            silo.Services.PostConfigure<OrleansJsonSerializerOptions>(json =>
                json.JsonSerializerSettings.SerializationBinder = new OldNames(
                    json.JsonSerializerSettings.SerializationBinder!
                )
            )
        );
        till = silo.Grains.GetGrain<ITill>(till.GetPrimaryKeyString());
        await till.PayAsync(nameof(Paid));
        Assert.Equal((2, 17), await till.ReadAsync());
    }

    private static ITill NewTill(IServiceProvider silo) =>
        silo.GetRequiredService<IGrainFactory>().GetGrain<ITill>(NewName());

    private static Task StoreAsync<T>(IServiceProvider silo, ITill till, T state) =>
        silo.GetRequiredService<IGrainStorage>()
            .WriteStateAsync(ClassName, till.GetGrainId(), new GrainState<T>(state), Token);

    private static async Task RefusedAsync(ITill till, Task call, string reason) =>
        Assert.Matches(
            $"(?s){till.GetGrainId()}.*{reason}",
            (await Assert.ThrowsAsync<OrleansException>(() => call)).Message
        );

    private Task<RunningHost> StartAsync(Way way, Action<ISiloBuilder> add) =>
        RunningHost.StartAsync(
            hosts.BuildBeside("books", silo =>
                add(
                    silo.AddGrainDbGrainStorageAsDefault(options => options.ConnectionString = hosts.ConnectionOf(way))
                        .AddGrainDbEventStorageAsDefault(options => options.ConnectionString = hosts.ConnectionOf(way))
                )
            )
        );

    private sealed class OldNames(ISerializationBinder orleans) : DefaultSerializationBinder
    {
        public override Type BindToType(string? assemblyName, string typeName) =>
            typeName == "Shop.Payed" ? typeof(Paid) : orleans.BindToType(assemblyName, typeName);
    }
}
