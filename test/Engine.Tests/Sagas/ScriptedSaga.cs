using System.Text;
using System.Text.Json;
using GrainDb.Engine.Sagas;

namespace GrainDb.Engine.Tests.Sagas;

/// <summary>One saga whose test says what services answer and how time passes.</summary>
internal sealed class ScriptedSaga
{
    public static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch.AddDays(1);

    private readonly List<byte[]> _rows = [];
    private SagaDefinition _definition;

    public ScriptedSaga(SagaDefinition definition, string input = "{}")
    {
        _definition = definition;
        Append(new SagaEvent.Started(Now, "s", "made", 1, JsonElement.Parse(input)) { HasExtendedPaths = true });
    }

    public DateTimeOffset Now { get; private set; } = Start;

    public SagaState State { get; private set; } = null!;

    public IReadOnlyList<SagaAction> Next => SagaMachine.Next(State, Now, new HashSet<string>());

    public IEnumerable<SagaStepStatus> Statuses => State.Steps.Select(step => step.Status);

    /// <summary>The one call that is due, as its service gets it.</summary>
    public SagaCall Call => SagaCall.Of(State, Due.Step, Due.IsUndo, Due.Attempt);

    private SagaAction.Call Due => Assert.IsType<SagaAction.Call>(Assert.Single(Next));

    /// <summary>Returns the JSON of steps a, b and so on with the given members, in which ' stands for ".</summary>
    public static byte[] JsonOf(params string[] steps)
    {
        var named = steps.Select(
            (members, i) => $"{{'name':'{(char)('a' + i)}','service':'s','action':'do',{members}}}"
        );
        return Encoding.UTF8.GetBytes($"{{'steps':[{string.Join(',', named)}]}}".Replace('\'', '"'));
    }

    public static SagaDefinition Define(params string[] steps)
    {
        var draft = SagaDraft.Read("made", 1, JsonOf(steps), out var problems);
        Assert.Empty(problems);
        return SagaDefinitionJson.Read("made", 1, SagaDefinitionJson.Encode(draft!.Definition), out _)!;
    }

    /// <summary>Appends a row, and those that follow from it.</summary>
    public void Append(SagaEvent row)
    {
        _rows.Add(SagaJson.Encode(row));
        State = SagaState.Of(_definition, _rows.Select(stored => SagaJson.Decode(stored)));
        Pass(TimeSpan.Zero);
    }

    public void Pass(TimeSpan time)
    {
        Now += time;
        if (Next is [SagaAction.Append next])
            Append(next.Row);
    }

    public void Answer(SagaCallStatus status, string reason = "", string output = "{}", double jitter = 0) =>
        Append(SagaMachine.Judge(State, Due, new(status, JsonElement.Parse(output), reason), Now, jitter)!);

    /// <returns>Why the saga refuses; null if it has moved.</returns>
    public string? Move(SagaDefinition target)
    {
        target = target with { Version = _definition.Version + 1 };
        var verdict = SagaProposal.Move(target, "ada", "why", null, _ => { }).Evaluate(State, Now);
        if (verdict is SagaVerdict.Refused refused)
            return refused.Why.Detail;
        _definition = target;
        Append(Assert.IsType<SagaVerdict.Row>(verdict).Event);
        Assert.Equal(target.Version, SagaMove.FindVersion(_rows.Select(row => new ReadOnlyMemory<byte>(row))));
        return null;
    }
}
