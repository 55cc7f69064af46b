namespace GrainDb.Providers;

/// <summary>A grain that a query has found.</summary>
/// <typeparam name="T">Type of the state.</typeparam>
[GenerateSerializer, Alias("graindb.stored-state`1")]
public sealed class StoredState<T>
{
    /// <summary>The grain; the default if its key is so long that it was stored as a hash.</summary>
    [Id(0)]
    public required GrainId Id { get; init; }

    /// <summary>Its state in the query's snapshot.</summary>
    [Id(1)]
    public required T State { get; init; }

    /// <summary>The ETag of that state.</summary>
    [Id(2)]
    public required string ETag { get; init; }
}
