namespace GrainDb.Engine.Eventual;

/// <summary>Times and limits of eventual keyspaces. They are the same on every node of a cluster.</summary>
internal sealed record EventualOptions
{
    /// <summary>The defaults.</summary>
    public static readonly EventualOptions Default = new();

    /// <summary>
    /// How often a coordinator reads again and sends a newer state if a replica refuses the epoch as too old.
    /// </summary>
    public int MaxRefreshes { get; init; } = 3;

    /// <summary>The most nodes of a tree in one request.</summary>
    public int MaxTreeNodes { get; init; } = 256;

    /// <summary>The most bytes of keys in one page of leaves.</summary>
    public int MaxLeafBytes { get; init; } = 64 << 10;

    /// <summary>
    /// The most bytes of states in one message of an exchange or a handoff. A single larger state is sent alone.
    /// </summary>
    public int MaxBatchBytes { get; init; } = 256 << 10;

    /// <summary>
    /// The most bytes of states that wait for one node or are on their way to it. Hints and comparisons deliver the
    /// rest.
    /// </summary>
    public long MaxWaitingBytes { get; init; } = 64 << 20;

    /// <summary>The rate of one exchange or one handoff.</summary>
    public int BytesPerSecond { get; init; } = 8 << 20;

    /// <summary>
    /// The minimum age at which a round collects a tombstone. By then it has normally reached all replicas.
    /// </summary>
    public TimeSpan TombstoneAge { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>How often a replica that has changed is compared with the others.</summary>
    public TimeSpan CompareInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The pause between two rounds of a partition that collect tombstones.</summary>
    public TimeSpan RoundInterval { get; init; } = TimeSpan.FromMinutes(1);
}
