using GrainDb.Client;
using GrainDb.Client.Core;

namespace GrainDb.DataProtection;

/// <summary>The database over HTTP.</summary>
internal sealed class ClientValues(GrainDbClient client) : IPlainValues
{
    public bool IsMissingKeyspace(Exception failure) => failure is GrainDbException { Code: "keyspace_not_found" };

    public Task CreateKeyspaceAsync(string keyspace) => client.CreateKeyspaceAsync(keyspace);

    public async Task<List<byte[]>> ListAsync(string keyspace, string prefix) =>
        await client
            .Keyspace(keyspace)
            .ScanAsync(KeyRange.Prefix(prefix))
            .Select(entry => entry.Value.Bytes.ToArray())
            .ToListAsync();

    public async Task<bool> TryAddAsync(string keyspace, string key, byte[] value, TimeSpan? ttl) =>
        await client.Keyspace(keyspace).TryAddAsync(key, value, ttl) is not null;
}
