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

    /// <summary>Whether JSON values keep all their white space.</summary>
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
        var path = HttpKeys.WithAsOf(HttpKeys.PathOfPage("/v1/kv", view, first), AsOf);
        await foreach (var page in ReadAhead.PagesAsync<ScanPage>(AskAsync, IsLast, cancellationToken))
        {
            ReadTimestamp = page.ReadTimestamp;
            foreach (var row in page.Items)
                yield return ToRow(row, KeysOnly);
        }

        static bool IsLast(ScanPage page) => page.Cursor is null;

        async Task<ScanPage> AskAsync(ScanPage? before)
        {
            var call = Call.Harmless(HttpMethod.Get, before is null ? path : $"{path}&cursor={before.Cursor}");
            return (await connection.SendAsync(call, cancellationToken)).Read(WireJson.Default.ScanPage);
        }
    }
}
