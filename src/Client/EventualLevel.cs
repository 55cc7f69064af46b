namespace GrainDb.Client;

/// <summary>
/// For how many replicas a request to an eventual keyspace waits. A write always goes to all of them.
/// </summary>
public enum EventualLevel
{
    /// <summary>
    /// A majority. A read sees every write of this level that was acknowledged before. The default, unless the keyspace
    /// names regions.
    /// </summary>
    Quorum,

    /// <summary>One. It works while any replica is up, but a read may miss what was just written.</summary>
    One,

    /// <summary>All of them.</summary>
    All,

    /// <summary>
    /// A majority in the region of the node that is asked. It works while that region is cut off. The default if the
    /// keyspace names regions.
    /// </summary>
    Local,

    /// <summary>A majority in every region. Then reads at <see cref="Local"/> see the write everywhere.</summary>
    Each,
}
