using System.Text.Json;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Errors;
using Request = System.Func<System.Action<GrainDb.Engine.Sagas.SagaVerdict>, GrainDb.Engine.Sagas.SagaProposal>;

namespace GrainDb.Engine.Tests.Sagas;

/// <summary>The rows that a transaction appends to a saga, beside its activation.</summary>
public sealed class TransactionAppendsTests
{
    private static readonly DateTimeOffset Now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private static readonly SagaDefinition Definition = SagaDefinitionJson.Read(
        "order",
        1,
        """{"steps":[{"name":"pay","service":"cards","action":"charge","compensation":"refund","waitFor":"go"}]}"""u8,
        out _
    )!;

    private static readonly Request Start = done =>
        SagaProposal.Start("s", Definition, JsonElement.Parse("1"), null, done);

    private static readonly Request Cancel = done => SagaProposal.Cancel("ada", "too late", null, done);

    [Fact]
    public void A_start_and_its_signal_are_one_batch_with_the_first_schedule()
    {
        var appends = Form(state: null, Start, Start, Signal("go"));

        Assert.Equal(0, Assert.Single(appends.Batches).From);
        Assert.Equal(["Started", "SignalReceived", "StepScheduled"], RowsOf(appends));
    }

    [Fact]
    public void A_signal_before_its_start_is_refused() =>
        Assert.Equal(ErrorCode.SagaNotFound, Form(state: null, Signal("go"), Start).Refusal?.Code);

    [Fact]
    public void A_cancellation_schedules_no_compensation_beside_a_call_that_may_be_under_way() =>
        Assert.Equal(["CancelRequested"], RowsOf(Form(StateAfter(Start, Signal("go")), Cancel)));

    [Fact]
    public void A_repeated_request_appends_nothing_even_if_the_saga_has_rows_to_append()
    {
        var due = StateAfter(Start).Apply(new SagaEvent.SignalReceived(Now, "go", default));

        var appends = Form(due, Start, Signal("go"));

        Assert.Null(appends.Refusal);
        Assert.Empty(appends.Batches);
    }

    [Fact]
    public void A_signal_after_a_forced_failover_holds_the_saga()
    {
        var failedOverAt = Now.AddSeconds(1);

        var appends = TransactionAppends.Form("s", StateAfter(Start), failedOverAt, Now, [Signal("go")]);

        Assert.Equal(["FailedOver", "SignalReceived"], RowsOf(appends));
    }

    [Fact]
    public void A_refusal_in_a_later_batch_leaves_no_batch()
    {
        Request[] signals = [.. Enumerable.Range(0, SagaLimits.MaxSignals + 1).Select(n => Signal($"s{n}"))];

        var appends = Form(StateAfter(Start), signals);

        Assert.Equal(ErrorCode.SagaStateConflict, appends.Refusal?.Code);
        Assert.Empty(appends.Batches);
    }

    [Fact]
    public void More_requests_than_a_driver_takes_are_refused() =>
        Assert.Equal(
            ErrorCode.TransactionTooLarge,
            Form(state: null, [.. Enumerable.Repeat(Start, SagaLimits.MaxProposals + 1)]).Refusal?.Code
        );

    private static Request Signal(string name) => done => SagaProposal.Signal(name, default, null, done);

    private static TransactionAppends Form(SagaState? state, params Request[] requests) =>
        TransactionAppends.Form("s", state, DateTimeOffset.UnixEpoch, Now, requests);

    private static SagaState StateAfter(params Request[] requests) => Form(state: null, requests).Batches[^1].After;

    private static IEnumerable<string> RowsOf(TransactionAppends appends) =>
        appends.Batches.SelectMany(batch => batch.Rows).Select(row => SagaJson.Decode(row.Span).GetType().Name);
}
