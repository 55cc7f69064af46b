using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs.Failover;
using GrainDb.Engine.Jobs.Keyspaces;
using GrainDb.Engine.Jobs.Successions;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Ring;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Outcomes;

/// <summary>
/// Lost writes as rows of <see cref="SystemKeyspaces.Lost"/>, which the first of them creates. All replicas give a
/// write the same keys, so it is listed once. Its value has a row of its own, because it may be as large as a row can
/// be. Keys, big-endian:
/// <code>
/// keyspace | u8 0 | u64 its creation | u64 inverted timestamp of the intent, or else of the version
///          | 16 bytes SHA-256 of the key | u8 kind
/// kind: 0 a version, as JSON; 1 its value; 2 an intent, as JSON; 3 its value. A version hides its intent.
/// </code>
/// The anchor of a transaction may be the only range that knows its commit. It stores the commit timestamp under
/// <c>u8 0 | transaction</c>, and the intents of such a transaction are listed as versions.
/// </summary>
internal sealed class LostWriteStore(
    CatalogCache catalog,
    MetaRequests requests,
    KeyspaceCatalog keyspaces,
    SystemTransactions transactions,
    IKeyValueStore keys,
    TimeProvider time
) : ILostWrites
{
    private const byte VersionKind = 0,
        IntentKind = 2;
    private const int RowsPerWrite = 4;
    private const int MaxBatchRows = 1000;
    private const int MaxBatchBytes = 1024 * 1024;

    private static readonly TimeSpan Retention = TimeSpan.FromDays(365);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    public async Task<long> AddAsync(
        FailoverRow failover,
        KeyspaceDescriptor keyspace,
        IEnumerable<LaterWrite> writes,
        CancellationToken cancellationToken
    )
    {
        var (batch, bytes, count) = (new List<TransactWrite>(), 0, 0L);
        foreach (var row in writes.SelectMany(write => RowsOf(failover, keyspace, write)))
        {
            if (batch.Count == MaxBatchRows || (batch.Count > 0 && bytes + row.Value.Length > MaxBatchBytes))
            {
                await StoreAsync(failover, batch, cancellationToken);
                (batch, bytes) = ([], 0);
            }

            batch.Add(new(SystemKeyspaces.Lost, row, Increment: null));
            bytes += row.Value.Length;
            count += row.Key.Span[^1] is VersionKind or IntentKind ? 1 : 0;
        }

        if (batch.Count > 0)
            await StoreAsync(failover, batch, cancellationToken);
        return count;
    }

    public async Task AddCommitsAsync(FailoverRow failover, Resolution[] commits, CancellationToken cancellationToken)
    {
        foreach (var batch in commits.Chunk(MaxBatchRows))
            await StoreAsync(failover, [.. batch.Select(RowOf)], cancellationToken);

        static TransactWrite RowOf(Resolution commit) =>
            new(
                SystemKeyspaces.Lost,
                Put(KeyOf(commit.Transaction), BigEndian(commit.CommitTimestamp.Value), contentType: ""),
                Increment: null
            );
    }

    /// <inheritdoc cref="IFailover.ListLostAsync"/>
    public async Task<LostWritePage> ListAsync(
        string keyspace,
        ReadOnlyMemory<byte> after,
        int limit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        // An old view may lack a failover, and the list would look complete.
        var budget = new TimeBudget(time, timeout);
        if (
            catalog.Current is not { Regions.Count: <= 1, Failovers.Count: 0 }
            && !await requests.TryRefreshAsync(budget.Left, cancellationToken)
        )
            throw new GrainDbException(
                catalog.CutOffFailure
                    ?? Failure.NotApplied(
                        ErrorCode.Unavailable,
                        "the catalog did not tell whether the keyspace was failed over; try again"
                    )
            );

        // The view comes before the rows: a node that it does not miss has stored all of its writes.
        if (catalog.Current is not { } snapshot || snapshot.FindActive(keyspace) is not { Failovers.Count: > 0 } map)
            return new([], Next: null, []);
        var missing = map
            .Failovers.SelectMany(failover => failover.Unlisted)
            .Where(name => snapshot.FindNode(name) is { State: not NodeState.Removed });
        var prefix = PrefixOf(map.Keyspace);
        byte[] start = after.IsEmpty ? prefix : [.. prefix, .. after.Span, byte.MaxValue];
        var query = new ScanQuery(
            start,
            ScanQuery.EndOfPrefix(prefix),
            Timestamp.Zero,
            Math.Min(KeyLimits.MaxScanLimit, RowsPerWrite * (limit + 1)),
            false,
            false,
            null
        );
        var (found, hasMore) = await ScanAsync(query, limit, budget, cancellationToken);
        return new(
            await DecideAsync(found.ConvertAll(Decode), budget, cancellationToken),
            hasMore ? found[^1][0].Key[prefix.Length..^1].ToArray() : null,
            [.. missing.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)]
        );
    }

    private static byte[] PrefixOf(KeyspaceDescriptor keyspace) =>
        [.. Encoding.UTF8.GetBytes(keyspace.Name), 0, .. BigEndian(keyspace.CreatedAt.Value)];

    private static byte[] KeyOf(TransactionId transaction)
    {
        var key = new byte[1 + TransactionId.Bytes];
        transaction.Write(key.AsSpan(1));
        return key;
    }

    private static KeyWrite Put(byte[] key, ReadOnlyMemory<byte> value, string contentType) =>
        new(key, WriteKind.Put, value, contentType, WriteCondition.None, Retention);

    private static byte[] BigEndian(ulong value)
    {
        var bytes = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, value);
        return bytes;
    }

    /// <summary>The value comes first, so that no description is stored without it.</summary>
    private static IEnumerable<KeyWrite> RowsOf(FailoverRow failover, KeyspaceDescriptor keyspace, LaterWrite later)
    {
        var write = later.Write;
        byte[] key =
        [
            .. PrefixOf(keyspace),
            .. BigEndian(~later.Logged.Value),
            .. SHA256.HashData(write.Key.Span)[..(LostWritePage.PositionBytes - sizeof(ulong))],
        ];
        var kind = write.IsUndecided ? IntentKind : VersionKind;
        var description = new Description(
            write.Key.ToArray(),
            write.Version.Value,
            write.Deleted,
            write.Transaction.ToString(),
            failover.Id,
            write.LeaseDigest
        );
        if (!write.Deleted)
            yield return Put([.. key, (byte)(kind + 1)], write.Value, write.ContentType);
        yield return Put(
            [.. key, kind],
            JsonSerializer.SerializeToUtf8Bytes(description, JsonSerializerOptions.Web),
            MetaRows.ContentType
        );
    }

    private static LostWrite Decode(List<ScanItem> rows)
    {
        var description = JsonSerializer.Deserialize<Description>(rows[0].Value.Span, JsonSerializerOptions.Web)!;
        var kind = rows[0].Key.Span[^1];
        var (contentType, value) =
            rows.Count > 1 && rows[1].Key.Span[^1] == kind + 1 ? (rows[1].ContentType, rows[1].Value) : ("", default);
        return new(description.Key, new(description.Version), description.Deleted, contentType, value)
        {
            Transaction = TransactionId.TryParse(description.Transaction, out var transaction)
                ? transaction
                : TransactionId.None,
            IsUndecided = kind == IntentKind,
            Failover = description.Failover,
            LeaseDigest = description.LeaseDigest,
        };
    }

    /// <summary>Turns intents into versions if their anchors have stored the commits.</summary>
    private async Task<LostWrite[]> DecideAsync(
        List<LostWrite> writes,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var undecided = writes.Where(write => write.IsUndecided).Select(write => write.Transaction).Distinct().ToList();
        var found = await Task.WhenAll(undecided.Select(each => FindCommitAsync(each, budget, cancellationToken)));
        var commits = undecided.Zip(found).ToDictionary();
        return
        [
            .. writes.Select(write =>
                write.IsUndecided && commits[write.Transaction] is { } commit
                    ? write with
                    {
                        Version = commit,
                        IsUndecided = false,
                    }
                    : write
            ),
        ];
    }

    private async Task<Timestamp?> FindCommitAsync(
        TransactionId transaction,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var key = KeyOf(transaction);
        var commit = await keys.ReadAsync(SystemKeyspaces.Lost, key, default, default, budget.Left, cancellationToken);
        if (commit.Failure is { } failure)
            throw new GrainDbException(failure);
        return commit.Found ? new Timestamp(BinaryPrimitives.ReadUInt64BigEndian(commit.Value.Span)) : null;
    }

    /// <summary>Returns the rows of each write, and whether more writes follow.</summary>
    private async Task<(List<List<ScanItem>> Found, bool HasMore)> ScanAsync(
        ScanQuery query,
        int limit,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var (found, bytes) = (new List<List<ScanItem>>(), 0L);
        var pages = keys.ScanPagesAsync(SystemKeyspaces.Lost, query, int.MaxValue, budget, cancellationToken);
        await foreach (var page in pages)
        {
            if (page.Failure is { } failure)
                return failure.Code == ErrorCode.KeyspaceNotFound ? ([], false) : throw new GrainDbException(failure);
            foreach (var row in page.Items)
            {
                if (found is [.., var last] && last[0].Key.Span[..^1].SequenceEqual(row.Key.Span[..^1]))
                    last.Add(row);
                else if (found.Count == limit || (found.Count > 0 && bytes >= KeyLimits.MaxScanPageBytes))
                    return (found, true);
                else if (row.Key.Span[^1] is VersionKind or IntentKind)
                    found.Add([row]);
                bytes += row.Value.Length;
            }
        }

        return (found, false);
    }

    private async Task StoreAsync(FailoverRow failover, List<TransactWrite> rows, CancellationToken cancellationToken)
    {
        // It gets readers like the other system keyspaces, so it is failed over with its home. The home of an earlier
        // failover may be lost by now.
        var home = catalog.Current is { Failovers: [.., var newest] } ? newest.To : failover.To;
        if (
            catalog.Current?.FindKeyspace(SystemKeyspaces.Lost) is var known
            && known is not { State: KeyspaceState.Active }
        )
            await keyspaces.EnsureAsync(
                known?.Keyspace
                    ?? SystemKeyspaces.LostKeyspace with
                    {
                        Regions = catalog.Current is { Regions.Count: > 1 } ? new() { Home = home } : null,
                    },
                cancellationToken
            );
        if (
            (
                await transactions.TransactAsync(
                    new TransactRequest { Writes = [.. rows] },
                    RequestTimeout,
                    cancellationToken
                )
            ).Failure is
            { } failure
        )
            throw new GrainDbException(failure);
    }

    private sealed record Description(
        byte[] Key,
        ulong Version,
        bool Deleted,
        string Transaction,
        string Failover,
        string? LeaseDigest
    );
}
