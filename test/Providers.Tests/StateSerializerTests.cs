using GrainDb.Providers.Storage;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization;
using Orleans.Storage;
using static GrainDb.Providers.Tests.StateShapes;

namespace GrainDb.Providers.Tests;

/// <summary>A state comes back as it was. Orleans' unchanged serializer stands for a silo of 0.7.0.</summary>
public sealed class StateSerializerTests(Hosts hosts)
{
    private IServiceProvider Silo => hosts[Way.OwnNode];

    private StateFormat Ours => ((GrainDbGrainStorage)Silo.GetRequiredService<IGrainStorage>()).Format;

    private StateFormat Orleans => new(Ours.Table, Silo.GetRequiredService<IGrainStorageSerializer>());

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_false_an_empty_list_and_a_private_setter_outlast_the_activation(Way way)
    {
        var grain = hosts.Grain<IMembership>(way);
        Assert.Equal("True [reader] 0", await grain.ShowAndLeaveAsync());

        await grain.CloseAndLeaveAsync();

        Assert.Equal("False [] 100", await grain.ShowAndLeaveAsync());
        Assert.Empty(hosts[way].GetRequiredService<Logged>().Find(9703, $"{grain.GetGrainId()}"));
    }

    [Theory]
    [InlineData(typeof(Account), "False [] 100")]
    [InlineData(typeof(Collections), "[Old] True [Week] True [10] [2 1] [a b] [tea] [1 0]")]
    [InlineData(typeof(Hidden), "0 8 [admin] null s")]
    [InlineData(typeof(Team), "[ada] [2] 100 ada True")]
    [InlineData(typeof(Filtered), "[ada]")]
    [InlineData(typeof(Party), "bob ada True 1")]
    [InlineData(typeof(Statics), "5 7 [] 0 [reader]")]
    [InlineData(typeof(Nulls), "a null 0 1 True 0 Sunday")]
    [InlineData(typeof(TwoConstructors), "3 (4, 5) NEXT")]
    public void A_state_comes_back_as_it_was(Type shape, string expected)
    {
        var state = Changed(shape);
        Assert.Equal(expected, state.Show());

        var once = Ours.Decode<IShape>(Ours.Encode(state))!;

        Assert.Equal(expected, once.Show());
        Assert.Equal(expected, Ours.Decode<IShape>(Ours.Encode(once))!.Show());
    }

    /// <summary>What Orleans' serializer has not written keeps its initializer.</summary>
    [Theory]
    [InlineData(typeof(Account), "True [] 100")]
    [InlineData(typeof(Collections), "[Old] True [Week] True [10] [2 1] [a b] [tea] [1 0]")]
    [InlineData(typeof(Hidden), "1 7 [admin] nobody ")]
    [InlineData(typeof(Team), "[ada] [2] 100 ada True")]
    [InlineData(typeof(Filtered), "[ada]")]
    [InlineData(typeof(Party), "bob ada False 1")]
    [InlineData(typeof(Nulls), "a 127.0.0.1 3 1 True 1 Friday")]
    [InlineData(typeof(TwoConstructors), "3 (4, 5) NEXT")]
    public void A_state_of_0_7_0_opens_with_all_that_was_stored(Type shape, string expected) =>
        Assert.Equal(expected, Ours.Decode<IShape>(Orleans.Encode(Changed(shape)))!.Show());

