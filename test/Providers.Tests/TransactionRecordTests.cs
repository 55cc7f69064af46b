using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Client;
using GrainDb.Providers.Storage;
using Microsoft.Extensions.Options;
using Orleans.GrainReferences;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Transactions;

namespace GrainDb.Providers.Tests;

/// <summary>After a crash, Orleans finishes a transaction only if it can read its participants.</summary>
public sealed class TransactionRecordTests(Hosts hosts)
{
    private IServiceProvider Silo => hosts[Way.OwnNode];

    [Theory, InlineData("newtonsoft"), InlineData("binary"), InlineData("system"), InlineData("system, changed")]
    public async Task Participants_come_back_from_each_serializer_of_Orleans(string kind)
    {
        var storage = StorageOn(
            kind switch
            {
                "newtonsoft" => Silo.GetRequiredService<IGrainStorageSerializer>(),
                "binary" => new OrleansGrainStorageSerializer(Silo.GetRequiredService<Serializer>()),
                "system" => SystemText(_ => { }),
                _ => SystemText(json =>
                {
                    json.PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower;
                    json.IgnoreReadOnlyProperties = true;
                    json.ReferenceHandler = ReferenceHandler.Preserve;
                    json.Converters.Add(new JsonStringEnumConverter());
                }),
            }
        );
        var (grain, written, read) = (NewGrain(), InDoubt(), new GrainState<TransactionalStateRecord<Note>>());

        await storage.WriteStateAsync("note", grain, new GrainState<TransactionalStateRecord<Note>>(written), Token);
        await storage.ReadStateAsync("note", grain, read, Token);

        AssertSameParticipants(written, read.State!);
        Assert.Empty(Logs(9703, grain));
    }

    [Fact]
    public void The_rows_are_those_that_Orleans_own_serializer_writes()
    {
        var (serializer, record) = (SystemText(_ => { }), InDoubt());
        var format = StorageOn(serializer).Format;
        var released = serializer.Serialize(record);

        Assert.Equal(released.ToString(), format.Encode(record).Text);
        AssertSameParticipants(
            record,
            format.Decode<TransactionalStateRecord<Note>>(new Blob(released.ToMemory(), "application/json"))!
        );
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_serializer_that_loses_them_is_refused_at_each_write_that_has_one(bool isManager)
    {
        var (storage, grain) = (StorageOn(new UsersOwn(SystemText(_ => { }))), NewGrain());
        var state = new GrainState<TransactionalStateRecord<Note>>(new());
        state.State!.PendingStates.Add(new() { TransactionId = "alone", State = new() });
        for (var count = 0; count < ReadBackCheck.FirstWrites; count++)
            await storage.WriteStateAsync("note", grain, state, Token);

        state.State = InDoubt();
        if (isManager)
            state.State.PendingStates.Clear();
        else
            state.State.Metadata.CommitRecords.Clear();

        for (var attempt = 0; attempt < 2; attempt++)
        {
            var refusal = await Assert.ThrowsAsync<OrleansException>(() =>
                storage.WriteStateAsync("note", grain, state, Token)
            );
            Assert.Matches($"{nameof(UsersOwn)}.*ParticipantId", refusal.Message);
        }

        await storage.ReadStateAsync("note", grain, state, Token);
        Assert.Equal("alone", Assert.Single(state.State.PendingStates).TransactionId);
    }

    private static GrainId NewGrain() => GrainId.Create("page", NewName());

    private static void AssertSameParticipants(
        TransactionalStateRecord<Note> left,
        TransactionalStateRecord<Note> right
    )
    {
        Assert.Equal(left.PendingStates[0].TransactionManager, right.PendingStates[0].TransactionManager);
        Assert.Equal(
            left.Metadata.CommitRecords.Values.Single().WriteParticipants,
            right.Metadata.CommitRecords.Values.Single().WriteParticipants
        );
    }

    private List<string> Logs(int id, GrainId grain) => Silo.GetRequiredService<Logged>().Find(id, $"{grain}");

    /// <summary>It has prepared one transaction, and has committed another of which a grain must still learn.</summary>
    private TransactionalStateRecord<Note> InDoubt()
    {
        var record = new TransactionalStateRecord<Note>();
        record.PendingStates.Add(
            new()
            {
                SequenceId = 1,
                TransactionId = NewName(),
                TransactionManager = NewParticipant(),
                State = new(),
            }
        );
        record.Metadata.CommitRecords[Guid.NewGuid()] = new() { WriteParticipants = [NewParticipant()] };
        return record;

        ParticipantId NewParticipant() =>
            new(
                "note",
                Silo.GetRequiredService<GrainReferenceActivator>().CreateReference(NewGrain(), default),
                ParticipantId.Role.Resource | ParticipantId.Role.Manager
            );
    }

    private SystemTextJsonGrainStorageSerializer SystemText(Action<JsonSerializerOptions> change)
    {
        var options = new SystemTextJsonGrainStorageSerializerOptions();
        new SystemTextJsonSerializerOptionsConfigure(Silo.GetRequiredService<GrainReferenceActivator>()).PostConfigure(
            name: null,
            options
        );
        change(options.JsonSerializerOptions);
        return new(Options.Create(options));
    }

    private GrainDbGrainStorage StorageOn(IGrainStorageSerializer serializer)
    {
        var format = new StateFormat(hosts.NewTable(Way.OwnNode), serializer);
        var unique = new UniqueStates(format, [], isMigrating: false, Silo, "records");
        return new(format, new(format, unique, null, false, Silo), unique, Silo);
    }

    private sealed class UsersOwn(IGrainStorageSerializer json) : IGrainStorageSerializer
    {
        public BinaryData Serialize<T>(T? input) => json.Serialize(input);

        public T? Deserialize<T>(BinaryData input) => json.Deserialize<T>(input);
    }
}
