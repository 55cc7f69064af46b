using System.Reflection;
using GrainDb.Client;
using GrainDb.Client.Http;
using GrainDb.Interfaces.Transactions;
using GrainDb.Providers.Rows;
using GrainDb.Providers.Storage;
using GrainDb.Server.Backend;
using Orleans.Storage;

namespace GrainDb.Providers.Tests;

/// <summary>The database carries out each request, and some of its answers never arrive.</summary>
public sealed class LostAnswerTests(Hosts hosts) : IDisposable
{
    private readonly string _service = NewName();
    private readonly Clock _clock = new();
    private GrainDbClient? _client;
    private Func<HttpRequestMessage, bool> _loses = _ => false;

    [Fact]
    public async Task A_write_whose_answer_is_lost_takes_effect_once_and_does_not_conflict()
    {
        var slot = NewSlot(Open());
        await slot.ReadAnewAsync();
        var requests = 0;
        _loses = _ => ++requests % 2 == 1;

        await slot.WriteAsync("first");
        await slot.WriteAsync("second");
        await slot.ClearAsync();

        Assert.Equal(6, requests);
        Assert.Equal(
            3,
            await _client!.Keyspace("default").HistoryAsync($"{_service}/slot/a/note", Token).CountAsync(Token)
        );
    }

    [Fact]
    public async Task After_an_unknown_outcome_the_next_write_conflicts()
    {
        var slot = NewSlot(Open());
        await slot.WriteAsync("first");

        LoseOneCall(HttpMethod.Put);
        Assert.Equal(
            Outcome.Unknown,
            (await Assert.ThrowsAsync<GrainDbStorageException>(() => slot.WriteAsync("second"))).Outcome
        );

        await Assert.ThrowsAsync<InconsistentStateException>(() => slot.WriteAsync("third"));
        await slot.AssertStoredAsync("second");
    }

    [Fact]
    public async Task The_read_of_a_silo_s_reminders_outlasts_an_outage()
    {
        var table = ReminderTests.Open(Open());
        await table.UpsertRow(ReminderTests.Entry("a"), Token);

        LoseOneCall(HttpMethod.Get);

        Assert.Single((await table.ReadRows(0, 0, Token)).Reminders);
    }

