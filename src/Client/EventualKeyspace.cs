using System.Globalization;
using System.Net;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Bulk;
using GrainDb.Client.Http;
using GrainDb.Client.Remote;
using GrainDb.Client.Wire;

namespace GrainDb.Client;

/// <summary>
/// An eventual keyspace: it takes writes while any replica of a key is up, and keeps values that were written at the
/// same time side by side, or decides by its policy. It is thread-safe. All methods throw a
/// <see cref="GrainDbException"/> when the database refuses the request, or nobody responds in time.
/// </summary>
/// <typeparam name="T">Type of the values.</typeparam>
public sealed class EventualKeyspace<T>
{
    private readonly Transport _transport;
    private readonly ValueFormat<T> _format;
    private readonly EventualLevel? _level;

    internal EventualKeyspace(Transport transport, string name, ValueFormat<T> format, EventualLevel? level = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        Name = name;
        _transport = transport;
        _format = format;
        _level = level;
    }

    /// <summary>Its name.</summary>
    public string Name { get; }

    /// <summary>The same keyspace with another level for its reads and writes.</summary>
    /// <param name="level">For how many replicas they wait.</param>
    public EventualKeyspace<T> At(EventualLevel level) => new(_transport, Name, _format, level);

    /// <summary>Reads a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>Its values, none if it does not exist, and the context for the next write.</returns>
    public async Task<Siblings<T>> GetAsync(Key key, CancellationToken cancellationToken = default) =>
        ToTyped(key, await ReadAsync(key, cancellationToken));

    /// <summary>
    /// Reads all keys, each once, in no useful order and without a snapshot. A key that is written or deleted meanwhile
    /// may or may not appear.
    /// </summary>
    /// <param name="prefix">Only keys that begin with this. The database still reads all keys.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    /// <returns>Each key with what <see cref="GetAsync"/> would return for it.</returns>
    /// <exception cref="ValueFormatException">A value is no <typeparamref name="T"/>.</exception>
    public IAsyncEnumerable<KeyValuePair<Key, Siblings<T>>> ListAsync(
        Key prefix = default,
        CancellationToken cancellationToken = default
    ) =>
        Listing(prefix)
            .ReadAsync(
                type: null,
                (key, row) => ToTyped(key, ToSiblings(row.Siblings ?? [row], row.Context)),
                cancellationToken
            );

    /// <summary>Stores a value. It replaces the values that its context stands for, and nothing else.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="context">
    /// Of the last read of the key. Null if you know none: the value then stands beside those that are there.
    /// </param>
    /// <param name="ttl">The value disappears this long after the write: 1 s to 3 650 days. Null for never.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async Task PutAsync(
        Key key,
        T value,
        string? context,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    ) => await WriteAsync("put", Put(key, _format.Write(key, value), context, ttl), cancellationToken);

