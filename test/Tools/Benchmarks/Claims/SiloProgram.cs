using GrainDb.Client.Core;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;
using GrainDb.Server;
using GrainDb.Simulation.Claims;
using ErrorCode = GrainDb.Interfaces.Errors.ErrorCode;

namespace GrainDb.Benchmarks.Claims;

/// <summary>The callers of a mix in a silo that is a node.</summary>
internal sealed class SiloProgram(LocalDatabase database, bool usesClaims) : IMixProgram
{
    private readonly Dictionary<string, LocalKeyspace<long>> _keyspaces = CallerMix.Keyspaces.ToDictionary(
        name => name,
        database.Keyspace<long>
    );

    public Task<bool> TransactAsync(
        Func<IMixTransaction, Task> work,
        MixKey[] named,
        bool isSerializable,
        CancellationToken cancellationToken
    ) =>
        CommitsAsync(
            (usesClaims ? database : database.WithoutClaims()).TransactAsync(
                named.Select(key => (key.Keyspace, key.Key)),
                txn => work(new Attempt(_keyspaces, txn)),
                isSerializable ? IsolationLevel.Serializable : IsolationLevel.Snapshot,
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
        catch (GrainDbException lost)
            when (lost.Failure.Code is ErrorCode.TransactionConflict or ErrorCode.VersionMismatch)
        {
            return false;
        }
    }

    private sealed class Attempt(Dictionary<string, LocalKeyspace<long>> keyspaces, LocalTransaction txn)
        : IMixTransaction
    {
        public async Task<long> GetAsync(MixKey key) =>
            (await txn.GetAsync(keyspaces[key.Keyspace], key.Key))?.Value ?? 0;

        public Task PutAsync(MixKey key, long value) => txn.PutAsync(keyspaces[key.Keyspace], key.Key, value);
    }
}
