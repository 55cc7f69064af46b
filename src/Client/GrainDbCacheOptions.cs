namespace GrainDb.Client;

/// <summary>Settings of the distributed cache.</summary>
public sealed class GrainDbCacheOptions
{
    /// <summary>
    /// A keyspace of the kind <see cref="KeyspaceKind.Siblings"/>; by default <c>cache</c>, which every database has.
    /// </summary>
    public string Keyspace { get; set; } = "cache";

    /// <summary>Stands before every key, so that several programs can share the keyspace.</summary>
    public string Prefix { get; set; } = "";

    /// <summary>
    /// Timeout of one call of the cache with all its requests, from 1 ms to 60 s; 2 s by default. After the database
    /// failed to respond, calls throw at once, except for one trial a second.
    /// </summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>The name of a keyed client; null for the program's only one.</summary>
    public string? ClientKey { get; set; }
}
