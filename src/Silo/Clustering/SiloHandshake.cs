namespace GrainDb.Silo.Clustering;

/// <summary>
/// The first message that a silo sends on a connection, Orleans' <c>ConnectionPreamble</c>. That type is internal to
/// Orleans, so this one reads the same member by its id: the silo's address with its generation.
/// </summary>
[GenerateSerializer]
internal sealed class SiloHandshake
{
    [Id(2)]
    public SiloAddress? Silo { get; set; }
}
