namespace GrainDb.Grains.Placement;

/// <summary>
/// Tells in which region the grains of one type live. Each region is an Orleans cluster of its own, so a call for
/// another region must be sent there.
/// </summary>
internal interface IGrainHomes
{
    GrainType Type { get; }

    /// <summary>
    /// Returns a node of the grain's region (<see cref="LiveNodes.EntranceTo"/>); null for this region.
    /// </summary>
    /// <exception cref="PlacementUnavailableException">The region cannot be reached.</exception>
    string? NodeFor(GrainId grain);
}