    [Theory]
    [InlineData(typeof(Account)), InlineData(typeof(Collections)), InlineData(typeof(Hidden))]
    [InlineData(typeof(Team)), InlineData(typeof(Filtered)), InlineData(typeof(Party))]
    [InlineData(typeof(Nulls)), InlineData(typeof(TwoConstructors))]
    public void A_silo_of_0_7_0_reads_a_new_state_as_it_reads_its_own(Type shape)
    {
        var state = Changed(shape);

        Assert.Equal(
            Orleans.Decode<IShape>(Orleans.Encode(state))!.Show(),
            Orleans.Decode<IShape>(Ours.Encode(state))!.Show()
        );
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_query_finds_new_states_and_those_of_0_7_0_by_what_a_read_gives(Way way)
    {
        var ours = new StateFormat(hosts.NewTable(way), Ours.Own!);
        var closed = (Account)Changed(typeof(Account));
        await ours.Table.CommitAsync(
            [
                Put("closed", ours.Encode(closed)),
                Put("old", Orleans.Encode(closed)),
                Put("new", ours.Encode(new Account())),
            ],
            Token
        );
        var query = new StateQueries(ours, hosts[way], "Default").Query<IMembership, Account>("account");

        Assert.Equal(["closed"], await KeysAsync(query.Where(each => !each.IsActive)));
        Assert.Equal(["new", "old"], await KeysAsync(query.Where(each => each.IsActive)));
        Assert.Equal(["closed", "old"], await KeysAsync(query.Where(each => each.Balance > 50)));
        Assert.Equal(["new"], await KeysAsync(query.Where(each => each.Roles.Contains("reader"))));

        Rows.RowWrite Put(string key, Client.Blob value) =>
            ours.Table.Put(ours.KeyOf(hosts.Grain<IMembership>(way, key).GetGrainId(), "account"), value);

        static ValueTask<List<string>> KeysAsync(StateQuery<Account> found) =>
            found.Select(each => $"{each.Id.Key}").Order().ToListAsync(Token);
    }

    [Fact]
    public void A_stored_null_of_a_member_that_is_no_longer_nullable_gives_the_initializer() =>
        Assert.True(Ours.Decode<Account>("""{"IsActive":null}""")!.IsActive);

    [Fact]
    public void The_settings_of_the_silo_apply_and_stay_as_they_are()
    {
        using var host = hosts.BuildBeside(NewName(), silo =>
            silo.AddGrainDbGrainStorageAsDefault(hosts.Connection)
                .Configure<OrleansJsonSerializerOptions>(json =>
                    json.JsonSerializerSettings.ContractResolver = new CamelCasePropertyNamesContractResolver()
                )
        );
        var format = ((GrainDbGrainStorage)host.Services.GetRequiredService<IGrainStorage>()).Format;
        var ofEvents = new StateFormat(format.Table, host.Services.GetRequiredService<IGrainStorageSerializer>());

        var stored = format.Encode(Changed(typeof(Account)));

        Assert.Equal("application/json", stored.MediaType);
        Assert.Contains("\"isActive\":false", stored.Text, StringComparison.Ordinal);
        Assert.Equal("False [] 100", format.Decode<IShape>(stored)!.Show());
        Assert.Equal("True [reader] 0", ofEvents.Decode<IShape>(stored)!.Show());
    }

    [Theory, InlineData(true), InlineData(false)]
    public void A_serializer_that_the_user_names_is_used_as_it_is(bool isKeyed)
    {
        var named = Silo.GetRequiredService<IGrainStorageSerializer>();
        using var host = hosts.BuildBeside(NewName(), silo =>
        {
            silo.AddGrainDbGrainStorage("own", options => options.GrainStorageSerializer = isKeyed ? null! : named);
            if (isKeyed)
                silo.Services.AddKeyedSingleton("own", named);
        });

        Assert.Same(named, host.Services.GetOptionsByName<GrainDbStorageOptions>("own").GrainStorageSerializer);
    }

    private IShape Changed(Type shape)
    {
        var state = (IShape)Activator.CreateInstance(shape)!;
        state.Change(Silo.GetRequiredService<IGrainFactory>());
        return state;
    }

    public interface IMembership : IGrainWithStringKey
    {
        Task CloseAndLeaveAsync();

        Task<string> ShowAndLeaveAsync();
    }

    public sealed class MembershipGrain([PersistentState("account")] IPersistentState<Account> account)
        : Grain,
            IMembership
    {
        public Task CloseAndLeaveAsync()
        {
            DeactivateOnIdle();
            account.State.Change(GrainFactory);
            return account.WriteStateAsync();
        }

        public Task<string> ShowAndLeaveAsync()
        {
            DeactivateOnIdle();
            return Task.FromResult(account.State.Show());
        }
    }
}
