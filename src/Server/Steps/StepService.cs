using System.Collections.Frozen;
using System.Text.Json;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Node;
using GrainDb.Grains.Sagas;
using GrainDb.Grains.Sagas.Participants;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Server.Steps;

/// <summary>The application's steps that share the name of a service.</summary>
internal sealed class StepService : ISagaService
{
    private readonly FrozenDictionary<string, RegisteredStep> _steps;
    private readonly StepRunner _runner;
    private readonly CallRecords _records;
    private readonly string _node;

    public StepService(
        string name,
        IEnumerable<RegisteredStep> steps,
        StepRunner runner,
        CallRecords records,
        NodeOptions node
    )
    {
        (Name, _runner, _records, _node) = (name, runner, records, node.Name);
        _steps = steps
            .Where(step => step.Service == name)
            .ToFrozenDictionary(step => step.Action, StringComparer.Ordinal);
        Actions = _steps.ToFrozenDictionary(step => step.Key, step => step.Value.Compensation, StringComparer.Ordinal);
    }

    public string Name { get; }

    public IReadOnlyDictionary<string, string?> Actions { get; }

    public SagaCallKind KindOf(SagaStep step) =>
        _steps.GetValueOrDefault(step.Action) is { IsTransactional: true }
            ? SagaCallKind.Transactional
            : SagaCallKind.External;

    /// <remarks>
    /// In the thread pool, because the caller is the saga's grain, and the application's code may block.
    /// </remarks>
    public Task<SagaCallResult> CallAsync(SagaCall call, CancellationToken cancellationToken) =>
        _steps.GetValueOrDefault(call.Undoes ?? call.Action) is { } step
        && (!call.IsUndo || step.Compensation == call.Action)
            ? Task.Run(() => _runner.RunAsync(step, call, cancellationToken), cancellationToken)
            : Task.FromResult(call.MissingOn(_node, Name));

    public Task<string?> SettleAsync(
        SagaCall call,
        bool isDone,
        JsonElement output,
        CancellationToken cancellationToken
    ) => _records.SettleAsync(call, isDone, output, cancellationToken);

    public Task<Failure?> ForgetAsync(
        IReadOnlyList<(string Saga, string Step)> steps,
        Timestamp cutoff,
        CancellationToken cancellationToken
    ) => _records.ForgetAsync(steps, cutoff, cancellationToken);
}
