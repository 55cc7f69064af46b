namespace GrainDb.Interfaces.Transactions;

/// <summary>The isolation of a transaction.</summary>
public enum IsolationLevel : byte
{
    /// <summary>
    /// All reads see one snapshot. If two transactions write the same key, the first to commit wins. Write skew is
    /// possible.
    /// </summary>
    Snapshot,

    /// <summary>
    /// As if transactions ran one after the other. Also fails if anything that the transaction read has changed.
    /// </summary>
    Serializable,
}
