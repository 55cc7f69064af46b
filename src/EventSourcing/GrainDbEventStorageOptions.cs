using Orleans.Storage;

namespace GrainDb.Providers;

/// <summary>Settings of an event storage. Its keyspace is <c>orleans-events</c> by default.</summary>
public sealed class GrainDbEventStorageOptions()
    : GrainDbProviderOptions("orleans-events"),
        IStorageProviderSerializerOptions
{
    /// <summary>
    /// After how many events a grain stores its state as a snapshot: 1 000 by default. With 0, grains neither write
    /// nor read snapshots.
    /// </summary>
    public int SnapshotEvery { get; set; } = 1000;

    /// <summary>
    /// Grains ignore the snapshots of any other version. A change of the code that applies events has that
    /// effect by itself, so change this only for what lies outside that code, such as a library or a setting.
    /// </summary>
    public int SnapshotVersion { get; set; }

    /// <summary>Turns events and snapshots into bytes. By default it is that of the silo, which writes JSON.</summary>
    public IGrainStorageSerializer GrainStorageSerializer { get; set; } = null!;

    /// <summary>Whether an event is refused if it does not read back as it was. True by default.</summary>
    /// <remarks>
    /// The comparison leaves out members with <c>[NonSerialized]</c>, <c>[JsonIgnore]</c> or <c>[IgnoreDataMember]</c>.
    /// It includes a private field if that has an <c>[Id]</c>, is a read-only value or string, or changes what a
    /// property returns. It assumes that other private fields are caches. In an event that is copied from an old
    /// storage, it includes every member with an <c>[Id]</c>.
    /// </remarks>
    public bool CheckEvents { get; set; } = true;

    /// <summary>
    /// The name of a grain storage in which Orleans' <c>LogStorage</c> has kept the events. A grain copies its log at
    /// its first activation, from there or from its own grain storage. Nobody may write to those logs any more.
    /// </summary>
    public string? MigrateFrom { get; set; }
}
