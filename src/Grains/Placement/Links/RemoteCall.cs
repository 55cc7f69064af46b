namespace GrainDb.Grains.Placement.Links;

/// <summary>A grain call on its way to another region.</summary>
/// <param name="Grain">The grain that is called.</param>
/// <param name="Interface">The interface through which it is called.</param>
/// <param name="Request">Method and arguments, as Orleans generated them.</param>
[GenerateSerializer, Immutable, Alias("graindb.far-call")]
internal sealed record RemoteCall(
    [property: Id(0)] GrainId Grain,
    [property: Id(1)] GrainInterfaceType Interface,
    [property: Id(2)] object Request
);
