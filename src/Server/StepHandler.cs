namespace GrainDb.Server;

/// <summary>
/// A step of sagas, as <see cref="SagaSteps.AddSagaStep"/> takes it. Derive from
/// <see cref="TransactionalStep{TInput, TOutput}"/> or <see cref="ExternalStep{TInput, TOutput}"/>.
/// </summary>
public abstract class StepHandler
{
    private protected StepHandler() { }

    private protected NotSupportedException NoUndo() => new($"{GetType().Name} does not override UndoAsync");
}
