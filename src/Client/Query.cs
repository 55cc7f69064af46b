using System.Linq.Expressions;
using GrainDb.Client.Core.Queries;

namespace GrainDb.Client;

/// <summary>
/// Finds entries by their values. It is immutable. <c>await foreach</c> reads all matches from one snapshot, and every
/// enumeration reads anew.
/// </summary>
/// <typeparam name="T">Type of the values.</typeparam>
public sealed class Query<T> : IAsyncEnumerable<Entry<T>>
{
    private readonly QueryRun<Entry<T>> _run;

    internal Query(QueryRun<Entry<T>> run) => _run = run;

    /// <summary>
    /// Keeps the values for which a condition holds after a read. Its variables are read now. A computed member counts
    /// as it was last stored, so write <c>o.Due &lt; now</c> in place of <c>o.IsOverdue</c>.
    /// </summary>
    /// <remarks>
    /// <para>
    /// If an enum is stored as names, a bound on it narrows the search in an index, but the index can then not sort by
    /// its next field. For a long sorted list, name the values instead, in a list with <c>Contains</c>.
    /// </para>
    /// <para>
    /// Equality with a floating-point number other than zero is an interval, of all numbers that a read rounds to it.
    /// So after that field an index cannot sort by its next one. In a list of more than 64 such numbers, each finds
    /// only its shortest spelling.
    /// </para>
    /// <para>
    /// Unless your process runs in UTC, a comparison with a <c>DateTimeOffset</c>, or with a <c>DateTime</c> that is
    /// not UTC, takes up to four of a query's 256 conditions. A comparison of its <c>Date</c>, or one inside
    /// <c>Any</c>, takes up to eight.
    /// </para>
    /// <para>
    /// The query throws when it runs if a value was saved before its class had a computed property that the condition
    /// uses. The client looks for such values once for each property and prefix, among the first 100 000 keys, and
    /// reads up to 1 000 that lack it.
    /// </para>
    /// </remarks>
    /// <exception cref="NotSupportedException">The database cannot evaluate it. The message names the part.</exception>
    public Query<T> Where(Expression<Func<T, bool>> condition) => new(_run.Where(condition));

    /// <summary>Orders by a member, and then by the key. More than 100 000 matches need an index.</summary>
    /// <remarks>
    /// <para>
    /// Strings sort by their UTF-8 bytes. That is the ordinal order, except that emoji and other characters beyond
    /// U+FFFF come after those from U+E000 to U+FFFF. An index has the first 200 bytes of a string. If several strings
    /// share those, a page with one of them reads all of them. With <c>WithoutSnapshot</c>, a change to one of them can
    /// move the others to another page.
    /// </para>
    /// <para>
    /// If an enum is stored as names, values that were stored as numbers take their place among the names. A name that
    /// the enum no longer has counts as the greatest. Most converters cannot read such a name, so the page with that
    /// value throws. After you have changed the enum, the cursors of such a list are refused, because their position
    /// could mean another name. An enum with <c>[Flags]</c> that is stored as names cannot be sorted.
    /// </para>
    /// </remarks>
    public Query<T> OrderBy<TMember>(Expression<Func<T, TMember>> member) =>
        new(_run.OrderBy(member, isDescending: false));

    /// <summary>The reverse of <see cref="OrderBy"/>.</summary>
    public Query<T> OrderByDescending<TMember>(Expression<Func<T, TMember>> member) =>
        new(_run.OrderBy(member, isDescending: true));

    /// <summary>Orders the ties of the order so far by a further member.</summary>
    public Query<T> ThenBy<TMember>(Expression<Func<T, TMember>> member) =>
        new(_run.ThenBy(member, isDescending: false));

    /// <summary>The reverse of <see cref="ThenBy"/>.</summary>
    public Query<T> ThenByDescending<TMember>(Expression<Func<T, TMember>> member) =>
        new(_run.ThenBy(member, isDescending: true));

    /// <summary>
    /// For pages that people turn: <see cref="PageAsync"/> continues from a cursor's position in the present. So a page
    /// shows nothing that was deleted, and the cursor outlasts the retention. A value that changes its place between
    /// two pages can be on both, or on neither. Other methods ignore this.
    /// </summary>
    /// <remarks>
    /// A list keeps the index with which its first page was read, or goes on without one. So while that index is
    /// behind, a later page waits for it, and can fail with <c>index_not_ready</c>.
    /// </remarks>
    public Query<T> WithoutSnapshot() => new(_run.WithoutSnapshot());

