using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Transactions;

/// <summary>A keyspace and its ranges at one moment.</summary>
internal interface IKeyspaceRoutes
{
    /// <summary>The keyspace. Its name, family and partitioning never change.</summary>
    KeyspaceDescriptor Keyspace { get; }

    /// <summary>Its ranges in key order, without gaps.</summary>
    IReadOnlyList<RangeDescriptor> Ranges { get; }

    /// <summary>Returns the range of a routing key.</summary>
    RangeDescriptor Find(ReadOnlySpan<byte> routingKey);
}
