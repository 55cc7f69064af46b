using System.Collections.Concurrent;
using GrainDb.Cli.Data;
using GrainDb.Cli.Printing;
using GrainDb.Client;
using GrainDb.Client.Core.Bulk;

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
) : IBatchStore
{
    private static readonly TimeSpan ShortestTimeToLive = TimeSpan.FromSeconds(1);

    /// <summary>An imported expiry has moved by its request's time, and by the error of the user's clock.</summary>
    private static readonly TimeSpan ExpiryTolerance = TimeSpan.FromMinutes(5);

    private readonly Keyspace<Blob> _strong = client.Keyspace(keyspace);

    /// <summary>What each batch lacks of its rows, by their places.</summary>
    private readonly ConcurrentDictionary<RowBatch, List<(long Line, DateTimeOffset? ExpiresAt)>> _sources = new();

    private long _unchanged;

    public bool IsInTurn => false;

    public bool MayHaveStored => Store.MayHaveStored;

    /// <summary>The rows that were not written, because their keys had them already.</summary>
    public long Unchanged => Interlocked.Read(ref _unchanged);

    private IBatchStore Store =>
        field ??= isEventual
            ? client.EventualKeyspace(keyspace).Batches(replaces ? null : CountAsStored, cancellationToken)
            : new FrameBatches(client.Backend, keyspace, session: null, cancellationToken)
            {
                IfExisting = replaces ? null : FindStoredAsync,
            };

    public void Limit(RowBatch batch)
    {
        Store.Limit(batch);
        _sources.GetOrAdd(batch, _ => []).Clear();
    }

    public void Add(RowBatch batch, long line, Row row)
    {
        batch.Add(row.Key, row.Value!.Value, TimeToLive(row));
        _sources[batch].Add((line, row.ExpiresAt));
    }

    /// <exception cref="KeyTakenException">The key of a row exists with something else.</exception>
    public Task StoreAsync(RowBatch batch, bool isLast)
    {
        // The check of the file misses repeated keys if it gets no temporary file. The database sees only those of
        // different batches.
        if (!replaces && batch.FindRepeatedKey() is { } repeated)
        {
            var (line, row) = RowAt(batch, repeated.Later);
            throw new KeyTakenException(line, row.Key, $"is also that of line {RowAt(batch, repeated.Earlier).Line}");
        }

        return Store.StoreAsync(batch, isLast);
    }

    /// <summary>The API takes only a time to live. So an expiry moves by the time until the commit.</summary>
    private static TimeSpan? TimeToLive(Row row) =>
        (row.ExpiresAt - DateTimeOffset.UtcNow) is var left && left < ShortestTimeToLive ? ShortestTimeToLive : left;

    private NumberedRow RowAt(RowBatch batch, int place)
    {
        var (line, expiresAt) = _sources[batch][place];
        return new(line, new(batch.KeyAt(place), batch.ValueAt(place), expiresAt));
    }

    /// <summary>Returns the rows that their keys have already. A key may also have gone since its check.</summary>
    private async Task<IReadOnlySet<int>> FindStoredAsync(RowBatch batch, int[] places)
    {
        var stored = new HashSet<int>();
        foreach (var chunk in places.Chunk(RowBatch.RowsOfTransaction))
            await AddStoredAsync(batch, chunk, stored);
        return stored;
    }

    private async Task AddStoredAsync(RowBatch batch, int[] places, HashSet<int> stored)
    {
        IReadOnlyList<Entry<Blob>?> entries;
        try
        {
            entries = await _strong.GetManyAsync(Array.ConvertAll(places, batch.KeyAt), cancellationToken);
        }
        catch (GrainDbException refusal) when (refusal.Code == "txn_too_large" && places.Length > 1)
        {
            // The keys have far larger values than the rows, so a smaller read will find the first that differs.
            await AddStoredAsync(batch, places[..(places.Length / 2)], stored);
            await AddStoredAsync(batch, places[(places.Length / 2)..], stored);
            return;
        }

        foreach (var (place, entry) in places.Zip(entries))
        {
            if (entry is null)
                continue;
            var row = RowAt(batch, place);
            if (entry.LeaseDigest is not null)
                throw new KeyTakenException(row.Line, row.Row.Key, "exists, and belongs to a lease");
            CountAsStored(row, [entry.Value], entry.ExpiresAt);
            stored.Add(place);
        }
    }

    private void CountAsStored(RowBatch batch, int place, Siblings<Blob> found) =>
        CountAsStored(RowAt(batch, place), found.Values, found.ExpiresAt);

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
