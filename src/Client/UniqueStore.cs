using GrainDb.Client.Core;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Core.Unique;
using GrainDb.Client.Wire;

namespace GrainDb.Client;

/// <summary>The reads and transactions of unique rules, on the keys of a client.</summary>
internal sealed class UniqueStore(IBackend backend, CancellationToken cancellationToken) : IUniqueStore
{
    public static RawValue ToValue(Blob value) => new(value.Bytes, value.MediaType);

    public static RawRow? ToRow(StoredRow? read) =>
        read is { } row ? new(ToValue(row.Value), row.Version, row.ExpiresAt is not null) : null;

    public static Blob ToBlob(RawValue value) => new(value.Bytes, value.MediaType);

    /// <summary>A key's keyspace as bytes, without the caller's rules, lease and level of reads.</summary>
    public Keyspace<Blob> KeyspaceOf(RawKey key) => new(backend, key.Keyspace, BlobFormat.Instance);

    public IBackend Backend => backend;

    public UniqueRegistry Registry => backend.UniqueRules;

    public static KeyChange ToChange(RawKey reservation, RawValue owner) =>
        new(new(reservation.Keyspace, new(reservation.Bytes)), ToBlob(owner), Ttl: null)
        {
            UniqueRules = owner.UniqueRule,
        };

    public IUniqueStore WithoutCancellation() => new UniqueStore(backend, CancellationToken.None);

    public Task<T> CallAsync<T>(Func<CancellationToken, Task<T>> call) => call(cancellationToken);

    public TransactionRequest ToRequest(UniquePlan plan)
    {
        var request = new TransactionRequest();
        foreach (var (key, version) in plan.Checks)
        {
            if (version is null)
                request.CheckExists(KeyspaceOf(key), new(key.Bytes), exists: false);
            else
                request.CheckVersion(KeyspaceOf(key), new(key.Bytes), version);
        }

        foreach (var (key, value) in plan.Writes)
        {
            if (value is null)
                request.Delete(KeyspaceOf(key), new(key.Bytes));
            else
                request.PutWithoutRules(KeyspaceOf(key), ToChange(key, value));
        }

        return request;
    }

    public KeyUpdate BeginRounds() => backend.BeginRounds(cancellationToken);

    public async Task<IReadOnlyList<RawRow?>> ReadAsync(IReadOnlyList<RawKey> keys)
    {
        if (keys is [var only])
            return
            [
                ToRow(
                    (
                        await backend.Keys.GetAsync(
                            KeyspaceOf(only).View,
                            new(only.Bytes),
                            asOf: null,
                            cancellationToken
                        )
                    ).Row
                ),
            ];
        var plan = new TransactionPlan(
            Checks: [],
            [.. keys.Select(key => new QualifiedKey(key.Keyspace, new(key.Bytes)))],
            Writes: []
        )
        {
            KeepsBytes = true,
        };
        return [.. (await backend.Transactions.TransactAsync(plan, cancellationToken)).Reads.Select(ToRow)];
    }

    public async Task<bool> TryCommitAsync(UniquePlan plan)
    {
        RunningDelegate.Current = null; // a rule can verify itself at its first use, also in a transaction's delegate
        return (await ToRequest(plan).SendAsync(backend, cancellationToken)).IsCommitted;
    }

    public string? CodeOf(Exception exception) => (exception as GrainDbException)?.Code;

    public Exception Refusal(string code, string detail, RawKey key) =>
        new GrainDbException(
            new Failure(code, Outcome.NotApplied, detail) { Keys = [new(key.Keyspace, new(key.Bytes))] }
        );

    public Exception Duplicate(UniqueValue refused, RawKey owner, string message) =>
        new DuplicateValueException(refused.Rule.Name, new(owner.Bytes), message) { Key = new(refused.Key.Bytes) };
}
