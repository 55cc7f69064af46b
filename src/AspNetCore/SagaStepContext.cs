using GrainDb.Client;

namespace GrainDb.AspNetCore;

/// <summary>One call of a step that <c>MapSagaStep</c> has mapped.</summary>
/// <param name="sagaId">The saga's id.</param>
/// <param name="step">The step's name in the definition.</param>
/// <param name="services">The services of this run.</param>
/// <param name="cancellationToken">Ends with the call.</param>
public sealed class SagaStepContext(
    string sagaId,
    string step,
    IServiceProvider services,
    CancellationToken cancellationToken
)
{
    /// <summary>The saga's id.</summary>
    public string SagaId => sagaId;

    /// <summary>The step's name in the definition.</summary>
    public string Step => step;

    /// <summary>The application's services. Each run of a delegate has a scope of its own.</summary>
    public IServiceProvider Services => services;

    /// <summary>Is cancelled when the saga hangs up, such as after the step's <c>timeout</c>.</summary>
    public CancellationToken CancellationToken => cancellationToken;

    /// <summary>In a compensation, why the saga has turned back. Null in an action.</summary>
    public CompensationCause? Cause { get; init; }
}
