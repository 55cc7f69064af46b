using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Core.Unique;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using GrainDb.Interfaces.Values;

namespace GrainDb.Server.Unique;

/// <summary>The reads and transactions of unique rules, through the node in this silo.</summary>
internal sealed class NodeUniqueStore(NodeAccess node, CancellationToken cancellationToken) : IUniqueStore
{
    public static RawRow? ToRow(ReadResult read) =>
        read.Found
            ? new(new(read.Value, read.ContentType), $"{read.Version}", !read.ExpiresAt.GetValueOrDefault().IsZero)
            : null;

    public static KeyWrite ToWrite(RawKey key, RawValue? value) =>
        new(
            key.Bytes,
            value is null ? WriteKind.Delete : WriteKind.Put,
            value?.Bytes ?? default,
            value?.MediaType ?? "",
            WriteCondition.None,
            TimeToLive: null
        );

    public static Timestamp ToVersion(string version) => new(Convert.ToUInt64(version, 16));

    /// <summary>The transaction that commits a plan together with the caller's writes.</summary>
    public TransactRequest ToRequest(UniquePlan plan, IEnumerable<TransactWrite> writes) =>
        RepeatedTransaction.WithKey(
            node,
            new()
            {
                Checks =
                [
                    .. plan.Checks.Select(check => new TransactCheck(
                        check.Key.Keyspace,
                        check.Key.Bytes,
                        check.Value is null ? CheckKind.NotExists : CheckKind.VersionEquals,
                        check.Value is null ? Timestamp.Zero : ToVersion(check.Value),
                        Value: default
                    )),
                ],
                Writes =
                [
                    .. writes,
                    .. plan.Writes.Select(write => new TransactWrite(
                        write.Key.Keyspace,
                        ToWrite(write.Key, write.Value),
                        Increment: null
                    )),
                ],
            }
        );

    public KeyUpdate BeginRounds() => LocalClaims.BeginRounds(node, cancellationToken);

    public async Task<IReadOnlyList<RawRow?>> ReadAsync(IReadOnlyList<RawKey> keys)
    {
        if (keys is [var only])
            return [ToRow(await node.ReadAsync(only.Keyspace, only.Bytes.ToArray(), cancellationToken))];
        var reads = keys.Select(key => new TransactRead(key.Keyspace, key.Bytes, IsScan: false, End: null, Limit: 0));
        var result = await KeyspaceOf(keys[0]).TransactAsync(new() { Reads = [.. reads] }, cancellationToken);
        return
        [
            .. result.Reads.Select(read =>
                read.Item is { } row
                    ? new RawRow(new(row.Value, row.ContentType), $"{row.Version}", !row.ExpiresAt.IsZero)
                    : null
            ),
        ];
    }

    public IAsyncEnumerable<RawKey> ScanKeysAsync(RawKey prefix) =>
        KeyspaceOf(prefix)
            .ReadPagesAsync(KeyText.FirstPage(prefix.Text) with { KeysOnly = true }, cancellationToken)
            .SelectMany(page => page.Items)
            .Select(row => prefix with { Bytes = row.Key });

    public async Task<bool> TryCommitAsync(UniquePlan plan) =>
        (await KeyspaceOf(plan.Checks.Keys.First()).TransactAsync(ToRequest(plan, []), cancellationToken)).Committed;

    public string? CodeOf(Exception exception) => (exception as GrainDbException)?.Code;

    public Exception Refusal(string code, string detail, RawKey key) =>
        new GrainDbException(
            Failure.NotApplied(
                Enum.GetValues<ErrorCode>().First(each => GrainDbException.NameOf(each) == code),
                detail
            ) with
            {
                Keys = [new(key.Keyspace, key.Bytes)],
            }
        );

    public Exception Duplicate(UniqueValue refused, RawKey owner, string message) =>
        new DuplicateValueException(refused.Rule.Name, owner.Text, message) { Key = refused.Key.Text };

    private LocalKeyspace<byte[]> KeyspaceOf(RawKey key) => new LocalDatabase(node).Keyspace(key.Keyspace);
}
