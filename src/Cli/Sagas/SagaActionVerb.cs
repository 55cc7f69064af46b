using System.CommandLine;
using GrainDb.Cli.Running;
using GrainDb.Client.Remote;

namespace GrainDb.Cli.Sagas;

/// <summary>What a person does with a saga or one of its steps. The verb's name ends the route.</summary>
internal sealed class SagaActionVerb : SagaVerb
{
    private readonly Argument<string> _id = IdArgument();
    private readonly Argument<string> _step = new("STEP") { Description = "The step's name." };
    private readonly Argument<string> _version = new("VERSION") { Description = "The later version." };
    private readonly Option<string> _reason = OptionTypes.Text("--reason", "TEXT", "Why. The saga's history keeps it.");
    private readonly Option<string> _output = OptionTypes.Text(
        "--output",
        "VALUE",
        "What later steps get as the step's output: JSON, or else a string."
    );

    private SagaActionVerb(string name, string summary, string example, bool needsReason, bool isOfStep = false)
        : base(name, $"{summary}\nExample: graindb saga {name} trip-4711{example}")
    {
        _reason.Required = needsReason;
        Add(_id);
        if (isOfStep)
            Add(_step);
        Add(_reason);
    }

    public static SagaActionVerb Cancel() =>
        new("cancel", "Undo a saga that has not passed its pivot.", "", needsReason: false);

    public static SagaActionVerb Pause() => new("pause", "Let a saga begin no new calls.", "", needsReason: false);

    public static SagaActionVerb Resume() => new("resume", "Continue a paused saga.", "", needsReason: false);

    public static SagaActionVerb Close() =>
        new("close", "End a saga as it is.", " --reason 'settled by phone'", needsReason: true);

    public static SagaActionVerb Move()
    {
        var verb = new SagaActionVerb(
            "move",
            "Let a saga continue with a later version of its definition.",
            " 2 --reason 'the path was misspelled'",
            needsReason: true
        );
        verb.Add(verb._version);
        return verb;
    }

    public static SagaActionVerb Retry() =>
        OfStep("retry", "Try a step or its compensation again, with all its attempts.", "the bank is back");

    public static SagaActionVerb Skip()
    {
        var verb = OfStep("skip", "Treat a step as completed.", "paid in cash");
        verb.Add(verb._output);
        return verb;
    }

    public static SagaActionVerb MarkUndone() => OfStep("mark-undone", "Treat a step as undone.", "refunded in cash");

    protected override Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var (id, reason) = (context.Get(_id), context.Get(_reason));
        if (_reason.Required && string.IsNullOrWhiteSpace(reason))
            throw new VerbException("--reason is empty. Say why you do this; the saga's history keeps it.");
        if (Arguments.Contains(_version))
        {
            var move = SagaCalls.Move(id, ToVersion(context.Get(_version)), reason!);
            return ChangeAsync(context, move, cancellationToken);
        }

        var output = Options.Contains(_output) ? ToDocument(context.Get(_output), _output.Name) : [];
        return ChangeAsync(
            context,
            Arguments.Contains(_step)
                ? SagaCalls.ActOnStep(id, context.Get(_step), Name, reason!, output)
                : SagaCalls.Act(id, Name, reason),
            cancellationToken
        );
    }

    private static SagaActionVerb OfStep(string name, string summary, string reason) =>
        new(name, summary, $" pay --reason '{reason}'", needsReason: true, isOfStep: true);
}
