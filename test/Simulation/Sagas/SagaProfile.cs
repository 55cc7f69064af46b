using System.Text.Json;
using GrainDb.Engine.Sagas;

namespace GrainDb.Simulation.Sagas;

/// <summary>What one seed tries: chosen once, from the seed.</summary>
internal sealed record SagaProfile
{
    private static readonly TimeSpan QuickPause = TimeSpan.FromMilliseconds(20);

    /// <summary>The version with which the saga starts.</summary>
    public required SagaDefinition Definition { get; init; }

    /// <summary>The versions from 2 on, to which people move the saga.</summary>
    public IReadOnlyList<SagaDefinition> Later { get; private init; } = [];

    /// <summary>How likely a call of a service is refused, of a step before the pivot or of the pivot.</summary>
    public required double Rejections { get; init; }

    /// <summary>How likely an attempt fails, with or without its effect.</summary>
    public required double Failures { get; init; }

    /// <summary>How likely an append fails, with or without its effect, at once or later.</summary>
    public required double LogErrors { get; init; }

    /// <summary>Mean time between crashes of an activation; zero for none.</summary>
    public required TimeSpan Crashes { get; init; }

    /// <summary>Activations that may live at once.</summary>
    public required int Activations { get; init; }

    /// <summary>How far a clock jumps.</summary>
    public required TimeSpan ClockJump { get; init; }

    public required bool Cancels { get; init; }

    /// <summary>Compensations fail until a person comes.</summary>
    public required bool Sticks { get; init; }

    public static SagaProfile Draw(Random random) =>
        new()
        {
            Definition = DrawDefinition(random),
            Rejections = random.Next(3) * 0.1,
            Failures = random.Next(4) * 0.15,
            LogErrors = random.Next(4) * 0.12,
            Crashes = random.Next(3) == 0 ? TimeSpan.Zero : TimeSpan.FromMilliseconds(random.Next(50, 800)),
            Activations = random.Next(1, 4),
            ClockJump = random.Next(2) == 0 ? TimeSpan.Zero : TimeSpan.FromSeconds(random.Next(1, 600)),
            Cancels = random.Next(2) == 0,
            Sticks = random.Next(3) == 0,
        };

    /// <summary>Returns the version that a saga has after these rows.</summary>
    public SagaDefinition DefinitionAfter(IEnumerable<ReadOnlyMemory<byte>> rows) =>
        SagaMove.FindVersion(rows) is { } version ? Later[version - 2] : Definition;

    /// <summary>
    /// Gives steps timers and conditions, and lets some go without an undo. Version 1 may have a path that finds
    /// nothing. Version 2 corrects it and adds a last step. Version 3 also adds a first one, so most sagas must refuse.
    /// </summary>
    public SagaProfile WithLaterFormat(Random random)
    {
        List<SagaStep> steps = [.. Definition.Steps.Select(step => Vary(step, random))];
        var wrong = random.Next(2 * steps.Count);
        var misspelled = JsonSerializer.SerializeToElement("$.input.absent");
        var last = Step("last", null, SagaStepKind.Retriable, null, null);
        var first = Step("first", "undo", SagaStepKind.Compensatable, null, null);
        return this with
        {
            Definition = Version(
                1,
                [.. steps.Select((step, i) => i == wrong ? step with { Input = misspelled } : step)]
            ),
            Later = [Version(2, [.. steps, last]), Version(3, [first, .. steps, last])],
        };

        SagaDefinition Version(int version, List<SagaStep> its) =>
            Valid(new(Definition.Name, version, its, Definition.Deadline) { Format = SagaDefinition.CurrentFormat });
    }

    private static SagaStep Vary(SagaStep step, Random random)
    {
        if (random.Next(3) == 0)
            step = step with { After = TimeSpan.FromMilliseconds(random.Next(1, 1_000)) };
        if (random.Next(3) == 0)
            step = step with
            {
                Condition = new() { Path = "$.input", Is = JsonSerializer.SerializeToElement(random.Next(2)) },
            };
        if (step.Kind == SagaStepKind.Compensatable && random.Next(3) == 0)
            step = step with { Compensation = null, NeedsUndo = false };
        return step with
        {
            IsOptional = step is not { NeedsUndo: true, Kind: not SagaStepKind.Retriable } && random.Next(2) == 0,
        };
    }

    private static SagaDefinition Valid(SagaDefinition definition) =>
        definition.FindProblems() is [var problem, ..] ? throw new InvalidOperationException(problem) : definition;

    private static SagaDefinition DrawDefinition(Random random)
    {
        var steps = new List<SagaStep>();
        var (before, after) = (random.Next(4), random.Next(3));
        var isGrouped = random.Next(2) == 0;
        for (var i = 0; i < before; i++)
            steps.Add(
                Step(
                    $"before{i}",
                    "undo",
                    SagaStepKind.Compensatable,
                    isGrouped ? "together" : null,
                    random.Next(6) == 0 ? $"signal{i}" : null
                )
            );
        if (before == 0 || random.Next(3) > 0)
            steps.Add(Step("pivot", random.Next(2) == 0 ? "undo" : null, SagaStepKind.Pivot, null, null));
        for (var i = 0; i < after; i++)
            steps.Add(Step($"after{i}", null, SagaStepKind.Retriable, isGrouped ? "then" : null, null));
        var definition = new SagaDefinition(
            "simulated",
            1,
            steps,
            random.Next(4) == 0 ? TimeSpan.FromSeconds(random.Next(1, 60)) : null
        );
        return Valid(definition);
    }

    private static SagaStep Step(string name, string? undo, SagaStepKind kind, string? group, string? signal) =>
        new(
            name,
            "simulated",
            "do",
            undo,
            kind,
            group,
            TimeSpan.FromMilliseconds(500),
            new SagaRetry(QuickPause, 2, QuickPause * 10, ForwardAttempts: 4, BackwardAttempts: 4),
            signal,
            JsonSerializer.SerializeToElement(name)
        );
}
