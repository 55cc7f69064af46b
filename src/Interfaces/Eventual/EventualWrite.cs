namespace GrainDb.Interfaces.Eventual;

/// <summary>What a write of an eventual key does.</summary>
public enum EventualWriteKind : byte
{
    /// <summary>Stores a value.</summary>
    Put,

    /// <summary>Stores a tombstone.</summary>
    Delete,

    /// <summary>Carries out an operation on a data type.</summary>
    Operate,
}

/// <summary>A write of one eventual key, as the coordinator receives it.</summary>
[GenerateSerializer, Immutable, Alias("graindb.eventual-write")]
public sealed record EventualWrite
{
    /// <summary>The user's key.</summary>
    [Id(0)]
    public required ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>What it does.</summary>
    [Id(1)]
    public required EventualWriteKind Kind { get; init; }

    /// <summary>The value of a put.</summary>
    [Id(2)]
    public ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>
    /// Media type of the value, at most <see cref="Keys.KeyLimits.MaxContentTypeBytes"/> ASCII bytes; empty for none.
    /// </summary>
    [Id(3)]
    public string ContentType { get; init; } = "";

    /// <summary>
    /// The context that a read returned to the client. Without it a put adds a sibling, under policies that keep
    /// siblings, and a deletion or removal affects everything that the coordinating replica knows.
    /// </summary>
    [Id(4)]
    public ReadOnlyMemory<byte> Context { get; init; }

    /// <summary>How long after the write the value expires; null for never.</summary>
    [Id(5)]
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>The operation, for <see cref="EventualWriteKind.Operate"/>.</summary>
    [Id(6)]
    public CrdtOperation? Operation { get; init; }

    /// <summary>
    /// When the value expires; zero where <see cref="TimeToLive"/> decides. That then has the time that is left.
    /// </summary>
    [Id(7)]
    public Keys.Timestamp ExpiresAt { get; init; }

    /// <inheritdoc cref="Keys.WriteOptions.NotAfter"/>
    [Id(8)]
    public Keys.Timestamp NotAfter { get; init; }
}
