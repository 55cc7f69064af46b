namespace GrainDb.Server.Steps;

/// <summary>
/// One call of <see cref="SagaSteps.AddSagaStep"/>. It is also the key of the class among the services.
/// </summary>
internal sealed record RegisteredStep(string Service, string Action, string? Compensation, Type Class)
{
    public bool IsTransactional => Class.IsAssignableTo(typeof(ITransactionalStep));

    /// <summary>Whether the class overrides the <c>UndoAsync</c> of its base.</summary>
    public bool HasUndo =>
        Array.Exists(Class.GetMethods(), method =>
            method.Name == nameof(IExternalStep.UndoAsync)
            && method.DeclaringType!.BaseType != typeof(StepHandler)
            && method.GetBaseDefinition().DeclaringType!.BaseType == typeof(StepHandler)
        );
}
