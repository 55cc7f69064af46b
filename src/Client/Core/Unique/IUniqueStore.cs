using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Transactions;

namespace GrainDb.Client.Core.Unique;

/// <summary>
/// What one call under a unique rule needs of the database: as keys of a client, or as a provider's rows. It has the
/// cancellation token of that call, and its failures are the exceptions of that caller.
/// </summary>
internal interface IUniqueStore
{
    /// <summary>Its calls go through <see cref="CallAsync"/>.</summary>
    IBackend Backend { get; }

    UniqueRegistry Registry { get; }

    /// <summary>The same store for work that outlasts the call.</summary>
    IUniqueStore WithoutCancellation();

    /// <summary>Gives a call of the client the token, and its failure the form of the caller's exceptions.</summary>
    Task<T> CallAsync<T>(Func<CancellationToken, Task<T>> call);

    /// <summary>Starts the time limit for the rounds of one write.</summary>
    KeyUpdate BeginRounds();

    /// <summary>Reads 1 to 1 000 keys at their leaders. Returns a row for each, or null, in their order.</summary>
    Task<IReadOnlyList<RawRow?>> ReadAsync(IReadOnlyList<RawKey> keys);

    /// <summary>Commits a plan without other writes. False if a check failed, so that nothing is written.</summary>
    Task<bool> TryCommitAsync(UniquePlan plan);

    /// <summary>The error code of a failure of the database; null for another exception.</summary>
    string? CodeOf(Exception exception);

    /// <summary>A failure of the database without any effect.</summary>
    Exception Refusal(string code, string detail, RawKey key);

    /// <summary>The caller's exception for a value that another key has.</summary>
    Exception Duplicate(UniqueValue refused, RawKey owner, string message);
}
