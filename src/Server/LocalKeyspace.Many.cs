using System.Runtime.CompilerServices;
using GrainDb.Api.Keys;
using GrainDb.Client.Core.Bulk;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Server;

// The methods that work on many keys at once.
public sealed partial class LocalKeyspace<T>
{
    /// <summary>
    /// Reads at most 1 000 keys from one snapshot. Returns an entry for each, in their order; null for a key that does
    /// not exist.
    /// </summary>
    public async Task<IReadOnlyList<LocalEntry<T>?>> GetManyAsync(
        IReadOnlyList<string> keys,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(keys);
        if (keys.Count == 0)
            return [];
        var reads = keys.Select(key => new TransactRead(Name, KeyText.Encode(key), IsScan: false, End: null, Limit: 0));
        var result = await TransactAsync(new() { Reads = [.. reads] }, cancellationToken);
        return [.. result.Reads.Select(read => read.Item is { } row ? Format.Read(row) : null)];
    }

#pragma warning disable RS0026 // Overloads with optional parameters: their first parameters tell them apart.
    /// <summary>
    /// Stores any number of rows in batches, up to three of which are under way at a time, and returns their number.
    /// The last row of a key wins, but the number includes the rows that it has replaced.
    /// <b>The whole is not atomic.</b>
    /// </summary>
    /// <exception cref="GrainDbException">
    /// A batch failed. <see cref="GrainDbException.Stored"/> says how many rows from the first are certain, and
    /// some later ones may be stored too. Any other exception, such as one of the source or of a cancellation, has that
    /// number in <c>Data["Stored"]</c>.
    /// </exception>
    public async Task<long> PutManyAsync(
        IAsyncEnumerable<(string Key, T Value)> rows,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(rows);
        return await BulkWrite<string, TransactWrite>.StoreAllAsync(
            rows.Select(row =>
            {
                var put = Format.Put(row.Key, row.Value, ttl);
                var write = new TransactWrite(Name, put, Increment: null) { Lease = LeaseId };
                return (row.Key, write, put.Key.Length + put.Value.Length);
            }),
            Rules.Length,
            batch => PutBatchAsync([.. batch.Values], cancellationToken),
            (failure, stored) => (failure as GrainDbException)?.AfterStored(stored),
            cancellationToken
        );
    }

