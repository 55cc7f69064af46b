namespace GrainDb.Client;

/// <summary>What else may happen while a transaction runs.</summary>
public enum Isolation
{
    /// <summary>
    /// The strictest isolation of the keyspaces that the transaction touches. Usually that is <see cref="Snapshot"/>.
    /// </summary>
    Default,

    /// <summary>Nobody else has changed a key that the transaction writes.</summary>
    Snapshot,

    /// <summary>
    /// Nobody else has changed a key that the transaction reads or writes. Take it if what you write depends on keys
    /// that you only read.
    /// </summary>
    Serializable,
}
