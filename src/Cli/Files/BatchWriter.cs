using GrainDb.Cli.Data;
using GrainDb.Cli.Printing;
using GrainDb.Client;

namespace GrainDb.Cli.Files;

/// <summary>A row of an import, with the line on which it begins.</summary>
internal readonly record struct NumberedRow(long Line, Row Row);

/// <summary>A row of an import would replace what its key has.</summary>
internal sealed class KeyTakenException(long line, Key key, string difference)
    : Exception($"Line {line}: The key '{Shown.Cut(Shown.Key(key.Bytes))}' {difference}.");

/// <summary>
/// Writes the batches of an import. Unless it is told to replace keys, it changes none that exists: a key that already
/// has its row counts as stored, so that a failed import can be repeated, and any other key stops the import.
/// </summary>
internal sealed class BatchWriter(
    GrainDbClient client,
    string keyspace,
    bool isEventual,
    bool replaces,
    CancellationToken cancellationToken
)
{
    private const int ParallelEventualWrites = 32;

    private static readonly TimeSpan ShortestTimeToLive = TimeSpan.FromSeconds(1);

    /// <summary>An imported expiry has moved by its request's time, and by the error of the user's clock.</summary>
    private static readonly TimeSpan ExpiryTolerance = TimeSpan.FromMinutes(5);

    private readonly Keyspace<Blob> _strong = client.Keyspace(keyspace);
    private long _unchanged;

    public bool IsEventual => isEventual;

    public bool Replaces => replaces;

    /// <summary>The rows that were not written, because their keys had them already.</summary>
    public long Unchanged => Interlocked.Read(ref _unchanged);

    /// <exception cref="KeyTakenException">A strong keyspace then has no new row of this batch.</exception>
    public Task WriteAsync(IReadOnlyDictionary<Key, NumberedRow> batch) =>
        isEventual
            ? Parallel.ForEachAsync(
                batch.Values,
                new ParallelOptions
                {
                    MaxDegreeOfParallelism = ParallelEventualWrites,
                    CancellationToken = cancellationToken,
                },
                WriteEventualAsync
            )
            : TransactAsync([.. batch.Values]);

    /// <summary>The API takes only a time to live. So an expiry moves by the time that the request takes.</summary>
    private static TimeSpan? TimeToLive(Row row) =>
        (row.ExpiresAt - DateTimeOffset.UtcNow) is var left && left < ShortestTimeToLive ? ShortestTimeToLive : left;

    private async Task TransactAsync(List<NumberedRow> rows)
    {
        while (rows.Count > 0)
        {
            var request = new TransactionRequest();
            foreach (var (_, row) in rows)
            {
                if (!replaces)
                    request.CheckExists(_strong, row.Key, exists: false);
                request.Put(_strong, row.Key, row.Value!.Value, TimeToLive(row));
            }

            var result = await client.TransactAsync(request, cancellationToken);
            if (result.IsCommitted)
                return;
            var stored = new HashSet<long>();
            await FindStoredAsync([.. result.FailedChecks.Order().Select(check => rows[check])], stored);
            rows.RemoveAll(row => stored.Contains(row.Line));
        }
    }

    /// <summary>Adds the lines of the rows that their keys have. A key may also have gone since its check.</summary>
    private async Task FindStoredAsync(NumberedRow[] rows, HashSet<long> stored)
    {
        IReadOnlyList<Entry<Blob>?> entries;
        try
        {
            entries = await _strong.GetManyAsync([.. rows.Select(each => each.Row.Key)], cancellationToken);
        }
        catch (GrainDbException refusal) when (refusal.Code == "txn_too_large" && rows.Length > 1)
        {
            // The keys have far larger values than the rows, so a smaller read will find the first that differs.
            await FindStoredAsync(rows[..(rows.Length / 2)], stored);
            await FindStoredAsync(rows[(rows.Length / 2)..], stored);
            return;
        }

        foreach (var (row, entry) in rows.Zip(entries))
        {
            if (entry is null)
                continue;
            if (entry.LeaseDigest is not null)
                throw new KeyTakenException(row.Line, row.Row.Key, "exists, and belongs to a lease");
            CountAsStored(row, [entry.Value], entry.ExpiresAt);
            stored.Add(row.Line);
        }
    }

    /// <summary>Another write after the read is concurrent, so the keyspace's policy merges the two.</summary>
    private async ValueTask WriteEventualAsync(NumberedRow numbered, CancellationToken token)
    {
        var row = numbered.Row;
        var eventual = client.EventualKeyspace(keyspace);
        var found = await eventual.GetAsync(row.Key, token);
        if (replaces || found.Values.Count == 0)
            await eventual.PutAsync(row.Key, row.Value!.Value, found.Context, TimeToLive(row), token);
        else
            CountAsStored(numbered, found.Values, found.ExpiresAt);
    }

    private void CountAsStored(NumberedRow numbered, IReadOnlyList<Blob> values, DateTimeOffset? expiresAt)
    {
        var (line, row) = numbered;
        if (values.Any(value => !value.Equals(row.Value!.Value)))
            throw new KeyTakenException(line, row.Key, "exists with another value");

        // Otherwise a row that counts as stored could disappear early, or never.
        if ((expiresAt is null) != (row.ExpiresAt is null) || (expiresAt - row.ExpiresAt)?.Duration() > ExpiryTolerance)
            throw new KeyTakenException(line, row.Key, "exists with another expiry");
        Interlocked.Increment(ref _unchanged);
    }
}
