using System.Runtime.CompilerServices;
using GrainDb.Client.Core.Bulk;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;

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
        var result = await request.SendAsync(_transport, cancellationToken);
        return [.. keys.Select(key => result.Get(this, key))];
    }

#pragma warning disable RS0026 // Overloads with optional parameters: their first parameters tell them apart.
    /// <summary>
    /// Stores any number of rows in batches, up to three of which are under way at a time. The last row of a key wins.
    /// <b>The whole is not atomic.</b>
    /// </summary>
    /// <param name="rows">Keys with their values. A batch has at most 1 000 of them, or 1 MiB.</param>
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
        return await BulkWrite<Key, Blob>.StoreAllAsync(
            rows.Select(row =>
            {
                // The source may use its buffers again for the next row.
                var (key, blob) = (new Key(row.Key.Bytes.ToArray()), Format.Write(row.Key, row.Value));
                return (key, blob with { Bytes = blob.Bytes.ToArray() }, key.Bytes.Length + blob.Bytes.Length);
            }),
            Rules.Length,
            batch =>
            {
                var request = new TransactionRequest();
                foreach (var (key, blob) in batch)
                    request.PutBytes(this, key, blob, ttl);
                return request.SendAsync(_transport, cancellationToken);
            },
            (failure, stored) => (failure as GrainDbException)?.AfterStored(stored),
            cancellationToken
        );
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
        var query = range.ToQuery(limit) + (Format.IsExact ? "&exact=true" : "");
        if (range.LeavesSnapshot && !string.IsNullOrEmpty(cursor))
            query += "&snapshot=false";
        // The position in a cursor is hidden from the client, so every page goes where the first one did.
        var answer = await AskForPageAsync(query, cursor, range.FirstBound, range.IsDescending, cancellationToken);
        var page = answer.Read(WireJson.Default.ScanPage);
        return new([.. answer.ReadEntries(page.Items, Format)], page.Cursor, page.ReadTimestamp);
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
        var query = $"{range.ToQuery(KeysPerPage)}&keysOnly=true";
        var pages = ScanAnswer.ReadAllAsync(
            range,
            (cursor, position) => AskForPageAsync(query, cursor, position, range.IsDescending, cancellationToken),
            readsAhead: true,
            cancellationToken
        );
        await foreach (var page in pages)
        {
            foreach (var key in page.Keys)
                yield return key;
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
    /// Deletes keys, 1 000 in each transaction. <b>The whole is not atomic</b>: after a failure, call it again. A key
    /// that is written meanwhile may stay.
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
    /// <param name="progress">Gets the keys so far, and their share of the whole if that is known.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    internal async Task<long> CountAsync(
        KeyRange range,
        string? asOf,
        Action<long, double?>? progress,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(range);

        // The snapshot holds for the whole interval only if its request names the whole interval.
        var call = CountCall(range, asOf, cursor: null);
        var first = await SendAsync(call, cancellationToken);
        if (first.Cursor is null)
            return first.Count;

        // At a weaker level the nodes choose which replicas can serve the rest.
        if (_level != ReadLevel.Linearizable || await TryCutAsync(range, call, cancellationToken) is not { } parts)
        {
            var sum = first.Count;
            await foreach (var counted in PagesAsync(range, asOf, first.Cursor, cancellationToken))
            {
                sum += counted;
                progress?.Invoke(sum, null);
            }

            return sum;
        }

        // The parts count the first page's keys again, because a cursor does not tell where it stands.
        var count = await IntervalParts.CountAsync(
            parts,
            (part, token) => PagesAsync(KeyRange.Of(part), first.ReadTimestamp, cursor: null, token),
            progress,
            cancellationToken
        );

        // If the keyspace was deleted and created again meanwhile, parts have found it empty. Only a cursor is refused.
        await SendAsync(CountCall(range, asOf, first.Cursor), cancellationToken);
        return count;

        async IAsyncEnumerable<long> PagesAsync(
            KeyRange keys,
            string? snapshot,
            string? cursor,
            [EnumeratorCancellation] CancellationToken token
        )
        {
            do
            {
                var page = await SendAsync(CountCall(keys, snapshot, cursor), token);
                yield return page.Count;
                cursor = page.Cursor;
            } while (cursor is not null);
        }

        async Task<CountPage> SendAsync(Call asked, CancellationToken token) =>
            (await _transport.SendAsync(asked, token)).Read(WireJson.Default.CountPage);
    }

    internal async Task<long> DeleteRangeAsync(
        KeyRange range,
        Action<long>? progress,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(range);
        var (deleted, hasBegun) = (0L, false);

        // The first step names the whole interval, so the node can refuse bounds that look like a mistake.
        var (first, next) = await StepAsync(range, cursor: null);
        var parts = next is null ? null : await TryCutAsync(range, first, cancellationToken);

        // A part costs a commit even if it is empty, so parts begin only after as many steps as there are parts.
        for (var steps = 1; next is not null && (parts is null || steps < parts.Count); steps++)
            (_, next) = await StepAsync(range, next);
        if (next is null)
            return deleted;

        // The step of a part goes to its leader, and commits in that range alone.
        foreach (var part in parts!)
        {
            string? cursor = null;
            do (_, cursor) = await StepAsync(KeyRange.Of(part), cursor);
            while (cursor is not null);
        }

        return deleted;

        async Task<(Call Call, string? Cursor)> StepAsync(KeyRange keys, string? cursor)
        {
            var path = $"/v1/delete/{UrlPath.Segment(Name)}?{(keys.IsAll ? "all=true" : keys.Bounds)}";
            var call = Call.Write(HttpMethod.Post, Call.WithCursor(path, cursor), session: _session)
                .Named("delete_range", Name)
                .ScanningFrom(new(Name, keys.Start));
            DeletedPage page;
            try
            {
                page = (await _transport.SendAsync(call, cancellationToken)).Read(WireJson.Default.DeletedPage);
            }
            catch (GrainDbException failed)
                when (failed.Outcome == Outcome.Applied || (failed.Outcome == Outcome.NotApplied && hasBegun))
            {
                // That outcome is one step's. The count proves nothing, because a repeated step may not know its own.
                throw new GrainDbException(failed.Failure with { Outcome = Outcome.Unknown }, failed);
            }

            (deleted, hasBegun) = (deleted + page.Deleted, true);
            progress?.Invoke(deleted);
            return (call, page.Cursor);
        }
    }

    private Call CountCall(KeyRange range, string? asOf, string? cursor)
    {
        var path = Call.WithQuery($"/v1/count/{UrlPath.Segment(Name)}", range.Bounds);
        path = Call.WithQuery(path, asOf is null ? "" : $"asOf={Uri.EscapeDataString(asOf)}");
        return Read(Call.WithCursor(path, cursor)).Named("count", Name).ScanningFrom(LeaderOfRead(range.Start));
    }

    /// <summary>Asks the endpoint that has just answered where the ranges begin; null if that gives no parts.</summary>
    private async Task<List<Interval>?> TryCutAsync(KeyRange range, Call answered, CancellationToken cancellationToken)
    {
        var starts = await _transport.Layouts.ReadStartsAsync(answered.SentTo!, Name).WaitAsync(cancellationToken);
        return IntervalParts.Cut(range.Interval, starts) is { Count: > 1 } parts ? parts : null;
    }

    private Task<Answer> AskForPageAsync(
        string query,
        string? cursor,
        Key position,
        bool isDescending,
        CancellationToken cancellationToken
    )
    {
        var path = Call.WithCursor($"/v1/kv/{UrlPath.Segment(Name)}{query}", cursor);
        return _transport.SendAsync(ScanFrom(position, isDescending, path).AcceptingRows(), cancellationToken);
    }
}
