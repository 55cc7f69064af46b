using GrainDb.Client;
using GrainDb.Interfaces.Nodes;
using GrainDb.Providers.Rows;
using Orleans.Serialization;
using Orleans.Storage;

namespace GrainDb.Providers.Tests;

public sealed class StorageTests(Hosts hosts)
{
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_missing_state_is_new_and_each_write_changes_the_etag(Way way)
    {
        var slot = await Slot.In(hosts[way]).ReadAnewAsync();
        Assert.Equal(("new", false), slot.Seen);
        Assert.Null(slot.Held.ETag);

        await slot.WriteAsync("same");
        var first = slot.Held.ETag;
        await slot.WriteAsync("same");

        Assert.NotEqual(first, slot.Held.ETag);
        Assert.True(slot.Held.RecordExists);
        await slot.AssertStoredAsync("same");
        using var client = new GrainDbClient(hosts.Connection);
        var row = await client.Keyspace("orleans-state").GetAsync($"{way}/slot/{slot.Grain.Key}/note", Token);
        Assert.Equal((slot.Held.ETag, "application/json"), (row!.Version, row.Value.MediaType));
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_missing_stale_or_foreign_etag_changes_nothing(Way way)
    {
        var slot = Slot.In(hosts[way]);
        await slot.WriteAsync("first");
        var rival = await slot.ReadAnewAsync();
        await slot.WriteAsync("second");

        foreach (var etag in new[] { rival.Held.ETag, null, "", "*", "7", "0000000000000000", "a\"\nb" })
        {
            rival.Held.ETag = etag;
            await Assert.ThrowsAsync<InconsistentStateException>(() => rival.WriteAsync("rival"));
            await Assert.ThrowsAsync<InconsistentStateException>(rival.ClearAsync);
            Assert.Equal(etag, rival.Held.ETag);
        }

        await slot.AssertStoredAsync("second");
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_clear_succeeds_before_a_write_and_twice_and_leaves_a_new_state(Way way)
    {
        foreach (var slot in new[] { Slot.In(hosts[way]), Slot.In(hosts[way], "new") })
        {
            await slot.ClearAsync();
            await slot.WriteAsync("first");
            var stale = await slot.ReadAnewAsync();
            await slot.ClearAsync();
            Assert.Equal(("new", false), slot.Seen);
            await slot.ClearAsync();
            await slot.AssertStoredAsync(null);

            await Assert.ThrowsAsync<InconsistentStateException>(() => stale.WriteAsync("stale"));
            await Assert.ThrowsAsync<InconsistentStateException>(stale.ClearAsync);
            await slot.WriteAsync("again");
            await slot.AssertStoredAsync("again");
        }
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Keys_and_names_of_any_kind_are_independent(Way way)
    {
        var (type, lengthy) = (GrainType.Create(NewName()), new string('ü', 3000));
        string[] texts = ["a", "A", "a/a", "a%2Fa", "..", "\0\n", " +\\#?", "日本語🙂", lengthy, lengthy + "!"];
        IdSpan[] keys =
        [
            .. texts.Select(IdSpan.Create),
            GrainIdKeyExtensions.CreateIntegerKey(-1),
            new([0xff]),
            new([0xfe]),
        ];
        var slots = keys.SelectMany(key =>
                new[] { "a", "a/a", "", lengthy }.Select(name => Slot.In(hosts[way], grain: new(type, key), name: name))
            )
            .ToList();

        await Task.WhenAll(slots.Select((slot, number) => slot.WriteAsync($"{number}")));

        await Task.WhenAll(slots.Select((slot, number) => slot.AssertStoredAsync($"{number}")));
    }

    [Fact]
    public void The_format_of_keys_stays()
    {
        Assert.Equal("a%2Fb%25 ü%0A%7F%C2%80%FF", RowKey.Part([.. "a/b% ü\n\u007f\u0080"u8, 0xff]));
        Assert.Equal(new string('a', 1000), RowKey.Part(new string('a', 1000)));
        Assert.Equal(
            new string('a', 900) + "%%bb0381c13e0817201355e7d700b7623f0e985287add78712a11407c9f754efc8",
            RowKey.Part(new string('a', 1001))
        );
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_state_above_the_limit_tells_the_caller_its_grain_its_size_and_the_limit(Way way)
    {
        var grain = hosts.Grain<INoteGrain>(way);
        var thrown = await Assert.ThrowsAsync<GrainDbStorageException>(() =>
            grain.WriteAsync(new string('x', 5_000_000))
        );

        var serializer = hosts[way].GetRequiredService<Serializer>();
        var sent = Assert.IsType<GrainDbStorageException>(
            serializer.Deserialize<Exception>(serializer.SerializeToArray<Exception>(thrown))
        );
        Assert.Equal(("value_too_large", Outcome.NotApplied), (sent.Code, sent.Outcome));
        Assert.Matches($"{grain.GetGrainId()}, of 5000... bytes.*1048576", sent.Message);
        await grain.WriteAsync("small");
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task The_history_has_each_write_and_clear(Way way)
    {
        var (slot, history) = (Slot.In(hosts[way]), hosts[way].GetRequiredService<IGrainStateHistory>());
        await slot.WriteAsync("first");
        var first = await history.ListAsync<Note>(slot.Grain, "note", Token).SingleAsync(Token);
        Assert.Equal("first", await AtAsync(first.Time));
        await slot.WriteAsync("second");
        await slot.ClearAsync();

        var versions = await history.ListAsync<Note>(slot.Grain, "note", Token).ToListAsync(Token);
        Assert.Equal(
            [(true, null), (false, "second"), (false, "first")],
            versions.Select(each => (each.IsCleared, each.State?.Text))
        );
        Assert.Equal("first", await AtAsync(first.Time));
        Assert.Null(await AtAsync(first.Time.AddMilliseconds(-1)));
        Assert.Null(await AtAsync(versions[0].Time));
        await hosts[Way.OwnNode].GetRequiredService<IClusterView>().CollectGarbageAsync(Token);
        Assert.Equal(
            "snapshot_too_old",
            (await Assert.ThrowsAsync<GrainDbStorageException>(() => AtAsync(first.Time.AddMinutes(-11)))).Code
        );

        async Task<string?> AtAsync(DateTimeOffset time) =>
            (await history.ReadAsOfAsync<Note>(slot.Grain, "note", time, Token))?.State!.Text;
    }
}
