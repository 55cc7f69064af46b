using GrainDb.Client;
using GrainDb.Client.Core;
using GrainDb.Simulation.Claims;

namespace GrainDb.Benchmarks.Claims;

/// <summary>The callers of a mix on the .NET client, over HTTP or in a silo.</summary>
internal sealed class ClientProgram(GrainDbClient client, bool usesClaims) : IMixProgram
{
    private readonly Dictionary<string, Keyspace<long>> _keyspaces = CallerMix.Keyspaces.ToDictionary(
        name => name,
        client.Keyspace<long>
    );

    public Task<bool> TransactAsync(
        Func<IMixTransaction, Task> work,
        MixKey[] named,
        bool isSerializable,
        CancellationToken cancellationToken
    ) =>
        CommitsAsync(
            client.TransactAsync(
                txn => work(new Attempt(_keyspaces, txn, cancellationToken)),
                new()
                {
                    Isolation = isSerializable ? Isolation.Serializable : Isolation.Snapshot,
                    Claim = [.. named.Select(key => new QualifiedKey(key.Keyspace, key.Key))],
                    UseClaims = usesClaims,
                },
                cancellationToken
            )
        );

    public async Task<bool> UpdateAsync(MixKey key, Func<long, long> change, CancellationToken cancellationToken)
    {
        var keys = _keyspaces[key.Keyspace];
        if (usesClaims)
            return await CommitsAsync(
                keys.UpdateAsync(key.Key, found => change(found?.Value ?? 0), null, cancellationToken)
            );
        for (var mismatches = 0; ; mismatches++)
        {
            var version = await keys.GetAsync(key.Key, cancellationToken) is { } found
                ? await keys.TryUpdateAsync(key.Key, change(found.Value), found.Version, null, cancellationToken)
                : await keys.TryAddAsync(key.Key, change(0), null, cancellationToken);
            if (version is not null)
                return true;
            await Task.Delay(Backoff.After(mismatches), cancellationToken);
        }
    }

    public Task<bool> PutAsync(MixKey key, long value) =>
        CommitsAsync(_keyspaces[key.Keyspace].PutAsync(key.Key, value));

    public async Task<long?> GetAsync(MixKey key) => (await _keyspaces[key.Keyspace].GetAsync(key.Key))?.Value ?? 0;

    /// <summary>Any other failure than a lost race ends the benchmark.</summary>
    private static async Task<bool> CommitsAsync(Task call)
    {
        try
        {
            await call;
            return true;
        }
        catch (GrainDbException lost) when (lost.Code is "txn_conflict" or "version_mismatch")
        {
            return false;
        }
    }

    private sealed class Attempt(
        Dictionary<string, Keyspace<long>> keyspaces,
        Transaction txn,
        CancellationToken cancellationToken
    ) : IMixTransaction
    {
        public async Task<long> GetAsync(MixKey key) =>
            (await txn.GetAsync(keyspaces[key.Keyspace], key.Key, cancellationToken))?.Value ?? 0;

        public Task PutAsync(MixKey key, long value) =>
            txn.PutAsync(keyspaces[key.Keyspace], key.Key, value, null, cancellationToken);
    }
}
