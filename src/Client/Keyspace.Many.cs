using System.Runtime.CompilerServices;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Bulk;
using GrainDb.Client.Core.Transactions;

namespace GrainDb.Client;

// The methods that work on many keys at once.
public sealed partial class Keyspace<T>
{
    private const int KeysPerPage = 5000;

    /// <summary>Reads keys from one snapshot, at their leaders.</summary>
    /// <param name="keys">At most 1 000.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>An entry for each key, in their order; null for a key that does not exist.</returns>
    /// <exception cref="ValueFormatException">A value is no <typeparamref name="T"/>.</exception>
    public async Task<IReadOnlyList<Entry<T>?>> GetManyAsync(
        IReadOnlyList<Key> keys,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(keys);
        if (keys.Count == 0)
            return [];
        var request = new TransactionRequest();
        foreach (var key in keys)
            request.Read(this, key);
        var result = await request.SendAsync(Backend, cancellationToken);
        return [.. keys.Select(key => result.Get(this, key))];
    }

#pragma warning disable RS0026 // Overloads with optional parameters: their first parameters tell them apart.
    /// <summary>
    /// Stores any number of rows in batches, up to three of which are under way at a time. The last row of a key wins.
    /// <b>The whole is not atomic.</b>
    /// </summary>
    /// <param name="rows">Keys with their values, in any order.</param>
    /// <param name="ttl">Each key disappears this long after its write; null for never.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The number of rows, with those that a later row of the same key has replaced.</returns>
    /// <exception cref="GrainDbException">
    /// A batch failed. <see cref="GrainDbException.Stored"/> says how many rows from the first are certain, and
    /// some later ones may be stored too. Any other exception, such as one of the source or of a cancellation, has that
    /// number in <c>Data["Stored"]</c>.
    /// </exception>
    public async Task<long> PutManyAsync(
        IAsyncEnumerable<(Key Key, T Value)> rows,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(rows);
        IBatchStore store =
            Rules.Length > 0 || LeaseId is not null || ttl == Ttl.Keep
                ? new TransactionBatches<T>(this, cancellationToken)
                : new FrameBatches(Backend, Name, View.Session, cancellationToken);
        return await new BulkWrite(store).StoreAllAsync(rows, Format.Write, ttl, cancellationToken);
    }

    /// <inheritdoc cref="PutManyAsync(IAsyncEnumerable{ValueTuple{Key, T}}, TimeSpan?, CancellationToken)"/>
    public Task<long> PutManyAsync(
        IEnumerable<(Key Key, T Value)> rows,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(rows);
        return PutManyAsync(rows.ToAsyncEnumerable(), ttl, cancellationToken);
    }
#pragma warning restore RS0026

    /// <summary>
    /// Reads one page of keys in their order. All pages show one snapshot, except with
    /// <see cref="KeyRange.WithoutSnapshot"/>.
    /// </summary>
    /// <param name="range">Which keys; the same for all pages.</param>
    /// <param name="limit">Most entries of this page, 1 to 10 000.</param>
    /// <param name="cursor">The previous page's <see cref="Page{T}.Cursor"/>; null or empty for the first.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="GrainDbException">
    /// It failed. The code is <c>snapshot_too_old</c> if the cursor is older than the keyspace's retention.
    /// </exception>
    /// <exception cref="ValueFormatException">A value is no <typeparamref name="T"/>.</exception>
    public async Task<Page<T>> ScanPageAsync(
        KeyRange range,
        int limit,
        string? cursor = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(range);

        // The position in a cursor is hidden from the client, so every page goes where the first one did.
        var request = new PageRequest(range, limit);
        if (!string.IsNullOrEmpty(cursor))
            request = request with { Cursor = cursor, LeavesSnapshot = range.LeavesSnapshot };
        var page = await Backend.Keys.ScanAsync(View, request, cancellationToken);
        return new([.. page.Rows.Select(row => Format.ToEntry(row))], page.Cursor, page.ReadTimestamp);
    }

    /// <summary>Reads keys in their order, without their values, from one snapshot.</summary>
    /// <param name="range">Which keys.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    public async IAsyncEnumerable<Key> ScanKeysAsync(
        KeyRange range,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(range);
        await foreach (var page in ReadPagesAsync(new(range, KeysPerPage) { KeysOnly = true }, cancellationToken))
        {
            foreach (var row in page.Rows)
                yield return row.Key;
        }
    }

    /// <summary>
    /// Counts keys in one snapshot. The database reads each of them, so the time grows with their number.
    /// </summary>
    /// <param name="range">Which keys.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task<long> CountAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        CountAsync(range, asOf: null, progress: null, cancellationToken);

    /// <summary>
    /// Deletes keys, up to 10 000 in each transaction. <b>The whole is not atomic</b>: after a failure, call it again.
    /// A key that is written meanwhile may stay.
    /// </summary>
    /// <param name="range">
    /// Which keys. Only <see cref="KeyRange.All"/> deletes all of them; the database refuses an empty prefix.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>How many keys it deleted.</returns>
    /// <exception cref="GrainDbException">
    /// A step failed. The outcome is unknown if a part of the keys may be gone.
    /// </exception>
    public Task<long> DeleteRangeAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        DeleteRangeAsync(range, progress: null, cancellationToken);

    /// <param name="range">Which keys.</param>
    /// <param name="asOf">Null for the present.</param>
    /// <param name="progress">Gets the keys so far, before each further request.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    internal async Task<long> CountAsync(
        KeyRange range,
        string? asOf,
        Action<long>? progress,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(range);
        var (count, cursor) = (0L, default(string));
        while (true)
        {
            var page = await Backend.Keys.CountAsync(View, range, asOf, cursor, cancellationToken);
            count += page.Keys;
            cursor = page.Cursor;
            if (cursor is null)
                return count;
            progress?.Invoke(count);
        }
    }

    internal async Task<long> DeleteRangeAsync(
        KeyRange range,
        Action<long>? progress,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(range);
        var deleted = 0L;
        string? cursor = null;
        do
        {
            RunningDelegate.Current?.RefuseWrite(Backend);
            IntervalStep step;
            try
            {
                step = await Backend.Keys.DeleteAsync(View, range, cursor, cancellationToken);
            }
            catch (GrainDbException failed)
            {
                // The count would not tell whether it has begun, because a repeated step may not know its own.
                if (failed.ForWholeCall(hasBegun: cursor is not null) is null)
                    throw;
                throw failed.ForWholeCall(hasBegun: true)!;
            }

            deleted += step.Keys;
            cursor = step.Cursor;
            progress?.Invoke(deleted);
        } while (cursor is not null);
        return deleted;
    }

    private IAsyncEnumerable<StoredPage> ReadPagesAsync(PageRequest first, CancellationToken cancellationToken) =>
        ScanPages.ReadAsync(first, page => Backend.Keys.ScanAsync(View, page, cancellationToken), cancellationToken);
}