    [Fact]
    public async Task A_transaction_of_the_own_node_is_repeated_and_takes_effect_once()
    {
        var silo = hosts[Way.OwnNode];
        var store = DispatchProxy.Create<ITransactionStore, FirstAnswerLost>();
        ((FirstAnswerLost)store).Real = silo.GetRequiredService<ITransactionStore>();
        var table = OpenOwnNode(silo, store);
        var write = table.Put(table.Root, "state", RowVersion.Absent);

        var version = await table.CommitAsync([write, write with { Keyspace = "orleans-state" }], Token);

        Assert.Equal(version, (await table.HistoryAsync(table.Root, Token).SingleAsync(Token)).Version);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_conflict_of_the_own_node_holds_for_an_attempt_that_comes_late_or_is_unknown(bool storesRefusals)
    {
        var silo = hosts[Way.OwnNode];
        var store = DispatchProxy.Create<ITransactionStore, FirstAttemptLate>();
        var late = (FirstAttemptLate)store;
        (late.Real, late.StoresRefusals) = (silo.GetRequiredService<ITransactionStore>(), storesRefusals);
        var table = OpenOwnNode(silo, store);
        var add = table.Put(table.Root, "state", RowVersion.Absent);
        await table.CommitAsync([add], Token);

        RowWrite[] transaction = [add, table.Check($"{table.Root}other", RowVersion.Absent)];
        var failed = await Record.ExceptionAsync(async () => Assert.Null(await table.CommitAsync(transaction, Token)));
        await table.CommitAsync([table.Delete(table.Root)], Token);
        var arrived = await late.Real.TransactAsync(late.First!, Hanging.Limit, Token);

        Assert.Equal(!storesRefusals, arrived.Committed);
        if (storesRefusals)
            Assert.Null(failed);
        else
            Assert.Equal(Outcome.Unknown, Assert.IsType<GrainDbStorageException>(failed).Outcome);
    }

    public void Dispose() => _client?.Dispose();

    private void LoseOneCall(HttpMethod method) =>
        _loses = request =>
        {
            if (request.Method != method)
                return false;
            _loses = _ => false;
            _clock.Ahead += TimeSpan.FromMinutes(2); // beyond the client's time limit
            return true;
        };

    private RowTable Open()
    {
        _client = new(
            new Transport(GrainDbClientOptions.Parse(hosts.Connection), new Losing(request => _loses(request)), _clock)
        );
        return new(_client, "default", _service, () => RowTable.DefaultRetention);
    }

    /// <summary>The silo's node, with another store of transactions.</summary>
    private RowTable OpenOwnNode(IServiceProvider silo, ITransactionStore store)
    {
        _client = new(new NodeBackend(new NodeAccess(new WithStore(silo, store), TimeSpan.FromSeconds(60))));
        return new(_client, "default", _service, () => RowTable.DefaultRetention);
    }

    private Slot NewSlot(RowTable table)
    {
        var silo = hosts[Way.Network];
        var states = new StateFormat(table, silo.GetRequiredService<IGrainStorageSerializer>());
        var unique = new UniqueStates(states, [], isMigrating: false, silo, "Default");
        return new(
            new GrainDbGrainStorage(states, new(states, unique, old: null, checksCopies: true, silo), unique, silo),
            GrainId.Create("slot", "a")
        );
    }

    public class FirstAnswerLost : DispatchProxy
    {
        private int _calls;

        public ITransactionStore Real { get; set; } = null!;

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) =>
            new ValueTask<TransactResult>(TransactAsync((TransactRequest)args![0]!, (TimeSpan)args[1]!));

        private async Task<TransactResult> TransactAsync(TransactRequest request, TimeSpan timeout)
        {
            var result = await Real.TransactAsync(request, timeout, Token);
            return ++_calls > 1
                ? result
                : TransactResult.Failed(
                    Interfaces.Errors.Failure.Unknown(Interfaces.Errors.ErrorCode.OutcomeUnknown, "lost")
                );
        }
    }

    public class FirstAttemptLate : DispatchProxy
    {
        public ITransactionStore Real { get; set; } = null!;

        public bool StoresRefusals { get; set; }

        public TransactRequest? First { get; private set; }

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) =>
            new ValueTask<TransactResult>(TransactAsync((TransactRequest)args![0]!, (TimeSpan)args[1]!));

        private async Task<TransactResult> TransactAsync(TransactRequest request, TimeSpan timeout)
        {
            if (First is not null)
                return await Real.TransactAsync(StoresRefusals ? request : First, timeout, Token);
            First = request;
            return TransactResult.Failed(
                Interfaces.Errors.Failure.Unknown(Interfaces.Errors.ErrorCode.OutcomeUnknown, "late")
            );
        }
    }

    private sealed class WithStore(IServiceProvider silo, ITransactionStore store) : IServiceProvider
    {
        public object? GetService(Type serviceType) =>
            serviceType == typeof(ITransactionStore) ? store : silo.GetService(serviceType);
    }

    private sealed class Clock : TimeProvider
    {
        public TimeSpan Ahead { get; set; }

        public override long GetTimestamp() => base.GetTimestamp() + (long)(Ahead.TotalSeconds * TimestampFrequency);
    }

    private sealed class Losing(Func<HttpRequestMessage, bool> loses)
        : DelegatingHandler(new SocketsHttpHandler { UseProxy = false })
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            var answer = await base.SendAsync(request, cancellationToken);
            if (!loses(request))
                return answer;
            answer.Dispose();
            throw new HttpRequestException(HttpRequestError.ResponseEnded);
        }
    }
}
