using GrainDb.Providers.Storage;
using Microsoft.Extensions.Options;
using Newtonsoft.Json;
using Orleans.GrainReferences;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace GrainDb.Providers.Tests;

/// <summary>What "Change a grain state" in docs/changing-classes.md says of two releases.</summary>
public sealed class ChangedStateTests(Hosts hosts)
{
    private readonly GrainId _grain = GrainId.Create("slot", NewName());
    private GrainDbGrainStorage _storage = (GrainDbGrainStorage)hosts[Way.OwnNode].GetRequiredService<IGrainStorage>();

    private StateFormat Format => _storage.Format;

    [Theory]
    [InlineData(Way.Network, "default"), InlineData(Way.OwnNode, "default")]
    [InlineData(Way.OwnNode, "named"), InlineData(Way.OwnNode, "system")]
    public async Task The_writes_of_an_older_release_keep_the_members_that_it_lacks(Way way, string serializer)
    {
        Use(way, serializer);
        await StoreAsync(
            new NextPost
            {
                Text = "Helo",
                IsHidden = true,
                Editor = new() { Name = "bob" },
                Readers = [new() { Name = "eve", Age = 30 }],
            }
        );

        var old = await ReadAsync<OldPost>();
        old.State!.Text = "Hello";
        await WriteAsync(old);

        // These take the number that the editor had, and the reader's place.
        old.State.Author = new() { Name = "ada" };
        old.State.Readers.Insert(0, new() { Name = "joe" });
        await WriteAsync(old);

        var next = (await ReadAsync<NextPost>()).State!;
        Assert.Equal(("Hello", true, "ada", "bob"), (next.Text, next.IsHidden, next.Author?.Name, next.Editor?.Name));
        Assert.Equal([("joe", 0), ("eve", 30)], next.Readers.Select(each => (each.Name, each.Age)));
    }

    [Fact]
    public async Task An_activation_that_has_moved_without_a_read_keeps_them_too()
    {
        await StoreAsync(new NextPost { IsHidden = true });
        var binary = hosts[Way.OwnNode].GetRequiredService<Serializer>();
        var moved = binary.Deserialize<GrainState<OldPost>>(binary.SerializeToArray(await ReadAsync<OldPost>()))!;

        moved.State!.Text = "moved";
        await WriteAsync(moved);

        Assert.True((await ReadAsync<NextPost>()).State is { Text: "moved", IsHidden: true });
    }

    [Fact]
    public async Task A_cleared_state_keeps_nothing()
    {
        await StoreAsync(new NextPost { IsHidden = true });
        var old = await ReadAsync<OldPost>();

        await _storage.ClearStateAsync("post", _grain, old, Token);
        await WriteAsync(old);

        Assert.False((await ReadAsync<NextPost>()).State!.IsHidden);
    }

    [Fact]
    public async Task An_object_that_an_unknown_member_shares_is_read_and_stays_one_object()
    {
        var ada = new NextPerson { Name = "ada", Age = 36 };
        await StoreAsync(new NextPost { Editor = ada, Author = ada });

        var old = await ReadAsync<OldPost>();
        old.State!.Author!.Name += " l.";
        await WriteAsync(old);

        var next = (await ReadAsync<NextPost>()).State!;
        Assert.Equal(("ada l.", 36), (next.Author!.Name, next.Author.Age));
        Assert.Same(next.Author, next.Editor);
    }

    [Fact]
    public async Task A_private_field_wins_over_a_carried_member_that_shows_it()
    {
        await StoreAsync(new NextPost().WithViews(1));

        var old = await ReadAsync<OldPost>();
        old.State!.View();
        await WriteAsync(old);

        Assert.Equal(2, (await ReadAsync<NextPost>()).State!.Views);
    }

