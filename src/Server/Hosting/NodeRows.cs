using System.Runtime.CompilerServices;
using GrainDb.Grains.Hosting;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;
using GrainDb.Providers;
using GrainDb.Providers.Rows;
using Microsoft.Extensions.DependencyInjection;
using Blob = GrainDb.Client.Blob;

namespace GrainDb.Server.Hosting;

/// <summary>
/// The rows of Orleans' providers, through the node in this silo. Values are copied both ways, because the node shares
/// its memory with all readers.
/// </summary>
internal sealed class NodeRows(IServiceProvider services, NodeOptions options) : IOwnNodeRows
{
    public int? HttpPort => options.HttpEndpoint is { } url ? new Uri(url).Port : null;

    /// <summary>Resolved late: Orleans makes its providers before the services on which the node depends.</summary>
    private NodeAccess Node => field ??= services.GetRequiredService<NodeAccess>();

    public Task CreateKeyspaceAsync(string keyspace, TimeSpan retention, CancellationToken cancellationToken) =>
        ChangeAsync(
            () =>
                new LocalDatabase(Node).CreateKeyspaceAsync(
                    new KeyspaceDescriptor { Name = keyspace, Retention = retention },
                    cancellationToken
                ),
            cancellationToken
        );

    public async ValueTask<Row?> GetAsync(
        string keyspace,
        string key,
        string? asOf,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var read = await Node.ReadAsync(
                keyspace,
                KeyText.Encode(key),
                asOf is null ? Timestamp.Zero : Parse(asOf),
                cancellationToken
            );
            return read.Found ? new(key, new(read.Value.ToArray(), read.ContentType), read.Version.ToString()) : null;
        }
        catch (GrainDbException exception)
        {
            throw Translate(exception);
        }
    }

    public async Task<IEnumerable<Row>> GetManyAsync(
        string keyspace,
        IReadOnlyList<string> keys,
        CancellationToken cancellationToken
    )
    {
        var request = new TransactRequest
        {
            Reads =
            [
                .. keys.Select(key => new TransactRead(
                    keyspace,
                    KeyText.Encode(key),
                    IsScan: false,
                    End: null,
                    Limit: 0
                )),
            ],
        };
        var result = await RunAsync(
            () => Node.Transactions.TransactAsync(request, Node.Timeout, cancellationToken),
            cancellationToken
        );
        return Require(result).Reads.Select(read => read.Item).OfType<ScanItem>().Select(ToRow);
    }

    public async IAsyncEnumerable<RowPage> ScanAsync(
        string keyspace,
        string start,
        string end,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var query = LocalKeyRange.Between(start, end).Query;
        do
        {
            var page = Require(
                await RunAsync(
                    () =>
                        Node.Keys.ScanAsync(
                            keyspace,
                            query,
                            ReadConsistency.Linearizable,
                            Node.Timeout,
                            cancellationToken
                        ),
                    cancellationToken
                )
            );
            yield return new([.. page.Items.Select(ToRow)], page.ReadTimestamp.ToString());
            query = query with { AsOf = page.ReadTimestamp, ResumeKey = page.ResumeKey };
        } while (query.ResumeKey is not null);
    }

    /// <summary>The store gives the write an id, by which it repeats it if its leader dies.</summary>
    public async Task<string?> WriteAsync(RowWrite write, CancellationToken cancellationToken)
    {
        var change = ToChange(write) with
        {
            Condition = write.Expected switch
            {
                null => WriteCondition.None,
                RowVersion.Absent => new(ConditionKind.NotExists, Timestamp.Zero),
                var version => new(ConditionKind.VersionEquals, Parse(version)),
            },
        };
        var result = await RunAsync(
            () =>
                Node.Keys.WriteAsync(
                    write.Keyspace,
                    change,
                    new(WriteLevel.Quorum, Idempotency: null),
                    Node.Timeout,
                    cancellationToken
                ),
            cancellationToken
        );
        return result.Failure is { Code: ErrorCode.VersionMismatch } ? null : Require(result).Version.ToString();
    }

    public async Task<string?> TransactAsync(IReadOnlyList<RowWrite> writes, CancellationToken cancellationToken)
    {
        var request = new TransactRequest
        {
            Checks = [.. writes.Where(write => write.Expected is not null).Select(ToCheck)],
            Writes =
            [
                .. writes
                    .Where(write => !write.IsCheck)
                    .Select(write => new TransactWrite(write.Keyspace, ToChange(write), Increment: null)),
            ],
        };
        request = RepeatedTransaction.WithKey(Node, request);
        var result = Require(
            await RunAsync(() => RepeatedTransaction.RunAsync(Node, request, cancellationToken), cancellationToken)
        );
        return result.Committed ? result.CommitTimestamp.ToString() : null;
    }

    public async IAsyncEnumerable<(string Version, Blob? Value)> HistoryAsync(
        string keyspace,
        string key,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var query = HistoryQuery.First;
        HistoryResult page;
        do
        {
            page = Require(
                await RunAsync(
                    () => Node.Keys.HistoryAsync(keyspace, KeyText.Encode(key), query, Node.Timeout, cancellationToken),
                    cancellationToken
                )
            );
            foreach (var item in page.Versions)
            {
                yield return (
                    item.Version.ToString(),
                    item.Deleted ? default(Blob?) : new Blob(item.Value.ToArray(), item.ContentType)
                );
                query = query with { Before = item.Version };
            }
        } while (page.HasMore);
    }

    public async IAsyncEnumerable<Row> WatchAsync(
        string keyspace,
        string prefix,
        string snapshot,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        await using var changes = Node.WatchAsync(keyspace, KeyText.Encode(prefix), Parse(snapshot), cancellationToken)
            .GetAsyncEnumerator(cancellationToken);
        while (await RunAsync(changes.MoveNextAsync, cancellationToken))
        {
            if (changes.Current is { Deleted: false } put)
                yield return ToRow(put.Key, put.Value, put.ContentType, put.Version);
        }
    }

    public Task<RowPage> ScanPageAsync(
        string keyspace,
        string prefix,
        int limit,
        string? cursor,
        bool leavesSnapshot,
        CancellationToken cancellationToken
    ) =>
        RunAsync(
            async () =>
            {
                var range = LocalKeyRange.Prefix(prefix);
                var (page, next) = await new LocalDatabase(Node)
                    .Keyspace(keyspace)
                    .ScanRowsAsync(leavesSnapshot ? range.WithoutSnapshot() : range, limit, cursor, cancellationToken);
                return new RowPage([.. page.Items.Select(ToRow)], page.ReadTimestamp.ToString()) { Cursor = next };
            },
            cancellationToken
        );

    public Task<RowPage> QueryAsync(
        string keyspace,
        string prefix,
        byte[] query,
        CancellationToken cancellationToken
    ) =>
        RunAsync(
            async () =>
            {
                var page = await Node.Queries.ReadAsync(keyspace, query, ToRow, cancellationToken);
                return new RowPage(page.Items, page.ReadTimestamp)
                {
                    Cursor = page.Cursor,
                    Count = page.Count,
                    Index = page.Index,
                    Examined = page.Examined,
                    Groups = [.. page.Groups.Select(each => (each.Value, each.Count, each.Sum, each.Skipped))],
                };
            },
            cancellationToken
        );

    public Task BuildIndexAsync(string keyspace, string name, byte[] definition, CancellationToken cancellationToken) =>
        ChangeAsync(
            () => Node.Queries.BuildIndexAsync(keyspace, name, definition, report: null, cancellationToken),
            cancellationToken
        );

    public Task DeleteIndexAsync(string keyspace, string name, CancellationToken cancellationToken) =>
        ChangeAsync(() => Node.Queries.DeleteIndexAsync(keyspace, name, cancellationToken), cancellationToken);

    private static Row ToRow(ScanItem item) => ToRow(item.Key, item.Value, item.ContentType, item.Version);

    private static Timestamp Parse(string version) => new((ulong)RowVersion.ToNumber(version));

    private static Row ToRow(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        string mediaType,
        Timestamp version
    ) => new(KeyText.Decode(key), new(value.ToArray(), mediaType), version.ToString());

    private static KeyWrite ToChange(RowWrite write) =>
        write.Value is { } value
            ? new(
                KeyText.Encode(write.Key),
                WriteKind.Put,
                value.Bytes.ToArray(),
                value.MediaType,
                WriteCondition.None,
                write.TimeToLive
            )
            : KeyText.Deletion(write.Key);

    private static TransactCheck ToCheck(RowWrite write) =>
        write.Expected == RowVersion.Absent
            ? new(write.Keyspace, KeyText.Encode(write.Key), CheckKind.NotExists, Timestamp.Zero, default)
            : new(write.Keyspace, KeyText.Encode(write.Key), CheckKind.VersionEquals, Parse(write.Expected!), default);

    private static T Require<T>(T result)
        where T : IFailable<T> => result.Failure is { } failure ? throw Translate(new(failure)) : result;

    private static GrainDbStorageException Translate(GrainDbException exception) =>
        new(exception.Code, Enum.Parse<Client.Outcome>(exception.Outcome.ToString()), exception.Message)
        {
            IsTemporary = exception.Failure.Retryable,
        };

    private async Task ChangeAsync(Func<Task> change, CancellationToken cancellationToken) =>
        await RunAsync(
            async () =>
            {
                await change();
                return true;
            },
            cancellationToken
        );

    private async Task<T> RunAsync<T>(Func<ValueTask<T>> call, CancellationToken cancellationToken)
    {
        try
        {
            return await Node.RunAsync(call, cancellationToken);
        }
        catch (GrainDbException exception)
        {
            throw Translate(exception);
        }
    }
}
