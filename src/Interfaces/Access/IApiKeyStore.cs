using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Access;

/// <summary>
/// The API keys of the database. Asynchronous methods throw <see cref="Errors.GrainDbException"/> if the catalog
/// does not answer.
/// </summary>
internal interface IApiKeyStore
{
    /// <summary>
    /// How long ago this node's copy was last certain to be complete. It may lack a revocation of this time.
    /// </summary>
    TimeSpan Age { get; }

    /// <summary>Finds a key in this node's copy, which is about a second old while the catalog answers.</summary>
    ApiKey? Find(string id);

    /// <summary>Whether an interactive transaction belongs to the key with this id.</summary>
    bool Owns(string id, TransactionId transaction);

    /// <summary>Updates this node's copy, and returns all keys.</summary>
    Task<IReadOnlyList<ApiKey>> RefreshAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Stores a key, unless the stored keys match <paramref name="unless"/>. A repetition has no further effect.
    /// The same write removes keys that expired a week ago, and the next of the expired ones if that admits the key.
    /// </summary>
    /// <returns>Whether the key is stored.</returns>
    Task<bool> TryAddAsync(ApiKey key, Func<IReadOnlyList<ApiKey>, bool> unless, CancellationToken cancellationToken);

    /// <summary>
    /// Stores the key of <c>graindb init</c>, once in the life of the database. So a repetition does not undo a
    /// revocation.
    /// </summary>
    /// <returns>False if the key was revoked.</returns>
    Task<bool> TryAddFirstAsync(ApiKey key, CancellationToken cancellationToken);

    /// <returns>The removed key; null if there was none.</returns>
    Task<ApiKey?> RemoveAsync(string id, CancellationToken cancellationToken);
}
