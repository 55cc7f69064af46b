namespace GrainDb.Providers;

/// <summary>Settings of a stream provider. Its keyspace is <c>orleans-streams</c> by default.</summary>
public sealed class GrainDbStreamOptions() : GrainDbProviderOptions("orleans-streams");
