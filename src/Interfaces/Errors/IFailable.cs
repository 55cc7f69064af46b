namespace GrainDb.Interfaces.Errors;

/// <summary>
/// The result of an operation, which may be a failure. Whoever retries or passes an operation on needs to know no more
/// of its result.
/// </summary>
/// <typeparam name="TSelf">The result itself.</typeparam>
public interface IFailable<out TSelf>
    where TSelf : IFailable<TSelf>?
{
    /// <summary>Why the operation failed; null when it succeeded.</summary>
    Failure? Failure { get; }

    /// <summary>The result of an operation that failed.</summary>
    static abstract TSelf Failed(Failure failure);
}