    /// <inheritdoc cref="PutManyAsync(IAsyncEnumerable{ValueTuple{string, T}}, TimeSpan?, CancellationToken)"/>
    public Task<long> PutManyAsync(
        IEnumerable<(string Key, T Value)> rows,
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
    /// <see cref="LocalKeyRange.WithoutSnapshot"/>.
    /// </summary>
    /// <param name="range">Which keys; the same for all pages.</param>
    /// <param name="limit">Most entries of this page, 1 to 10 000.</param>
    /// <param name="cursor">The previous page's <see cref="LocalPage{T}.Cursor"/>; null or empty for the first.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="GrainDbException">
    /// It failed. The code is <c>snapshot_too_old</c> if the cursor is older than the keyspace's retention.
    /// </exception>
    public async Task<LocalPage<T>> ScanPageAsync(
        LocalKeyRange range,
        int limit,
        string? cursor = null,
        CancellationToken cancellationToken = default
    )
    {
        var (page, next) = await ScanRowsAsync(range, limit, cursor, cancellationToken);
        return new([.. page.Items.Select(Format.Read)], next, page.ReadTimestamp);
    }

    internal async Task<(ScanResult Page, string? Cursor)> ScanRowsAsync(
        LocalKeyRange range,
        int limit,
        string? cursor,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(range);
        if (limit is < 1 or > KeyLimits.MaxScanLimit)
            throw Invalid($"the limit is {limit}; it must be from 1 to {KeyLimits.MaxScanLimit}");
        var query = range.Query with { Limit = limit };
        var hash = ScanCursor.Hash(Name, query);
        if (!string.IsNullOrEmpty(cursor))
            query = ScanCursor.Parse(cursor, hash).Continue(query, keepsSnapshot: !range.LeavesSnapshot);
        var page = await ReadPageAsync(query, cancellationToken);
        var next = page.ResumeKey is { } resume ? new ScanCursor(hash, page.ReadTimestamp, resume).Format() : null;
        return (page, next);
    }

    /// <summary>Reads keys in their order, without their values, from one snapshot.</summary>
    public async IAsyncEnumerable<string> ScanKeysAsync(
        LocalKeyRange range,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        await foreach (var page in ReadPagesAsync(KeysOf(range), cancellationToken))
        {
            foreach (var row in page.Items)
                yield return KeyText.Decode(row.Key);
        }
    }

    /// <summary>
    /// Counts keys in one snapshot. The database reads each of them, so the time grows with their number.
    /// </summary>
    public async Task<long> CountAsync(LocalKeyRange range, CancellationToken cancellationToken = default)
    {
        // The first page is short, because it finds the snapshot and may have to be read twice.
        var query = KeysOf(range) with { CountOnly = true, Reverse = false };
        var first = await ReadPageAsync(query, cancellationToken);
        if (first.ResumeKey is not { } resume)
            return CountOf(first);

        var rest = new Interval(resume, query.End.GetValueOrDefault());
        var parts = IntervalParts.Cut(rest, await _node.FindStartsAsync(Name, cancellationToken));
        return CountOf(first) + await IntervalParts.CountAsync(parts, CountPages, progress: null, cancellationToken);

        IAsyncEnumerable<long> CountPages(Interval part, CancellationToken token) =>
            ReadPagesAsync(
                    query with
                    {
                        AsOf = first.ReadTimestamp,
                        Limit = IntervalsApi.MaxCountedKeys,
                        ResumeKey = part.Start.ToArray(),
                        End = part.End.IsEmpty ? query.End : part.End,
                    },
                    token
                )
                .Select(CountOf);

        static long CountOf(ScanResult page) => page.Counted + page.Items.Count;
    }

    /// <summary>
    /// Deletes keys, 1 000 in each transaction, and returns their number. <b>The whole is not atomic</b>: after a
    /// failure, call it again. A key that is written meanwhile may stay. Only <see cref="LocalKeyRange.All"/> deletes
    /// all keys; an empty prefix is refused.
    /// </summary>
    public async Task<long> DeleteRangeAsync(LocalKeyRange range, CancellationToken cancellationToken = default)
    {
        var query = KeysOf(range);
        RangeDeletion.RefuseMistakes(query, range.HasEmptyEnd, all: range.IsAll ? null : "use LocalKeyRange.All");
        KeyAddress.RefuseSystem(Name);
        var deletion = new RangeDeletion(_node.Keys, _node.Transactions);
        long deleted = 0;
        try
        {
            do
            {
                var page = await _node.RunAsync(
                    async () =>
                        await deletion.StepAsync(
                            Name,
                            query,
                            stamp: null,
                            asked => asked,
                            _node.Timeout,
                            cancellationToken
                        ),
                    cancellationToken
                );
                deleted += page.Deleted;
                query = query with { ResumeKey = page.ResumeKey };
            } while (query.ResumeKey is not null);
        }
        catch (GrainDbException refused) when (deleted > 0 && refused.Failure.Outcome == Outcome.NotApplied)
        {
            // Only the last step had no effect.
            throw new GrainDbException(refused.Failure with { Outcome = Outcome.Unknown });
        }

        return deleted;
    }

    private static GrainDbException Invalid(string why) => new(Failure.NotApplied(ErrorCode.InvalidRequest, why));

    private static ScanQuery KeysOf(LocalKeyRange range)
    {
        ArgumentNullException.ThrowIfNull(range);
        return range.Query with { Limit = KeyLimits.MaxScanLimit, KeysOnly = true };
    }

    internal IAsyncEnumerable<ScanResult> ReadPagesAsync(ScanQuery query, CancellationToken cancellationToken) =>
        ReadAhead.PagesAsync<ScanResult>(
            before =>
                ReadPageAsync(
                    before is null ? query : query with { AsOf = before.ReadTimestamp, ResumeKey = before.ResumeKey },
                    cancellationToken
                ),
            page => page.ResumeKey is null,
            cancellationToken
        );

    private async Task<ScanResult> ReadPageAsync(ScanQuery query, CancellationToken cancellationToken) =>
        await _node.RunAsync(
            () => _node.Keys.ScanAsync(Name, query, ReadConsistency.Linearizable, _node.Timeout, cancellationToken),
            cancellationToken
        )
            is var page
        && page.Failure is { } failure
            ? throw new GrainDbException(GoneCursor.Of(failure, Name, continues: query.ResumeKey is not null))
            : page;

    internal async Task<TransactResult> TransactAsync(TransactRequest request, CancellationToken cancellationToken)
    {
        var result = await _node.RunAsync(
            () =>
                request.Idempotency is null
                    ? _node.Transactions.TransactAsync(request, _node.Timeout, cancellationToken)
                    : RepeatedTransaction.RunAsync(_node, request, cancellationToken),
            cancellationToken
        );

        // The store does not say which key is beyond a bound. The most extreme one certainly is.
        var keys = request.Writes.Select(write => write.Write.Key).Concat(request.Reads.Select(read => read.Start));
        return NodeAccess.Require(
            result.Failure?.Code switch
            {
                ErrorCode.InvalidKey => NodeAccess.About(result, Name, keys.MinBy(key => key.Length)),
                ErrorCode.KeyTooLarge => NodeAccess.About(result, Name, keys.MaxBy(key => key.Length)),
                ErrorCode.ValueTooLarge when request.Writes.MaxBy(write => write.Write.Value.Length) is { } largest =>
                    NodeAccess.About(result, Name, largest.Write.Key),
                _ => result,
            }
        );
    }
}
