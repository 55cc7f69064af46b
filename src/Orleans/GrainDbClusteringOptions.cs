namespace GrainDb.Providers;

/// <summary>
/// Settings of the membership table. It needs a connection string. Its keyspace is <c>orleans-members</c> by default.
/// </summary>
public sealed class GrainDbClusteringOptions() : GrainDbProviderOptions("orleans-members");
