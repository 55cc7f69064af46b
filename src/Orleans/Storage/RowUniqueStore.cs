using GrainDb.Client;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Core.Unique;
using GrainDb.Providers.Rows;
using GrainDb.Shared;

namespace GrainDb.Providers.Storage;

/// <summary>The reads and transactions of unique rules, on the rows of a grain storage. No state expires.</summary>
internal sealed class RowUniqueStore(RowTable table, CancellationToken cancellationToken) : IUniqueStore
{
    /// <summary>For the rounds of one write. Each call in them has the time limit of its database.</summary>
    private static readonly TimeSpan RoundsLimit = TimeSpan.FromSeconds(10);

    /// <summary>The grain of a state's row; the default if the row has only a hash of its key.</summary>
    public static GrainId GrainOf(RawKey row) =>
        row.Text.Split('/') is [_, var type, var key, _]
        && (RowKey.ReadPart(type), RowKey.ReadPart(key)) is ({ } typeBytes, { } keyBytes)
            ? new(new GrainType(typeBytes), new IdSpan(keyBytes))
            : default;

    public IBackend Backend => table.Database.Backend;

    public UniqueRegistry Registry => table.Database.Backend.UniqueRules;

    public IUniqueStore WithoutCancellation() => new RowUniqueStore(table, CancellationToken.None);

    public Task<T> CallAsync<T>(Func<CancellationToken, Task<T>> call) =>
        table.CallAsync(() => call(cancellationToken), cancellationToken);

    public IEnumerable<RowWrite> ToWrites(UniquePlan plan) =>
        plan
            .Checks.Select(check => table.Check(check.Key.Text, check.Value ?? RowVersion.Absent))
            .Concat(
                plan.Writes.Select(write =>
                    write.Value is { } value
                        ? table.Put(write.Key.Text, new(value.Bytes, value.MediaType)) with
                        {
                            UniqueRules = value.UniqueRule,
                        }
                        : table.Delete(write.Key.Text)
                )
            );

    /// <summary>Only its grain writes a state's row, so no transactions queue for it.</summary>
    public KeyUpdate BeginRounds() =>
        new(TimeProvider.System, RoundsLimit, pause => Task.Delay(pause, cancellationToken), claim: null);

    public async Task<IReadOnlyList<RawRow?>> ReadAsync(IReadOnlyList<RawKey> keys)
    {
        var texts = keys.Select(key => key.Text).ToList();
        var rows = await table.GetManyAsync(texts, cancellationToken);
        return texts.ConvertAll(key =>
            rows.TryGetValue(key, out var row)
                ? new RawRow(new(row.Value.Bytes, row.Value.MediaType), row.Version, Expires: false)
                : null
        );
    }

    public async Task<bool> TryCommitAsync(UniquePlan plan) =>
        await table.CommitAsync([.. ToWrites(plan)], cancellationToken) is not null;

    public string? CodeOf(Exception exception) => (exception as GrainDbStorageException)?.Code;

    public Exception Refusal(string code, string detail, RawKey key) =>
        new GrainDbStorageException(
            code,
            Outcome.NotApplied,
            ErrorText.Message(detail, code, Outcome.NotApplied, [key])
        );

    public Exception Duplicate(UniqueValue refused, RawKey owner, string message) =>
        new DuplicateStateException(refused.Rule.Name, GrainOf(owner), message) { Grain = GrainOf(refused.Key) };
}
