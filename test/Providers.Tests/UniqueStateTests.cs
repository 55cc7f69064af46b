using GrainDb.Client;
using GrainDb.Client.Core.Backend;
using Orleans.Storage;
using Orleans.Streams;

namespace GrainDb.Providers.Tests;

public interface IMemberGrain : IGrainWithStringKey
{
    /// <summary>Returns how many writes this activation has begun.</summary>
    Task<int> WriteAsync(string? email);
    Task PublishAsync(string email);
    Task ReadAsync();
    Task ClearAsync();
}

[GenerateSerializer]
public sealed class Member
{
    [Id(0)]
    public string? Email { get; set; }
}

public sealed class MemberGrain([PersistentState("member")] IPersistentState<Member> member) : Grain, IMemberGrain
{
    private int _writes;

    public async Task<int> WriteAsync(string? email)
    {
        _writes++;
        member.State.Email = email;
        await member.WriteStateAsync();
        return _writes;
    }

    public Task PublishAsync(string email)
    {
        member.State.Email = email;
        var stream = this.GetStreamProvider("events").GetStream<object>("notes", this.GetPrimaryKeyString());
        return member.WriteStateAndPublishAsync(stream, email);
    }

    public Task ReadAsync() => member.ReadStateAsync();

    public Task ClearAsync() => member.ClearStateAsync();
}

public interface IMovedMemberGrain : IGrainWithStringKey;

/// <summary>Its storage copies from an old one. The test calls that storage itself.</summary>
public sealed class MovedMemberGrain : Grain, IMovedMemberGrain;

