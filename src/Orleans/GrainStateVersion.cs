namespace GrainDb.Providers;

/// <summary>One write or clear of a grain's state.</summary>
/// <typeparam name="T">Type of the state.</typeparam>
[GenerateSerializer, Alias("graindb.state-version`1")]
public sealed class GrainStateVersion<T>
{
    /// <summary>The state; the type's default after a clear.</summary>
    [Id(0)]
    public T? State { get; init; }

    /// <summary>Whether this version cleared the state.</summary>
    [Id(1)]
    public bool IsCleared { get; init; }

    /// <summary>The version.</summary>
    [Id(2)]
    public required string ETag { get; init; }

    /// <summary>When it was committed, by the database's clock.</summary>
    [Id(3)]
    public DateTimeOffset Time { get; init; }
}
