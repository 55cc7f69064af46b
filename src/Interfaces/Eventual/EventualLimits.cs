namespace GrainDb.Interfaces.Eventual;

/// <summary>Bounds of eventual keyspaces.</summary>
public static class EventualLimits
{
    /// <summary>Most siblings that a key can have after a write.</summary>
    public const int MaxSiblings = 32;

    /// <summary>
    /// Most bytes of all siblings that a key can have after a write. Merging can exceed it, because it adds the
    /// siblings of all replicas, each within this limit. They still fit into a record of the log.
    /// </summary>
    public const int MaxSiblingBytes = 4 << 20;

    /// <summary>Largest value, in bytes. The whole content of a data type counts as one value.</summary>
    public const int MaxValueBytes = 1 << 20;

    /// <summary>
    /// A key's state names every replica that ever coordinated a write of it. Beyond so many, a client's context adds
    /// none, and leaves out those whose writes are all superseded.
    /// </summary>
    public const int MaxActors = 128;

    /// <summary>Most bytes of an encoded context with up to <see cref="MaxActors"/> actors.</summary>
    public const int MaxContextBytes = 4096;

    /// <summary>The same for a set or map whose present entries are of more actors. It still fits a header.</summary>
    internal const int MaxLongContextBytes = 16 << 10;

    /// <summary>How far the newest timestamp in a context can be ahead of the coordinator's clock.</summary>
    public static readonly TimeSpan MaxContextAhead = TimeSpan.FromDays(1);
}
