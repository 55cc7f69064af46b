using System.Runtime.CompilerServices;
using GrainDb.Cli.Running;
using GrainDb.Client;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Bulk;
using GrainDb.Client.Http;
using GrainDb.Client.Remote;
using GrainDb.Client.Wire;

namespace GrainDb.Cli.Data;

/// <summary>
/// Reads the keys of one snapshot page by page, with parameters that the client's scan does not have.
/// </summary>
internal sealed class RowScan(Connection connection, string keyspace, KeyRange range)
{
    private const int PageSize = 5000;

    public string? AsOf { get; init; }

    public int? Limit { get; init; }

    public bool KeysOnly { get; init; }

    /// <summary>Whether JSON values keep their white space. If not, a value is valid only until the next row.</summary>
    public bool IsExact { get; init; }

    /// <summary>The snapshot; null before the first page.</summary>
    public string? ReadTimestamp { get; private set; }

    public static Row ToRow(RowDocument row, bool keysOnly) =>
        new(row.ReadKey(), keysOnly ? default(Blob?) : row.ReadValue(), row.ExpiresAt, row.Version)
        {
            LeaseDigest = row.LeaseDigest,
        };

    public IAsyncEnumerable<Row> ReadAsync(CancellationToken cancellationToken) =>
        Limit is { } limit ? ReadAllAsync(cancellationToken).Take(limit) : ReadAllAsync(cancellationToken);

    private async IAsyncEnumerable<Row> ReadAllAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var view = new ReadView(keyspace, KeepsBytes: IsExact, ReadLevel.Linearizable, Session: null);
        var first = new PageRequest(range, Math.Min(Limit ?? PageSize, PageSize)) { KeysOnly = KeysOnly };
        await foreach (var page in ScanPages.ReadAsync(first, AskAsync, cancellationToken))
        {
            ReadTimestamp = page.ReadTimestamp;
            foreach (var row in page.Rows)
                yield return new(row.Key, KeysOnly ? default(Blob?) : row.Value, row.ExpiresAt, row.Version)
                {
                    LeaseDigest = row.LeaseDigest,
                };
        }

        async Task<StoredPage> AskAsync(PageRequest request)
        {
            var call = Call.Harmless(
                    HttpMethod.Get,
                    HttpKeys.WithAsOf(HttpKeys.PathOfPage("/v1/kv", view, request), AsOf)
                )
                .ScanningFrom(new(keyspace, request.Position), range.IsDescending)
                .AcceptingRows(request.RentsMemory);
            return HttpKeys.ToStoredPage(view, await connection.SendAsync(call, cancellationToken));
        }
    }
}