/// <summary>The shared silos declare the rule <c>email</c> for <see cref="IMemberGrain"/>.</summary>
public sealed class UniqueStateTests(Hosts hosts)
{
    private readonly string _email = $"{NewName()}@example.org";

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_refused_grain_stays_active_with_its_etag_and_gets_the_value_once_it_is_free(Way way)
    {
        var (ada, eve) = (hosts.Grain<IMemberGrain>(way, $"a/%{NewName()}"), hosts.Grain<IMemberGrain>(way));
        await ada.WriteAsync(_email);
        await ada.WriteAsync(_email);
        await eve.WriteAsync(email: null);

        var refusal = await Assert.ThrowsAsync<DuplicateStateException>(() => eve.WriteAsync(_email));
        await ada.ClearAsync();

        Assert.Equal(("email", ada.GetGrainId()), (refusal.Name, refusal.Owner));
        Assert.Equal(eve.GetGrainId(), refusal.Grain);
        Assert.Equal(3, await eve.WriteAsync(_email));
        await eve.WriteAsync(NewName());
        await ada.WriteAsync(_email);
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_grain_is_found_by_its_value_as_long_as_it_has_it(Way way)
    {
        var (ada, queries) = (hosts.Grain<IMemberGrain>(way), hosts[way].GetRequiredService<IGrainStateQueries>());
        await ada.WriteAsync(_email);
        var stored = new GrainState<Member>(new());
        await hosts[way].GetRequiredService<IGrainStorage>().ReadStateAsync("member", ada.GetGrainId(), stored, Token);

        var found = await queries.GetByUniqueAsync<Member>("email", [_email], Token);
        await ada.ClearAsync();

        Assert.Equal((ada.GetGrainId(), _email, stored.ETag), (found!.Id, found.State.Email, found.ETag));
        Assert.Null(await queries.GetByUniqueAsync<Member>("email", [_email], Token));
        await Assert.ThrowsAsync<ArgumentException>(() => queries.GetByUniqueAsync<Note>("email", [_email], Token));
    }

    [Fact]
    public void The_refusals_of_a_state_and_of_a_silo_reach_a_caller_in_another_process()
    {
        var serializer = hosts[Way.OwnNode].GetRequiredService<Orleans.Serialization.Serializer>();
        var (owner, refused) = (GrainId.Create("member", "ada"), GrainId.Create("member", "eve"));

        var state = Assert.IsType<DuplicateStateException>(
            Send(new DuplicateStateException("email", owner, "taken") { Grain = refused })
        );
        var key = Assert.IsType<DuplicateValueException>(
            Send(new DuplicateValueException("email", "users/ada", "taken") { Key = "users/eve" })
        );

        Assert.Equal(("email", owner, "taken"), (state.Name, state.Owner, state.Message));
        Assert.Equal(("email", "users/ada", "taken"), (key.Name, key.Owner.ToString(), key.Message));
        Assert.Equal((refused, "users/eve"), (state.Grain, key.Key.ToString()));

        Exception? Send(Exception exception) =>
            serializer.Deserialize<Exception>(serializer.SerializeToArray(exception));
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Of_racing_grains_exactly_one_gets_the_value(Way way)
    {
        var failures = await Task.WhenAll(
            Enumerable
                .Range(0, 16)
                .Select(async _ => await Record.ExceptionAsync(() => hosts.Grain<IMemberGrain>(way).WriteAsync(_email)))
        );

        Assert.Single(failures, failure => failure is null);
        Assert.Equal(15, failures.OfType<DuplicateStateException>().Count());
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_stale_etag_is_still_a_conflict(Way way)
    {
        var grain = hosts.Grain<IMemberGrain>(way);
        await grain.WriteAsync(_email);
        var storage = hosts[way].GetRequiredService<IGrainStorage>();

        foreach (var (etag, email) in new[] { (null, _email), ("0000000000000001", _email), ("foreign", NewName()) })
        {
            var stale = new GrainState<Member>(new() { Email = email }) { ETag = etag };
            await Assert.ThrowsAsync<InconsistentStateException>(() =>
                storage.WriteStateAsync("member", grain.GetGrainId(), stale, Token)
            );
        }
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_state_that_publishes_reserves_its_value_and_a_refused_one_sends_no_event(Way way)
    {
        var (name, other) = (NewName(), NewName());
        var (ada, eve) = (hosts.Grain<IMemberGrain>(way), hosts.Grain<IMemberGrain>(way, name));
        await hosts.Grain<INoteGrain>(way, name).SubscribeAsync("events");
        await ada.PublishAsync(_email);

        await Assert.ThrowsAsync<DuplicateStateException>(() => eve.PublishAsync(_email));
        await eve.ReadAsync();
        await eve.PublishAsync(other);

        Assert.Equal([other], await hosts[way].GetRequiredService<Heard>().TakeAsync(name, 1));
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Verifying_binds_imported_states_and_deletes_dead_reservations_under_the_service(Way way)
    {
        using var db = new GrainDbClient(hosts.Connection);
        var (rows, gone) = (db.Keyspace("orleans-state"), hosts.Grain<IMemberGrain>(way));
        var (first, second) = (
            hosts.Grain<IMemberGrain>(way, $"1{NewName()}"),
            hosts.Grain<IMemberGrain>(way, $"2{NewName()}")
        );
        await gone.WriteAsync($"old{_email}");
        await gone.ClearAsync();
        Assert.True(await rows.ExistsAsync(ReservationOf($"old{_email}"), Token));
        var bare = await Assert.ThrowsAsync<GrainDbException>(() => rows.PutAsync(KeyOf(first), "{}", null, Token));
        Assert.Equal("unique_rule_required", bare.Code);

        // A suspension would stop the other tests, so these puts claim to obey the rule.
        var rule = $"email.{Convert.ToHexStringLower(Sha256($"{way}/unique/values/"))[..12]}";
        foreach (var grain in new[] { first, second })
        {
            var put = new KeyChange(new(rows.Name, KeyOf(grain)), $$"""{"Email":"{{_email}}"}""", Ttl: null);
            await db.Backend.Keys.WriteAsync(put with { UniqueRules = rule }, default, session: null, Token);
        }

        var duplicates = await hosts[way].GetRequiredService<IGrainStateQueries>().VerifyUniqueAsync("email", Token);

        Assert.Equal([(second.GetGrainId(), first.GetGrainId())], duplicates);
        Assert.False(await rows.ExistsAsync(ReservationOf($"old{_email}"), Token));
        Assert.Equal(
            $"{way}/{first.GetGrainId()}/member",
            (await rows.GetAsync(ReservationOf(_email), Token))!.Value.Text
        );
        await Assert.ThrowsAsync<DuplicateStateException>(() => gone.WriteAsync(_email));

        string KeyOf(IMemberGrain grain) => $"{way}/{grain.GetGrainId()}/member";

        string ReservationOf(string email) => $"{way}/unique/values/email/{Convert.ToHexStringLower(Sha256(email))}";

        static byte[] Sha256(string text) =>
            System.Security.Cryptography.SHA256.HashData(System.Text.Encoding.UTF8.GetBytes(text));
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_migration_takes_no_new_value_before_its_verification_and_no_copy_is_refused(Way way)
    {
        var services = hosts[way];
        var (old, storage) = (
            services.GetRequiredKeyedService<IGrainStorage>("old"),
            services.GetRequiredKeyedService<IGrainStorage>("members")
        );
        var ids = Enumerable.Range(0, 4).Select(_ => hosts.Grain<IMovedMemberGrain>(way).GetGrainId()).ToList();
        foreach (var (id, email) in ids.Zip([_email, _email, $"late{_email}"]))
            await old.WriteStateAsync("member", id, new GrainState<Member>(new() { Email = email }));

        Assert.Equal("unique_rule_unverified", await RefusalAsync());

        // A reservation of 0.7.0 shows that the rule is in use, but not that all states are copied.
        using var db = new GrainDbClient(hosts.Connection);
        var reservation = $"{way}/unique/values/moved/{new string('0', 64)}";
        await db.Keyspace("orleans-state").PutAsync(reservation, "gone", null, Token);
        Assert.Equal("unique_rule_unverified", await RefusalAsync());
        await CopyAsync(ids[0]);
        Assert.Empty(
            await services.GetRequiredKeyedService<IGrainStateQueries>("members").VerifyUniqueAsync("moved", Token)
        );

        Assert.Equal((_email, $"late{_email}"), (await CopyAsync(ids[1]), await CopyAsync(ids[2])));
        Assert.Equal(ids[0], (await Assert.ThrowsAsync<DuplicateStateException>(() => SignUpAsync(_email))).Owner);
        Assert.Equal(
            ids[2],
            (await Assert.ThrowsAsync<DuplicateStateException>(() => SignUpAsync($"late{_email}"))).Owner
        );

        async Task<string> RefusalAsync() =>
            (await Assert.ThrowsAsync<GrainDbStorageException>(() => SignUpAsync(_email))).Code;

        Task SignUpAsync(string email) =>
            storage.WriteStateAsync("member", ids[3], new GrainState<Member>(new() { Email = email }));

        async Task<string?> CopyAsync(GrainId id)
        {
            var state = new GrainState<Member>(new());
            await storage.ReadStateAsync("member", id, state);
            return state.State!.Email;
        }
    }

    [Theory, OnlyInCi]
    [InlineData("[TransactionalState]")]
    [InlineData("is a journaled grain")]
    [InlineData("Its states are 'member' (Member in 'Default')")]
    public async Task A_silo_does_not_start_with_a_rule_that_would_bind_nothing(string reason)
    {
        // It is never disposed. Orleans cannot stop a silo whose start has failed, and the directory of one that is
        // disposed unstopped loops without a pause, which starves all later tests.
        var silo = hosts.BuildBeside(NewName(), silo => silo.AddGrainDbGrainStorageAsDefault(options =>
                _ = reason[0] switch
                {
                    '[' => options.AddUnique<IPage, Note>("text", "page", [note => note.Text]),
                    'i' => options.AddUnique<Events.ILedger, Note>("text", "state", [note => note.Text]),
                    _ => options.AddUnique<IMemberGrain, Member>("email", "membre", [member => member.Email]),
                }
            ));

        var failure = await Assert.ThrowsAnyAsync<Exception>(() => silo.StartAsync(Token));

        Assert.Contains(reason, $"{failure}", StringComparison.Ordinal);
    }
}
