using GrainDb.Providers.Rows;
using Orleans.Storage;

namespace GrainDb.Providers;

/// <summary>Settings of a grain storage. Its keyspace is <c>orleans-state</c> by default.</summary>
public sealed class GrainDbStorageOptions() : GrainDbProviderOptions("orleans-state"), IStorageProviderSerializerOptions
{
    /// <summary>
    /// How long earlier states can be read: 1 minute to 365 days, 10 minutes by default. It counts only when the
    /// provider creates the keyspace.
    /// </summary>
    public TimeSpan Retention
    {
        get => GivenRetention ?? RowTable.DefaultRetention;
        set => GivenRetention = value;
    }

    /// <summary>Turns states into bytes. By default it is that of the silo, which writes JSON.</summary>
    public IGrainStorageSerializer GrainStorageSerializer { get; set; } = null!;

    /// <summary>
    /// The name of another grain storage of this silo. A state that has no row here is copied from there when it is
    /// first read. Nobody may write to that storage any more.
    /// </summary>
    public string? MigrateFrom { get; set; }

    /// <summary>
    /// Whether a copy from <see cref="MigrateFrom"/> is refused if it does not read back as it was. True by default.
    /// </summary>
    public bool CheckCopies { get; set; } = true;

    internal TimeSpan? GivenRetention { get; private set; }
}
