namespace GrainDb.Interfaces.Sagas;

/// <summary>An action of an HTTP service, which a definition of a saga can name.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Compensation">The action that undoes it; null for none.</param>
/// <param name="IsTransactional">Whether it commits the step's record with its own keys.</param>
public sealed record ServiceAction(string Name, string? Compensation, bool IsTransactional);

/// <summary>The actions of the HTTP services of sagas. Failures are <see cref="Errors.GrainDbException"/>s.</summary>
public interface IServiceActions
{
    /// <summary>Stores an action, or changes its compensation. Storing the same again changes nothing.</summary>
    Task RegisterAsync(string service, ServiceAction action, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>Lists the registered actions of a service, and those of the node's settings, by name.</summary>
    Task<IReadOnlyList<ServiceAction>> ListAsync(string service, TimeSpan timeout, CancellationToken cancellationToken);
}
