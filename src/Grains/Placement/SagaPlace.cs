namespace GrainDb.Grains.Placement;

/// <summary>Key of the grain that runs a saga: <c>saga@node</c>. No saga's id contains the separator.</summary>
/// <param name="Saga">The saga's id.</param>
/// <param name="Node">The node to which the grain is pinned.</param>
internal readonly record struct SagaPlace(string Saga, string Node)
{
    private const char Separator = '@';

    /// <exception cref="FormatException">It is no such key.</exception>
    public static SagaPlace Parse(string key) =>
        key.Split(Separator, 2) is [{ Length: > 0 } saga, { Length: > 0 } node]
            ? new(saga, node)
            : throw new FormatException($"'{key}' is not SAGA{Separator}NODE");

    public GrainId ToGrainId() => GrainId.Create(GrainTypes.SagaActivation, $"{Saga}{Separator}{Node}");
}
