namespace GrainDb.Grains.Placement;

/// <summary>No live node may host the grain: certainly nothing was sent to it.</summary>
[GenerateSerializer, Alias("graindb.placement-unavailable")]
public sealed class PlacementUnavailableException(string message) : Exception(message)
{
    /// <summary>Whether the grain lives in a region of which no node answers.</summary>
    [Id(0)]
    public bool IsRegionUnreachable { get; private init; }

    /// <summary>
    /// Whether the grain has a live node that this Orleans cluster cannot use. That lasts a moment, as when a range
    /// moves to another region.
    /// </summary>
    [Id(1)]
    public bool IsElsewhere { get; private init; }

    internal static PlacementUnavailableException Elsewhere(string message) => new(message) { IsElsewhere = true };

    internal static PlacementUnavailableException OfRegion(string region) =>
        new($"no node of region {region} responds") { IsRegionUnreachable = true };
}
