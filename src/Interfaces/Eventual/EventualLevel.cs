namespace GrainDb.Interfaces.Eventual;

/// <summary>How many replicas a request of an eventual keyspace waits for.</summary>
public enum EventualLevelKind : byte
{
    /// <summary>A majority.</summary>
    Quorum,

    /// <summary>One.</summary>
    One,

    /// <summary>Every one.</summary>
    All,

    /// <summary>A number (<c>r=n</c>, <c>w=n</c>).</summary>
    Count,

    /// <summary>A majority of the replicas in the region that was asked.</summary>
    Local,

    /// <summary>A majority of the replicas in every region.</summary>
    Each,
}

/// <summary>
/// How many replicas a request of an eventual keyspace waits for. Writes go to all replicas in any case, and so do
/// reads unless the level is local.
/// </summary>
/// <param name="Kind">The kind of level.</param>
/// <param name="Count">For <see cref="EventualLevelKind.Count"/>: at least 1.</param>
[GenerateSerializer, Immutable, Alias("graindb.eventual-level")]
public readonly record struct EventualLevel([property: Id(0)] EventualLevelKind Kind, [property: Id(1)] int Count)
{
    /// <summary>A majority.</summary>
    public static readonly EventualLevel Quorum;

    /// <summary>One.</summary>
    public static readonly EventualLevel One = new(EventualLevelKind.One, 0);

    /// <summary>Every one.</summary>
    public static readonly EventualLevel All = new(EventualLevelKind.All, 0);

    /// <summary>A majority in the region that was asked.</summary>
    public static readonly EventualLevel Local = new(EventualLevelKind.Local, 0);

    /// <summary>A majority in every region.</summary>
    public static readonly EventualLevel Each = new(EventualLevelKind.Each, 0);

    /// <summary>A number of replicas.</summary>
    public static EventualLevel Of(int count) => new(EventualLevelKind.Count, count);

    /// <summary>
    /// How many replicas are needed if the partition has <paramref name="replicas"/>; never more than that. For local
    /// and each, both numbers are those of one region.
    /// </summary>
    public int Needed(int replicas) =>
        Kind switch
        {
            EventualLevelKind.One => Math.Min(1, replicas),
            EventualLevelKind.All => replicas,
            EventualLevelKind.Count => Math.Min(Count, replicas),
            _ => (replicas / 2) + 1,
        };
}
