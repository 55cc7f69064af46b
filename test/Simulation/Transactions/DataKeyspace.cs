using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Simulation.Transactions;

/// <summary>The keyspace of the clients' keys.</summary>
internal static class DataKeyspace
{
    public const string Name = "simulated";

    public static KeyspaceDescriptor Descriptor { get; } =
        new() { Name = Name, Partitioning = KeyspacePartitioning.Range };
}