    /// <summary>Reads a page. Only the last one has fewer matches than the limit, and it can be empty.</summary>
    /// <param name="limit">1 to 10 000.</param>
    /// <param name="cursor">That of the previous page of the same query; null or empty for the first.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async Task<Page<T>> PageAsync(
        int limit,
        string? cursor = null,
        CancellationToken cancellationToken = default
    ) => ToPage(await _run.PageAsync(limit, cursor, cancellationToken));

    /// <summary>
    /// Reads a page by its position, for a list with page numbers. It fetches only the keys of the matches before it,
    /// but the database passes them all, so the time grows with the offset. The page has no cursor.
    /// </summary>
    /// <param name="offset">How many matches come before the page. Beyond the last match the page is empty.</param>
    /// <param name="limit">1 to 10 000.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="ArgumentOutOfRangeException">The offset is negative, or the limit out of bounds.</exception>
    public async Task<Page<T>> PageAtAsync(int offset, int limit, CancellationToken cancellationToken = default) =>
        ToPage(await _run.PageAtAsync(offset, limit, cancellationToken));

    /// <summary>Reads the first matches from one snapshot, and fetches no others. A count below 1 gives none.</summary>
    public IAsyncEnumerable<Entry<T>> Take(int count) => _run.Take(count);

    /// <summary>
    /// Whether there is a match. Give the condition to <see cref="Where"/>: the <c>AnyAsync</c> with a predicate is
    /// that of async LINQ, which fetches the values to test them.
    /// </summary>
    public ValueTask<bool> AnyAsync(CancellationToken cancellationToken = default) => _run.AnyAsync(cancellationToken);

    /// <summary>Counts the matches in the database, without fetching them.</summary>
    public Task<long> CountAsync(CancellationToken cancellationToken = default) => _run.CountAsync(cancellationToken);

    /// <summary>Adds a number of all matches in the database. Null adds nothing.</summary>
    /// <exception cref="OverflowException">The sum is too large for a decimal.</exception>
    /// <exception cref="NotSupportedException">A match has no number that a decimal holds, such as NaN.</exception>
    public Task<decimal> SumAsync<TNumber>(
        Expression<Func<T, TNumber>> number,
        CancellationToken cancellationToken = default
    ) => _run.SumAsync(number, cancellationToken);

    /// <summary>Averages a number in the database. It leaves out null, and is null if no match is left.</summary>
    /// <inheritdoc cref="SumAsync" path="/exception"/>
    public Task<decimal?> AverageAsync<TNumber>(
        Expression<Func<T, TNumber>> number,
        CancellationToken cancellationToken = default
    ) => _run.AverageAsync(number, cancellationToken);

    /// <summary>
    /// Finds the least value of a member in the database. It leaves out null, and is null if none is left. As for
    /// <see cref="OrderBy"/>, more than 100 000 matches need an index.
    /// </summary>
    /// <exception cref="InvalidOperationException">No match has a value, and the member's type has no null.</exception>
    public Task<TMember?> MinAsync<TMember>(
        Expression<Func<T, TMember>> member,
        CancellationToken cancellationToken = default
    ) => _run.ExtremeAsync<TMember?>(member, isMax: false, entry => entry.Value, cancellationToken);

    /// <summary>The same as <see cref="MinAsync"/> for the greatest value.</summary>
    /// <inheritdoc cref="MinAsync" path="/exception"/>
    public Task<TMember?> MaxAsync<TMember>(
        Expression<Func<T, TMember>> member,
        CancellationToken cancellationToken = default
    ) => _run.ExtremeAsync<TMember?>(member, isMax: true, entry => entry.Value, cancellationToken);

    /// <summary>
    /// Counts the matches with each value of a member. Null is a key too, which neither JSON nor a dictionary takes. So
    /// give it a name, as in <c>x =&gt; x.Assignee ?? "none"</c>.
    /// </summary>
    /// <exception cref="NotSupportedException">A match has null, and the type of the keys does not.</exception>
    public Task<IReadOnlyDictionary<TKey, long>> CountByAsync<TKey>(
        Expression<Func<T, TKey>> key,
        CancellationToken cancellationToken = default
    ) => _run.CountByAsync<TKey>(key, cancellationToken);

    /// <summary>Gives <see cref="SumAsync"/> for each group of <see cref="CountByAsync"/>.</summary>
    public Task<IReadOnlyDictionary<TKey, decimal>> SumByAsync<TKey, TNumber>(
        Expression<Func<T, TKey>> key,
        Expression<Func<T, TNumber>> number,
        CancellationToken cancellationToken = default
    ) => _run.SumByAsync<TKey>(key, number, cancellationToken);

    /// <summary>Reads the first match.</summary>
    /// <exception cref="InvalidOperationException">There is none.</exception>
    public ValueTask<Entry<T>> FirstAsync(CancellationToken cancellationToken = default) =>
        Take(1).FirstAsync(cancellationToken);

    /// <summary>Reads the first match; null if there is none.</summary>
    public Task<Entry<T>?> FirstOrDefaultAsync(CancellationToken cancellationToken = default) =>
        _run.FirstOrDefaultAsync(cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerator<Entry<T>> GetAsyncEnumerator(CancellationToken cancellationToken = default) =>
        _run.GetAsyncEnumerator(cancellationToken);

    private static Page<T> ToPage(FoundPage<Entry<T>> page) =>
        new(page.Items, page.Cursor, page.ReadTimestamp) { Index = page.Index, Examined = page.Examined };
}
