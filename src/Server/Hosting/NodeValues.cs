using GrainDb.Client.Core;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Server.Hosting;

/// <summary>The node in this silo, for packages that know only the client's assembly.</summary>
internal sealed class NodeValues(LocalDatabase db) : IPlainValues
{
    public bool IsMissingKeyspace(Exception failure) =>
        failure is GrainDbException { Failure.Code: ErrorCode.KeyspaceNotFound };

    public Task CreateKeyspaceAsync(string keyspace) => db.CreateKeyspaceAsync(keyspace);

    public async Task<List<byte[]>> ListAsync(string keyspace, string prefix) =>
        await db.Keyspace(keyspace).ScanAsync(prefix).Select(entry => entry.Value).ToListAsync();

    public async Task<bool> TryAddAsync(string keyspace, string key, byte[] value, TimeSpan? ttl) =>
        await db.Keyspace(keyspace).TryAddAsync(key, value, ttl) is not null;
}
