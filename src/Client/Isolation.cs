namespace GrainDb.Client;

/// <summary>What else may happen while a transaction runs.</summary>
public enum Isolation
{
    /// <summary>
    /// <see cref="Serializable"/> for a transaction with a delegate. A <see cref="TransactionRequest"/>, whose checks
    /// hold at every level, takes the strictest <c>defaultIsolation</c> of its keyspaces.
    /// </summary>
    Default,

    /// <summary>
    /// Nobody else has changed a key that the transaction writes. A change of a key that it only reads goes unnoticed,
    /// so take this level only if the writes are still right after such a change.
    /// </summary>
    Snapshot,

    /// <summary>Nobody else has changed a key that the transaction reads or writes.</summary>
    Serializable,
}
