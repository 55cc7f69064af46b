using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Core.Unique;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Unique;

/// <summary>The reads and transactions of unique rules, over HTTP.</summary>
internal sealed class HttpUniqueStore(Transport transport, CancellationToken cancellationToken) : IUniqueStore
{
    public static RawValue ToValue(Blob value) => new(value.Bytes, value.MediaType);

    public static RawRow? ToRow(Entry<Blob>? entry) =>
        entry is null ? null : new(ToValue(entry.Value), entry.Version, entry.ExpiresAt is not null);

    public static Blob ToBlob(RawValue value) => new(value.Bytes, value.MediaType);

    /// <summary>A key's keyspace as bytes, without the caller's rules, lease and level of reads.</summary>
    public Keyspace<Blob> KeyspaceOf(RawKey key) => new(transport, key.Keyspace, new BlobFormat());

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
                request.Put(KeyspaceOf(key), new(key.Bytes), ToBlob(value));
        }

        return request;
    }

    public KeyUpdate BeginRounds() => UpdateRounds.Begin(transport, cancellationToken);

    public async Task<IReadOnlyList<RawRow?>> ReadAsync(IReadOnlyList<RawKey> keys)
    {
        if (keys is [var only])
            return [ToRow(await KeyspaceOf(only).ReadAsync(new(only.Bytes), cancellationToken))];
        var request = new TransactionRequest();
        foreach (var key in keys)
            request.Read(KeyspaceOf(key), new(key.Bytes));
        var result = await request.SendAsync(transport, cancellationToken);
        return [.. keys.Select(key => ToRow(result.Get(KeyspaceOf(key), new(key.Bytes))))];
    }

    public IAsyncEnumerable<RawKey> ScanKeysAsync(RawKey prefix) =>
        KeyspaceOf(prefix)
            .ScanKeysAsync(KeyRange.Prefix(new(prefix.Bytes)), cancellationToken)
            .Select(key => prefix with { Bytes = key.Bytes });

    public async Task<bool> TryCommitAsync(UniquePlan plan) =>
        (await ToRequest(plan).SendAsync(transport, cancellationToken)).IsCommitted;

    public string? CodeOf(Exception exception) => (exception as GrainDbException)?.Code;

    public Exception Refusal(string code, string detail, RawKey key) =>
        new GrainDbException(
            new Failure(code, Outcome.NotApplied, detail) { Keys = [new(key.Keyspace, new(key.Bytes))] }
        );

    public Exception Duplicate(UniqueValue refused, RawKey owner, string message) =>
        new DuplicateValueException(refused.Rule.Name, new(owner.Bytes), message) { Key = new(refused.Key.Bytes) };
}
