namespace GrainDb.Interfaces.Keyspaces;

/// <summary>
/// The keyspaces as this node knows them. The API needs the family of a keyspace before it can parse a data request.
/// </summary>
public interface IKeyspaceDirectory
{
    /// <summary>
    /// Finds a keyspace in this node's copy of the catalog. If the name is not there, the node fetches the catalog
    /// first. For a moment after a keyspace was deleted and created again, this can return the old one. That is
    /// safe: each store refuses keyspaces of the other family.
    /// </summary>
    /// <param name="name">Its name.</param>
    /// <param name="timeout">Limit for the fetch.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    /// <returns>Null when there is none.</returns>
    /// <exception cref="Errors.GrainDbException">
    /// This node does not know the name and could not read the catalog. Nothing was applied.
    /// </exception>
    ValueTask<KeyspaceDescriptor?> FindAsync(string name, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>Returns a keyspace's ranges from this node's copy of the catalog; null if that has none.</summary>
    /// <param name="name">Its name.</param>
    KeyspaceLayout? FindLayout(string name);

    /// <summary>
    /// Returns the answer to a repeated write if a keyspace of this name was deleted so recently that it may have taken
    /// the write's idempotency key with it; otherwise null.
    /// </summary>
    /// <param name="name">The name of the keyspace that the write has not found.</param>
    Errors.Failure? FindLostKeys(string name);
}