#pragma warning disable RS0026 // Overloads with optional parameters: their first parameters tell them apart.
    /// <summary>
    /// Stores any number of rows, at a fraction of the cost of single puts. Each row replaces the values that a read of
    /// its key finds, and the last row of a key wins. <b>The whole is not atomic.</b>
    /// </summary>
    /// <param name="rows">Keys with their values, in any order.</param>
    /// <param name="ttl">Each value disappears this long after its write; null for never.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The number of rows, with those that a later row of the same key has replaced.</returns>
    /// <exception cref="GrainDbException">
    /// A batch failed. <see cref="GrainDbException.Stored"/> says how many rows from the first are certain, and
    /// some later ones may be stored too. Any other exception has that number in <c>Data["Stored"]</c>.
    /// </exception>
    public async Task<long> PutManyAsync(
        IAsyncEnumerable<(Key Key, T Value)> rows,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(rows);
        var batches = new BulkWrite(Batches(ifExisting: null, cancellationToken));
        return await batches.StoreAllAsync(rows, _format.Write, ttl, cancellationToken);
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

    /// <summary>Deletes the values that a context stands for.</summary>
    /// <param name="key">The key.</param>
    /// <param name="context">Of the last read of the key. Null to delete whatever the nearest replica knows.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async Task DeleteAsync(Key key, string? context, CancellationToken cancellationToken = default) =>
        await WriteAsync(
            "delete",
            Call.WriteAgain(HttpMethod.Delete, PathOf(key)).With(Call.ContextHeader, context),
            cancellationToken
        );

    /// <summary>Reads a key, and deletes the values that it has. What others write at the same time stays.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>Whether the read found a value. Several callers at once can all get true.</returns>
    public async Task<bool> DeleteIfExistsAsync(Key key, CancellationToken cancellationToken = default)
    {
        var read = await SendAsync("get", Call.Harmless(HttpMethod.Get, PathOf(key)), cancellationToken);
        if (read.Failure?.Code == Failure.KeyNotFound)
            return false;
        await DeleteAsync(key, read.Require().Header(Call.ContextHeader), cancellationToken);
        return true;
    }

    /// <summary>
    /// Reads a key, and replaces what it has. In a keyspace of siblings, a write of somebody else at the same time is
    /// not lost: the next update gets both values. The new value keeps the stored members that <typeparamref name="T"/>
    /// lacks, and the expiry; of several values, the latest.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="merge">Makes the new value of those that are there: none, one or several.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The new value.</returns>
    /// <exception cref="NotSupportedException">
    /// The values differ in such a member, or an element of a list would lose one.
    /// </exception>
    public async Task<T> UpdateAsync(
        Key key,
        Func<IReadOnlyList<T>, T> merge,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(merge);
        var found = await ReadAsync(key, cancellationToken);
        var value = merge(Parse(key, found));
        var merged = _format.Write(key, value);
        foreach (var (place, stored) in found.Values.Index())
            merged = _format.KeepUnknown(key, merged, stored, isSibling: place > 0);

        var call = Put(key, merged, found.Context, ttl: null)
            .With(Call.ExpiresAtHeader, found.ExpiresAt?.ToString("O", CultureInfo.InvariantCulture));
        await WriteAsync("put", call, cancellationToken);
        return value;
    }

    private async Task<Siblings<Blob>> ReadAsync(Key key, CancellationToken cancellationToken)
    {
        var answer = await SendAsync(
            "get",
            Call.Harmless(HttpMethod.Get, PathOf(key)).Exact(_format.KeepsBytes),
            cancellationToken
        );
        var context = answer.Header(Call.ContextHeader);
        if (answer.Failure?.Code == Failure.KeyNotFound)
            return new([], context);
        if (answer.Require().Status != HttpStatusCode.MultipleChoices)
            return new([new Blob(answer.Body, answer.MediaType)], context) { ExpiresAt = answer.ExpiresAt };
        return ToSiblings(answer.Read(WireJson.Default.SiblingsDocument).Siblings, context);
    }

    private static Siblings<Blob> ToSiblings(List<RowDocument> rows, string? context) =>
        new([.. rows.Select(row => row.ReadValue())], context)
        {
            ExpiresAt = rows.Exists(row => row.ExpiresAt is null) ? null : rows.Max(row => row.ExpiresAt),
        };

    private Siblings<T> ToTyped(Key key, Siblings<Blob> found) =>
        new(Parse(key, found), found.Context) { ExpiresAt = found.ExpiresAt };

    private T[] Parse(Key key, Siblings<Blob> found) => [.. found.Values.Select(stored => _format.Read(key, stored))];

    private Call Put(Key key, Blob value, string? context, TimeSpan? ttl) =>
        Call.WriteAgain(HttpMethod.Put, Call.WithTimeToLive(PathOf(key), ttl), value.Bytes, value.MediaType)
            .With(Call.ContextHeader, context);

    internal TimeProvider Time => _transport.Time;

    /// <summary>The same keyspace with another time limit for each call.</summary>
    internal EventualKeyspace<T> Within(TimeSpan timeout) => new(_transport.Within(timeout), Name, _format, _level);

    internal KeyListing Listing(Key prefix) =>
        new(_transport, Name, _level, prefix.Copy()) { IsExact = _format.KeepsBytes };

    internal EventualBatches Batches(EventualBatches.ExistingRow? ifExisting, CancellationToken cancellationToken) =>
        new(_transport, Name, _level, cancellationToken) { IfExisting = ifExisting };

    private string PathOf(Key key) => key.PathBelow("/v1/kv", Name);

    private async Task WriteAsync(string operation, Call call, CancellationToken cancellationToken)
    {
        HttpBackend.RefuseInDelegate(_transport);
        (await SendAsync(operation, call, cancellationToken)).Require();
    }

    private Task<Answer> SendAsync(string operation, Call call, CancellationToken cancellationToken) =>
        _transport.SendAsync(call.At(_level).Named(operation, Name).Shareable(), cancellationToken);
}
