namespace GrainDb.Interfaces.Sagas;

/// <summary>A request to start a saga.</summary>
/// <param name="Id">Unique among the stored sagas; see <see cref="SagaId"/>.</param>
/// <param name="Definition">Name of its definition.</param>
/// <param name="Version">Its version; null for the newest one now.</param>
/// <param name="Input">The saga's input: any JSON as UTF-8, at most 64 KiB.</param>
[GenerateSerializer, Immutable, Alias("graindb.saga-start")]
public sealed record SagaStart(
    [property: Id(0)] string Id,
    [property: Id(1)] string Definition,
    [property: Id(2)] int? Version,
    [property: Id(3)] ReadOnlyMemory<byte> Input
)
{
    /// <summary>
    /// Tells a node of 0.7.0 that an existing saga with this id is the same start, even if it has another version.
    /// Later nodes always decide so. The store sets it.
    /// </summary>
    [Id(5)]
    public bool IsSameOnAnyVersion { get; init; }

    /// <summary>Whether a later version is used in place of this one, if it comes with the saga's node.</summary>
    [Id(6)]
    public bool PrefersLaterBuiltIn { get; init; }

    /// <summary>The trace of the request (W3C <c>traceparent</c>); null for none. The store fills it in.</summary>
    [Id(4)]
    public string? TraceParent { get; init; }
}
