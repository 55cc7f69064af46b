namespace GrainDb.Engine.Routing;

/// <summary>What a request may do, which decides whether <see cref="RangeRouter"/> repeats it.</summary>
internal enum RequestKind
{
    /// <summary>It can be repeated after any attempt. It waits for an election.</summary>
    Read,

    /// <summary>A read for replicas only, which waits for no election.</summary>
    ReplicaRead,

    /// <summary>A step of a transaction. After an attempt without an answer, its coordinator decides.</summary>
    Step,

    /// <summary>A plain write. The range recognizes a repetition by its id or its idempotency key.</summary>
    Write,

    /// <summary>
    /// A write of the catalog. It needs no view, and its caller decides whether to wait for an election.
    /// </summary>
    CatalogWrite,
}
