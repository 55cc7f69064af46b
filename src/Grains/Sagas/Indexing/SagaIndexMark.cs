using System.Text;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Grains.Sagas.Indexing;

/// <summary>The value of the row <see cref="SagaKeys.Indexed"/>.</summary>
internal static class SagaIndexMark
{
    /// <summary>
    /// The mark names the creation and the last forced failover of its keyspace. So it is void after a forced failover,
    /// and also where a node of 0.7.0 has restored it from a backup.
    /// </summary>
    public static byte[] Of(KeyspaceDescriptor keyspace) =>
        Encoding.UTF8.GetBytes(
            $$"""{"createdAt":"{{keyspace.CreatedAt}}","failedOverAt":"{{keyspace.FailedOverAt}}"}"""
        );
}
