namespace GrainDb.Client;

/// <summary>A keyspace of the database.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Kind">What it stores.</param>
/// <param name="IsSystem">Whether it belongs to the database itself, so that programs cannot write to it.</param>
public sealed record KeyspaceInfo(string Name, KeyspaceKind Kind, bool IsSystem);
