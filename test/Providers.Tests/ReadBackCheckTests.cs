using GrainDb.Providers.Storage;
using Orleans.Storage;

namespace GrainDb.Providers.Tests;

/// <summary>States that JSON gives back changed, or not at all.</summary>
public sealed class ReadBackCheckTests(Hosts hosts)
{
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task An_int_in_an_object_is_stored_all_the_same_and_logged_once(Way way)
    {
        var (storage, grain) = (hosts[way].GetRequiredService<IGrainStorage>(), GrainId.Create("slot", NewName()));
        var state = new GrainState<WithObject>(new() { Value = 5 });

        await storage.WriteStateAsync("user", grain, state, Token);
        await storage.WriteStateAsync("user", grain, state, Token);
        await storage.ReadStateAsync("user", grain, state, Token);

        Assert.Equal(5L, state.State!.Value);
        var logged = Assert.Single(hosts[way].GetRequiredService<Logged>().Find(9703, "WithObject.Value"));
        Assert.Matches($"{grain}.*an Int32 comes back as an Int64.*a storage that has no states yet", logged);
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_state_that_cannot_be_read_is_refused_each_time_also_after_many_sound_writes(Way way)
    {
        var (storage, grain) = (hosts[way].GetRequiredService<IGrainStorage>(), GrainId.Create("slot", NewName()));
        var state = new GrainState<WithPart>(new());
        for (var count = 0; count < ReadBackCheck.FirstWrites + 2; count++)
            await storage.WriteStateAsync("user", grain, state, Token);

        state.State!.Part = new Unmarked();
        for (var attempt = 0; attempt < 3; attempt++)
        {
            var refusal = await Assert.ThrowsAsync<OrleansException>(() =>
                storage.WriteStateAsync("user", grain, state, Token)
            );
            Assert.Matches($"{grain} is not stored.*Unmarked.*GenerateSerializer", refusal.Message);
        }

        await storage.ReadStateAsync("user", grain, state, Token);
        Assert.Null(state.State.Part);
        Assert.Equal(3, hosts[way].GetRequiredService<Logged>().Find(9706, $"{grain}").Count);
    }

    [Fact]
    public void A_loss_that_shows_only_with_some_values_is_found_by_a_later_sample()
    {
        // A serializer of its own, because a class that another test brings would cause a sample.
        var serializer = StateSerializer.InPlaceOf(hosts[Way.OwnNode].GetRequiredService<IGrainStorageSerializer>());
        var format = new StateFormat(hosts.NewTable(Way.OwnNode), serializer);
        using var logged = new Logged();
        var check = new ReadBackCheck(format, logged.CreateLogger("check"));

        format.Encode(new WithObject { Value = 5 }); // from now on it knows the int
        Write(ReadBackCheck.FirstWrites, 5L);
        Write(ReadBackCheck.LaterOneIn - ReadBackCheck.FirstWrites - 1, 5);
        Assert.Empty(logged.Find(9703));
        Write(1, 5);

        Assert.Single(logged.Find(9703, "WithObject.Value"));

        void Write(int times, object value)
        {
            var state = new WithObject { Value = value };
            for (var count = 0; count < times; count++)
                check.Sample("user", GrainId.Create("slot", "a"), state, format.Encode(state));
        }
    }

    [GenerateSerializer]
    public sealed class WithObject
    {
        [Id(0)]
        public object? Value { get; set; }
    }

    [GenerateSerializer]
    public sealed class WithPart
    {
        [Id(0)]
        public object? Part { get; set; }
    }

    private sealed class Unmarked;
}
