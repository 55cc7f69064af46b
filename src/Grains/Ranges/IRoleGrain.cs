namespace GrainDb.Grains.Ranges;

/// <summary>The grain of a leadership or a replica, as its own node calls it.</summary>
[Alias("graindb.role")]
internal interface IRoleGrain : IGrainWithStringKey
{
    /// <summary>Does nothing more than any call does: it activates the grain.</summary>
    [Alias("activate")]
    Task ActivateAsync();
}
