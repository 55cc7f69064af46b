using System.Text;
using GrainDb.Engine.Sagas;
using static GrainDb.Engine.Tests.Sagas.ScriptedSaga;

namespace GrainDb.Engine.Tests.Sagas;

/// <summary>Definitions beside nodes of 0.7.0, and sagas that move to a later version.</summary>
public sealed class SagaVersionTests
{
    private const string Undone = "'compensation':'undo'";
    private const string Misspelled = $"{Undone},'input':'$.input.totl'";

    /// <summary>How 0.7.0 stores a step with <see cref="Misspelled"/>.</summary>
    private const string StoredEarlier =
        """{"steps":[{"name":"a","service":"s","action":"do","compensation":"undo","kind":"compensatable","""
        + """
            "timeout":"30s","retry":{"firstPause":"200ms","factor":2,"longestPause":"30s","forwardAttempts":8,
            """
        + """
            "backwardAttempts":20},"input":"$.input.totl"}]}
            """;

    [Fact]
    public void A_definition_is_stored_as_by_0_7_0_until_all_nodes_know_more_and_repeats_either_form()
    {
        var draft = Draft(Misspelled);
        var earlier = SagaDefinitionJson.Encode(draft.ToStore(isUpgraded: false, out _)!);
        var present = SagaDefinitionJson.Encode(draft.ToStore(isUpgraded: true, out _)!);

        Assert.Equal(StoredEarlier, Encoding.UTF8.GetString(earlier));
        Assert.NotEqual(earlier, present);
        Assert.All([earlier, present], (byte[] stored) =>
        {
            Assert.True(draft.Repeats(SagaDefinitionJson.HashOf(stored)));
            Assert.False(Draft(Undone).Repeats(SagaDefinitionJson.HashOf(stored)));
        });
    }

    [Theory]
    [InlineData($"{Undone},'after':'1m'", "after")]
    [InlineData($"{Undone},'if':{{'path':'$.id','exists':true}}", "if")]
    [InlineData("'needsUndo':false", "needsUndo")]
    [InlineData("'kind':'retriable','optional':true", "optional")]
    [InlineData($"{Undone},'input':'$.input.a?'", "input: the ? in '$.input.a?'")]
    [InlineData($"{Undone},'input':'$.id?'", "input: the ? in '$.id?'")]
    public void A_new_member_waits_for_all_nodes(string members, string member)
    {
        Assert.Null(Draft(members).ToStore(isUpgraded: false, out var unknown));
        Assert.Equal([$"step 'a': {member}"], unknown);
        Assert.NotNull(Draft(members).ToStore(isUpgraded: true, out _));
    }

    [Fact]
    public void A_saga_of_an_earlier_definition_gets_null_and_writes_nothing_that_0_7_0_cannot_read()
    {
        var definition = SagaDefinitionJson.Read(
            "made",
            1,
            JsonOf(Misspelled, $"{Undone},'input':'$.input.a?'"),
            out _
        );
        var saga = new ScriptedSaga(definition!, """{"a":1,"a?":2}""");
        Assert.Equal("null", saga.Call.Input.GetRawText());
        saga.Answer(SagaCallStatus.Completed);
        Assert.Equal("2", saga.Call.Input.GetRawText());

        saga.Answer(SagaCallStatus.Rejected, "no", """{"missing":1}""");

        Assert.Equal(default, saga.State.Cause!.Details.ValueKind);
        Assert.Equal((true, null), (saga.Call.IsUndo, saga.Call.Cause));
    }

    [Fact]
    public void A_stuck_saga_moves_to_a_version_that_corrects_renames_and_adds_steps()
    {
        var saga = new ScriptedSaga(Define(Undone, Misspelled), """{"total":5}""");
        saga.Answer(SagaCallStatus.Completed);
        saga.Append(new SagaEvent.Operator(saga.Now, SagaOperatorAction.Retry, "b", "ada", "why", default));
        var later = Define($"{Undone},'timeout':'1s'", $"{Undone},'input':'$.input.total'", "'kind':'pivot'");

        Assert.Null(
            saga.Move(later with { Steps = [later.Steps[0], later.Steps[1] with { Name = "pay" }, later.Steps[2]] })
        );

        Assert.Equal(("pay", "5", null), (saga.Call.Step, saga.Call.Input.GetRawText(), saga.State.StuckIn));
        saga.Answer(SagaCallStatus.Completed);
        saga.Answer(SagaCallStatus.Completed);
        Assert.Equal((SagaStatus.Completed, 2), (saga.State.End, SagaIndexRow.Of(saga.State).Version));
    }

    [Theory]
    [InlineData($"{Undone},'input':'$.input.totl?'", null)]
    [InlineData($"{Undone},'input':'$.input.total'", "changes its input")]
    [InlineData($"{Misspelled},'group':'g'", "changes its group")]
    [InlineData($"{Misspelled},'kind':'pivot'", "changes its kind")]
    [InlineData("'needsUndo':false,'input':'$.input.totl'", "changes its compensation")]
    public void A_move_must_keep_the_steps_that_are_scheduled(string members, string? refusal)
    {
        var saga = new ScriptedSaga(SagaDefinitionJson.Read("made", 1, JsonOf(Misspelled), out _)!);

        var why = saga.Move(Define(members));

        Assert.Equal(refusal is null, why is null);
        Assert.EndsWith(refusal ?? "", why ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public void A_move_neither_undoes_a_saga_nor_takes_it_back_before_its_pivot()
    {
        var waiting = Define($"{Undone},'waitFor':'go'");
        var (late, past) = (new ScriptedSaga(waiting), new ScriptedSaga(Define("'kind':'retriable','waitFor':'go'")));
        late.Pass(TimeSpan.FromHours(2));

        Assert.Contains(
            "deadline has passed",
            late.Move(waiting with { Deadline = TimeSpan.FromHours(1) }),
            StringComparison.Ordinal
        );
        Assert.Contains("past its pivot", past.Move(waiting), StringComparison.Ordinal);
    }

    private static SagaDraft Draft(string members) => SagaDraft.Read("made", 1, JsonOf(members), out _)!;
}
