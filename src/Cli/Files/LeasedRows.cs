using System.Runtime.InteropServices;
using System.Text.Json;
using GrainDb.Cli.Data;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;
using GrainDb.Client.Core.Bulk;
using GrainDb.Client.Http;

namespace GrainDb.Cli.Files;

/// <summary>
/// Finds the rows of an import that would take a key out of its lease. Usually one page of the list of leases names
/// all such keys. Otherwise it reads the keys of the rows, which an API key with scopes may do too.
/// </summary>
internal sealed class LeasedRows(Connection connection, string keyspace)
{
    private const string ListPath = "/v1/admin/leases?limit=1000";

    /// <summary>Reads bring the old values, and a warning is not worth downloading a whole keyspace.</summary>
    private const int MaxReadMegabytes = 64;

    /// <summary>The list waits for silent regions, which the import may not need.</summary>
    private static readonly TimeSpan ListTimeout = TimeSpan.FromSeconds(3);

    private (long Line, Key Key)? _first;
    private long _count;
    private long _readBytes;

    /// <summary>Null if no such row was found.</summary>
    public string? Warning =>
        _first is var (line, key)
            ? $"line {line} takes the key '{Shown.Cut(Shown.Key(key.Bytes))}' out of its lease, "
                + "so that it stays when the lease ends."
                + (_count > 1 ? $" The file has {_count} such rows." : "")
            : null;

    /// <summary>Why the search has ended early; null if it is whole.</summary>
    public string? Problem { get; private set; }

    public async Task SearchAsync(ImportFile file, Progress progress, CancellationToken cancellationToken)
    {
        var listed = await ListAsync(cancellationToken);
        if (listed is { Count: 0 })
            return;
        var unread = new RowBatch<long, Key>();
        foreach (var (line, row) in file.Read())
        {
            cancellationToken.ThrowIfCancellationRequested();
            progress.Show("looking for keys with a lease", file.Fraction);
            if (Importer.Skips(row))
                continue;
            if (unread.IsFullFor(row.Key.Bytes.Length))
                await ReadAsync(unread, cancellationToken);
            if (Problem is not null)
                return;
            if (listed is null)
                unread.Add(line, row.Key, row.Key.Bytes.Length);
            else if (listed.Contains(row.Key))
                Add(line, row.Key);
        }

        await ReadAsync(unread, cancellationToken);
    }

    private static Key KeyOf(JsonElement row) =>
        row.Text("key64") is { Length: > 0 } bytes
            ? new Key(Values.FromBase64(bytes, "A key"))
            : new Key(row.Text("key"));

    private void Add(long line, Key key)
    {
        _count++;
        _first ??= (line, key);
    }

    /// <returns>The leased keys of the keyspace; null if the list does not tell them all.</returns>
    private async Task<HashSet<Key>?> ListAsync(CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(ListTimeout);
        try
        {
            var answer = await connection.SendAsync(Call.Harmless(HttpMethod.Get, ListPath), limit.Token);
            var page = JsonElement.Parse(answer.Require().Body.Span);
            var leases = page.Items("leases");
            var isWhole =
                page.Text("cursor").Length == 0
                && page.Items("unavailable") is []
                && page.Items("sweeping") is []
                && leases.TrueForAll(lease => lease.Text("keysUncertain").Length == 0);
            var keys = leases.SelectMany(lease => lease.Items("keys")).Where(row => row.Text("keyspace") == keyspace);
            return isWhole ? [.. keys.Select(KeyOf)] : null;
        }
        catch (Exception exception) when (exception is GrainDbException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return null;
        }
    }

    /// <summary>An answer has room for some large values only. The next request asks for the others.</summary>
    private async Task ReadAsync(RowBatch<long, Key> batch, CancellationToken cancellationToken)
    {
        var rows = batch.Rows.Select(row => (Line: row.Key, Key: row.Value)).ToList();
        batch.Clear();
        while (rows.Count > 0 && Problem is null)
        {
            var results = rows.Zip(await GetAsync(rows.Select(row => row.Key), cancellationToken)).ToList();
            rows.Clear();
            foreach (var (row, result) in results)
            {
                if (result.Text("leaseDigest").Length > 0)
                    Add(row.Line, row.Key);
                else if (result.Text("code") == "request_too_large" && rows.Count < results.Count - 1)
                    rows.Add(row);
                else if (result.Text("code") is not ("" or "key_not_found"))
                    Problem ??= result.Text("code");
            }
        }
    }

    private async Task<List<JsonElement>> GetAsync(IEnumerable<Key> keys, CancellationToken cancellationToken)
    {
        var ops = keys.Select(key => new { get = new { keyspace, key64 = key.ToBase64() } });
        var body = JsonSerializer.SerializeToUtf8Bytes(new { ops });
        try
        {
            var call = Call.Harmless(HttpMethod.Post, "/v1/batch", body, Connection.JsonType);
            var answer = await connection.ReadAsync(call, cancellationToken);
            _readBytes += JsonMarshal.GetRawUtf8Value(answer).Length;
            if (_readBytes > MaxReadMegabytes << 20)
                Problem = $"the search ends after {MaxReadMegabytes} MiB";
            return answer.Items("results");
        }
        catch (GrainDbException exception)
        {
            Problem = exception.Code;
            return [];
        }
    }
}