    [Fact]
    public async Task A_changed_element_with_an_unknown_member_is_refused_until_the_class_names_that()
    {
        await StoreAsync(new NextPost { Readers = [new() { Name = "eve", Age = 30 }] });
        var old = await ReadAsync<OldPost>();
        old.State!.Readers[0].Name = "Eve";

        var refusal = await Assert.ThrowsAsync<OrleansException>(() => WriteAsync(old));

        Assert.Matches($"{_grain} is not stored.*'Age'.*JsonIgnore", refusal.Message);
        var last = await ReadAsync<LastPost>();
        last.State!.Readers[0].Name = "Eve";
        await WriteAsync(last);
        var reader = Assert.Single((await ReadAsync<NextPost>()).State!.Readers);
        Assert.Equal(("Eve", 0), (reader.Name, reader.Age));
    }

    [Theory, InlineData("default"), InlineData("system")]
    public async Task A_transactional_state_keeps_them_from_version_to_version(string serializer)
    {
        Use(Way.OwnNode, serializer);
        var editor = new NextPerson { Name = "bob" };
        await StoreAsync(
            new TransactionalStateRecord<NextPost>
            {
                CommittedSequenceId = 1,
                CommittedState = new() { Text = "1", Editor = editor },
                PendingStates =
                [
                    Pending(
                        2,
                        "a",
                        new NextPost
                        {
                            Text = "2",
                            Editor = editor,
                            IsHidden = true,
                        }
                    ),
                    Pending(3, "aborted", new NextPost { Text = "x" }),
                ],
            }
        );

        var old = await ReadAsync<TransactionalStateRecord<OldPost>>();
        var record = old.State!;
        record.PendingStates[1] = Pending(3, "b", new OldPost { Text = "3", Author = new() });
        await WriteAsync(old);
        (record.CommittedSequenceId, record.CommittedState) = (3, record.PendingStates[1].State);
        record.PendingStates = [Pending(4, "c", new OldPost { Text = "4" })];
        await WriteAsync(old);

        var next = (await ReadAsync<TransactionalStateRecord<NextPost>>()).State!;
        Assert.Equal(
            [("3", true, "bob"), ("4", true, "bob")],
            new[] { next.CommittedState, next.PendingStates[0].State }.Select(each =>
                (each.Text, each.IsHidden, each.Editor?.Name)
            )
        );

        static PendingTransactionState<T> Pending<T>(int sequence, string id, T state)
            where T : class, new() =>
            new()
            {
                SequenceId = sequence,
                TransactionId = id,
                State = state,
            };
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Real_transactions_and_a_journaled_state_keep_a_member_that_their_class_lacks(Way way)
    {
        Use(way, "default");
        var page = hosts.Grain<IPage>(way);
        var diary = hosts[way]
            .GetRequiredService<IGrainFactory>()
            .GetGrain<IDiary>(NewName(), typeof(StateDiary).FullName);
        await diary.AddAndLeaveAsync(" one");
        await hosts[way]
            .GetRequiredService<ITransactionClient>()
            .RunTransaction(TransactionOption.Create, () => page.SetAsync("one"));
        await page.LeaveAsync();
        Assert.Equal("one", await page.GetAsync());
        await page.LeaveAsync();
        foreach (var grain in new IGrain[] { page, diary })
        {
            var row = await RowOfAsync(grain);
            var text = row.Value.Text.Replace("\"Text\":", "\"IsHidden\":true,\"Text\":", StringComparison.Ordinal);
            await Format.Table.CommitAsync([Format.Table.Put(row.Key, Json(text))], Token);
        }

        await diary.AddAndLeaveAsync(" two");
        foreach (var text in new[] { "two", "three" })
            await hosts[way]
                .GetRequiredService<ITransactionClient>()
                .RunTransaction(TransactionOption.Create, () => page.SetAsync(text));

        Assert.Contains(
            "\"Text\":\"new one two\",\"IsHidden\":true",
            (await RowOfAsync(diary)).Value.Text,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "\"Text\":\"three\",\"IsHidden\":true",
            (await RowOfAsync(page)).Value.Text,
            StringComparison.Ordinal
        );

        async Task<Rows.Row> RowOfAsync(IGrain grain) =>
            Assert.Single(await Format.Table.ListAsync(Format.KeyOf(grain.GetGrainId(), ""), Token));
    }

    [Fact]
    public async Task A_renamed_member_keeps_its_value_under_its_stored_name()
    {
        await StoreAsync(new OldPost { Text = "Hello" });

        Assert.Equal("Hello", (await ReadAsync<LastPost>()).State!.Body);
    }

    [Fact]
    public void A_state_is_unreadable_if_its_class_had_another_namespace()
    {
        var stored = Format.Encode(new OldPost()).Text;
        var moved = stored.Replace(typeof(OldPost).FullName!, $"Elsewhere.{nameof(OldPost)}", StringComparison.Ordinal);

        Assert.Throws<JsonSerializationException>(() => Format.Decode<OldPost>(moved));
    }

    private static Client.Blob Json(string text) => new(System.Text.Encoding.UTF8.GetBytes(text), "application/json");

    private void Use(Way way, string serializer)
    {
        var silo = hosts[way];
        _storage = (GrainDbGrainStorage)silo.GetRequiredService<IGrainStorage>();
        if (serializer == "default")
            return;
        var options = new SystemTextJsonGrainStorageSerializerOptions();
        new SystemTextJsonSerializerOptionsConfigure(silo.GetRequiredService<GrainReferenceActivator>()).PostConfigure(
            name: null,
            options
        );
        var format = new StateFormat(
            Format.Table,
            serializer == "named"
                ? silo.GetRequiredService<IGrainStorageSerializer>()
                : new SystemTextJsonGrainStorageSerializer(Options.Create(options))
        );
        var unique = new UniqueStates(format, [], false, silo, "changed");
        _storage = new(format, new(format, unique, null, false, silo), unique, silo);
    }

    private Task StoreAsync<T>(T state) => WriteAsync(new GrainState<T>(state));

    private Task WriteAsync<T>(GrainState<T> state) => _storage.WriteStateAsync("post", _grain, state, Token);

    /// <summary>
    /// Reads the state as a release would that has these classes. In real releases they keep their names.
    /// </summary>
    private async Task<GrainState<T>> ReadAsync<T>()
    {
        var key = Format.KeyOf(_grain, "post");
        var text = (await Format.Table.GetAsync(key, Token))!.Value.Text;
        string[] releases = ["+Old", "+Next", "+Last"];
        var own = releases.Single(release => typeof(T).FullName!.Contains(release, StringComparison.Ordinal));
        text = releases.Aggregate(text, (json, release) => json.Replace(release, own, StringComparison.Ordinal));
        await Format.Table.CommitAsync([Format.Table.Put(key, Json(text))], Token);

        var state = new GrainState<T>();
        await _storage.ReadStateAsync("post", _grain, state, Token);
        return state;
    }

    [GenerateSerializer]
    public sealed class OldPerson
    {
        [Id(0)]
        public string? Name { get; set; }
    }

    [GenerateSerializer]
    public sealed class OldPost
    {
        [Id(5)]
        private int _views;

        [Id(0)]
        public string? Text { get; set; }

        [Id(1)]
        public OldPerson? Author { get; set; }

        [Id(2)]
        public List<OldPerson> Readers { get; set; } = [];

        public void View() => _views++;
    }

    [GenerateSerializer]
    public sealed class NextPerson
    {
        [Id(0)]
        public string? Name { get; set; }

        [Id(1)]
        public int Age { get; set; }
    }

    [GenerateSerializer]
    public sealed class NextPost
    {
        [Id(5)]
        private int _views;

        [Id(0)]
        public string? Text { get; set; }

        [Id(3)]
        public NextPerson? Editor { get; set; }

        [Id(1)]
        public NextPerson? Author { get; set; }

        [Id(2)]
        public List<NextPerson> Readers { get; set; } = [];

        [Id(4)]
        public bool IsHidden { get; set; }

        public int Views => _views;

        public NextPost WithViews(int views)
        {
            _views = views;
            return this;
        }
    }

    [GenerateSerializer]
    public sealed class LastPerson
    {
        [Id(0)]
        public string? Name { get; set; }

        [Id(1), JsonIgnore]
        public int Age { get; set; }
    }

    [GenerateSerializer]
    public sealed class LastPost
    {
        [Id(0), JsonProperty("Text")]
        public string? Body { get; set; }

        [Id(2)]
        public List<LastPerson> Readers { get; set; } = [];
    }
}
