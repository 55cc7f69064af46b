namespace GrainDb.Client.Core;

/// <summary>
/// Bytes in strong keyspaces. A silo registers this for its own node, so that a package can use that node without a
/// dependency on Orleans. A failure is the <c>GrainDbException</c> of the client or of the node.
/// </summary>
internal interface IPlainValues
{
    bool IsMissingKeyspace(Exception failure);

    /// <summary>A strong keyspace that exists keeps its settings.</summary>
    Task CreateKeyspaceAsync(string keyspace);

    /// <summary>Reads the values of all keys with a prefix, as they are now.</summary>
    Task<List<byte[]>> ListAsync(string keyspace, string prefix);

    /// <returns>False if the key exists.</returns>
    Task<bool> TryAddAsync(string keyspace, string key, byte[] value, TimeSpan? ttl);
}
