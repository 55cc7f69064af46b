namespace GrainDb.Engine.Mvcc;

/// <summary>The result of one slice of garbage collection.</summary>
/// <param name="Examined">Examined versions.</param>
/// <param name="FreedKeys">Keys without any remaining version.</param>
/// <param name="FreedVersions">Removed versions.</param>
/// <param name="FreedBytes">Bytes of the removed keys and values.</param>
/// <param name="MovedBytes">Live bytes that were copied from sparse slab pages.</param>
/// <param name="PassComplete">
/// Whether the pass has ended. There is nothing more to do until the store or its threshold changes.
/// </param>
internal readonly record struct GcProgress(
    int Examined,
    int FreedKeys,
    int FreedVersions,
    long FreedBytes,
    long MovedBytes,
    bool PassComplete
)
{
    /// <summary>There was nothing to do.</summary>
    public static readonly GcProgress Nothing = new(0, 0, 0, 0, 0, PassComplete: true);
}
