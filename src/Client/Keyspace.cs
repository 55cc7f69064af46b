using System.Net;
using System.Runtime.CompilerServices;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Core.Unique;
using GrainDb.Client.Http;
using GrainDb.Client.Watching;
using GrainDb.Client.Wire;
using GrainDb.Updates;

namespace GrainDb.Client;

/// <summary>
/// A strong keyspace: its reads see every acknowledged write. It costs nothing to make, and is thread-safe. All methods
/// throw a <see cref="GrainDbException"/> when the database refuses the request, or nobody answers in time.
/// </summary>
/// <typeparam name="T">Type of the values.</typeparam>
public sealed partial class Keyspace<T> : IKeyspace<T>
{
    private readonly Transport _transport;
    private readonly Session? _session;
    private readonly ReadLevel _level;

    internal Keyspace(
        Transport transport,
        string name,
        ValueFormat<T> format,
        Session? session = null,
        ReadLevel? level = null
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        Name = name;
        Format = format;
        _transport = transport;
        _session = session;
        _level = level ?? ReadLevel.Linearizable;
    }

    /// <summary>Its name.</summary>
    public string Name { get; }

    internal ValueFormat<T> Format { get; }

    internal Session? Session => _session;

    /// <summary>
    /// The same keyspace, whose reads see at least what the session has seen and written. The nearest replica that has
    /// all of that answers.
    /// </summary>
    /// <param name="session">The session.</param>
    public Keyspace<T> In(Session session)
    {
        ArgumentNullException.ThrowIfNull(session);
        return new(_transport, Name, Format, session, ReadLevel.Session) { LeaseId = LeaseId, Rules = Rules };
    }

    /// <summary>The same keyspace with another level for its reads.</summary>
    /// <param name="level">The level.</param>
    public Keyspace<T> At(ReadLevel level)
    {
        ArgumentNullException.ThrowIfNull(level);
        return new(_transport, Name, Format, _session, level) { LeaseId = LeaseId, Rules = Rules };
    }

    /// <summary>Reads a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The entry; null if the key does not exist.</returns>
    public Task<Entry<T>?> GetAsync(Key key, CancellationToken cancellationToken = default) =>
        ValueFormatException.AsReleasedAsync(ReadAsync(key, cancellationToken));

    /// <summary>Reads a key as it was.</summary>
    /// <param name="key">The key.</param>
    /// <param name="timestamp">
    /// Any version of any key, the <see cref="Scan{T}.ReadTimestamp"/> of a scan, or an RFC 3339 time.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The entry; null if the key did not exist.</returns>
    public Task<Entry<T>?> GetAsOfAsync(Key key, string timestamp, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(timestamp);
        return ValueFormatException.AsReleasedAsync(
            GetAsync(key, $"asOf={Uri.EscapeDataString(timestamp)}", cancellationToken)
        );
    }

    /// <summary>Tells whether a key exists, without reading its value.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async Task<bool> ExistsAsync(Key key, CancellationToken cancellationToken = default)
    {
        // Not HEAD: its 404 has no body that tells a missing key from a missing keyspace.
        var call = Read(key.PathBelow("/v1/kv", Name))
            .With("If-None-Match", "*")
            .Named("exists", Name)
            .Shareable(LeaderOfRead(key));
        var answer = await _transport.SendAsync(call, cancellationToken);
        return answer.Failure?.Code != Failure.KeyNotFound && answer.Require() is not null;
    }

    /// <summary>Stores a value, whether or not the key exists.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="ttl">
    /// The key disappears this long after the write: 1 s to 3 650 days. Null for never, also if the old value had an
    /// expiry. <see cref="Ttl.Keep"/> keeps that expiry.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The new version.</returns>
    public async Task<string> PutAsync(
        Key key,
        T value,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    ) => (await PutAsync(key, value, ttl, expected: null, cancellationToken))!;

    /// <summary>Stores a value if the key does not exist.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="ttl">The key disappears this long after the write; null for never.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The new version; null if the key exists.</returns>
    public Task<string?> TryAddAsync(
        Key key,
        T value,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    ) => PutAsync(key, value, ttl, UniquePut.Absent, cancellationToken);

    /// <summary>Replaces a value if nobody has changed it.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The new value.</param>
    /// <param name="version">The version that the key must have.</param>
    /// <param name="ttl">
    /// The key disappears this long after the write. Null for never, and <see cref="Ttl.Keep"/> to keep its expiry.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The new version; null if the key has another version or does not exist.</returns>
    public Task<string?> TryUpdateAsync(
        Key key,
        T value,
        string version,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(version);
        return PutAsync(key, value, ttl, version, cancellationToken);
    }

    /// <summary>
    /// Reads a key at its leader, and stores what a function makes of it, unless somebody has changed it meanwhile.
    /// Then <b>the function runs again</b>, so it should do nothing else that lasts. The key keeps its expiry.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="change">Makes the new value of the entry, which is null if the key does not exist.</param>
    /// <param name="ttl">A key that this creates disappears after this time; null for never.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The entry that it stored.</returns>
    /// <exception cref="GrainDbException">
    /// It failed. The code is <c>version_mismatch</c> if others changed the key until the time limit. After an unknown
    /// outcome the function never runs again.
    /// </exception>
    /// <exception cref="ValueFormatException">The stored value is no <typeparamref name="T"/>.</exception>
    public async Task<Entry<T>> UpdateAsync(
        Key key,
        Func<Entry<T>?, T> change,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(change);
        return (await UpdateOrSkipAsync(key, found => new(change(found)), ttl, cancellationToken))!;
    }

    /// <summary>
    /// Like <see cref="UpdateAsync"/>, but the function can return <see cref="Update.Skip"/>. Then nothing is written:
    /// the key keeps its version, or stays absent, and no watch sees a change.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="change">Makes the new value of the entry, which is null if the key does not exist.</param>
    /// <param name="ttl">A key that this creates disappears after this time; null for never.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The entry that it stored. After a skip the one that the function got, which can be null.</returns>
    /// <exception cref="GrainDbException">It failed, as <see cref="UpdateAsync"/> can.</exception>
    /// <exception cref="ValueFormatException">The stored value is no <typeparamref name="T"/>.</exception>
    public async Task<Entry<T>?> UpdateOrSkipAsync(
        Key key,
        Func<Entry<T>?, Update<T>> change,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(change);
        await using var rounds = UpdateRounds.Begin(_transport, cancellationToken);
        while (true)
        {
            var read = await At(ReadLevel.Linearizable).FetchAsync(key, "", cancellationToken);
            var found = ReadEntry(key, read);
            if (change(found) is not { HasValue: true, Value: var value })
                return found;
            var lifetime = KeyUpdate.LifetimeOf(found is not null, found?.ExpiresAt, ttl, Ttl.Keep);
            var row = found is null
                ? null
                : new RawRow(new(read.Body, read.MediaType), found.Version, found.ExpiresAt is not null);
            var (version, digest, mismatch) = await StoreAsync(
                key,
                value,
                lifetime,
                found?.Version ?? UniquePut.Absent,
                row,
                cancellationToken
            );
            if (version is not null)
            {
                if (LeaseId is not null && Rules.Length > 0)
                    digest ??= await ReadLeaseDigestAsync(key, version, cancellationToken);
                return new(key, value, version, found is null ? ExpiryOf(version, ttl) : found.ExpiresAt)
                {
                    LeaseDigest = digest,
                };
            }

            if (!await rounds.TryWaitAsync((Name, key.Bytes)))
                throw new GrainDbException(mismatch!);
            ClientInstruments.CountRetry("update", Name, mismatch!);
        }
    }

    /// <summary>Deletes a key, whether or not it exists.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async Task DeleteAsync(Key key, CancellationToken cancellationToken = default) =>
        (
            await _transport.SendAsync(Write(HttpMethod.Delete, key, ttl: null, value: null), cancellationToken)
        ).Require();

    /// <summary>Deletes a key, and tells whether it existed.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>False if the key did not exist. Of several callers at once, only one gets true.</returns>
    public async Task<bool> DeleteIfExistsAsync(Key key, CancellationToken cancellationToken = default)
    {
        // Nodes of earlier versions know this condition, but not the header GrainDb-Existed.
        var answer = await _transport.SendAsync(
            Write(HttpMethod.Delete, key, ttl: null, value: null).With("If-Match", "*"),
            cancellationToken
        );
        return !answer.IsMismatch && answer.Require() is not null;
    }

    /// <summary>Deletes a key if nobody has changed it.</summary>
    /// <param name="key">The key.</param>
    /// <param name="version">The version that the key must have.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>False if the key has another version or does not exist.</returns>
    public async Task<bool> TryDeleteAsync(Key key, string version, CancellationToken cancellationToken = default)
    {
        var answer = await _transport.SendAsync(
            Write(HttpMethod.Delete, key, ttl: null, value: null).With("If-Match", Quote(version)),
            cancellationToken
        );
        return !answer.IsMismatch && answer.Require() is not null;
    }

    /// <summary>
    /// Adds to a key's integer, which is stored as decimal text. Many clients can do this to one key at once.
    /// </summary>
    /// <param name="key">The key. If it does not exist, it counts as 0.</param>
    /// <param name="by">What to add; can be negative.</param>
    /// <param name="ttl">
    /// A key that this creates disappears after this time; null for never. Another one keeps its expiry.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The sum.</returns>
    public async Task<long> IncrementAsync(
        Key key,
        long by = 1,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    ) =>
        (
            await new TransactionRequest { Session = _session }
                .Increment(this, key, by, ttl)
                .SendAsync(_transport, cancellationToken)
        ).GetNumber(this, key);

    /// <summary>Reads keys in their order. All pages show one snapshot.</summary>
    /// <param name="range">Which keys; all of them by default.</param>
    public Scan<T> ScanAsync(KeyRange? range = null) =>
        new(_transport, Format, $"/v1/kv/{UrlPath.Segment(Name)}", range, (path, position) =>
            ScanFrom(position, range?.IsDescending == true, path)
        );

    /// <summary>Reads the versions of a key that are still stored, the newest first.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async IAsyncEnumerable<HistoricVersion<T>> HistoryAsync(
        Key key,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        var path = key.PathBelow("/v1/history", Name);
        string? cursor = null;
        do
        {
            var call = Call.Harmless(HttpMethod.Get, Call.WithQuery(path, cursor is null ? "" : $"cursor={cursor}"))
                .Exact(Format.IsExact)
                .Named("history", Name);
            var page = (await _transport.SendAsync(call, cancellationToken)).Read(WireJson.Default.HistoryPage);
            foreach (var row in page.Versions)
                yield return new(
                    row.Version!,
                    row.Time,
                    row.Deleted,
                    row.Deleted ? default : Format.ReadAsReleased(key, row.ReadValue()),
                    row.ExpiresAt
                )
                {
                    LeaseDigest = row.LeaseDigest,
                };
            cursor = page.Cursor;
        } while (cursor is not null);
    }

    /// <summary>
    /// Follows the changes: every committed version once, in the order of their versions. The enumeration lasts until
    /// you end it. When its node dies, it continues at another one where it was.
    /// </summary>
    /// <param name="prefix">Only keys that begin with this; by default all.</param>
    /// <param name="from">
    /// Changes after this: a <see cref="Change{T}.Cursor"/> of a watch with the same prefix, any version, the
    /// <see cref="Scan{T}.ReadTimestamp"/> of a scan, or an RFC 3339 time. By default those from now on; but only with
    /// <c>from</c> it is certain from which one.
    /// </param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    /// <exception cref="ValueFormatException">
    /// A value is no <typeparamref name="T"/>. Watch from its cursor to go on behind it.
    /// </exception>
    /// <exception cref="GrainDbException">
    /// Nobody answered within the time limit at first. Or <c>cursor_compacted</c>: the changes after
    /// <paramref name="from"/> are no longer stored. Scan the keyspace, and watch from there.
    /// </exception>
    public IAsyncEnumerable<Change<T>> WatchAsync(
        Key prefix = default,
        string? from = null,
        CancellationToken cancellationToken = default
    ) => WatchWithProgressAsync(prefix, from, cancellationToken).Select(next => next.Change).OfType<Change<T>>();

    /// <summary>
    /// Follows the changes as <see cref="WatchAsync"/> does, and also gives a newer cursor about every five seconds
    /// while nothing changes. A program that stores each cursor can continue after a restart, however long ago the
    /// last change was. A cursor comes only after all changes before it.
    /// </summary>
    /// <inheritdoc cref="WatchAsync"/>
    public IAsyncEnumerable<WatchEvent<T>> WatchWithProgressAsync(
        Key prefix = default,
        string? from = null,
        CancellationToken cancellationToken = default
    ) => ChangeFeed.ReadAsync(_transport, this, prefix, from, cancellationToken);

    /// <summary>The first twelve hex digits of a version are the milliseconds of its commit.</summary>
    private static DateTimeOffset? ExpiryOf(string version, TimeSpan? ttl) =>
        ttl is { } time && time > TimeSpan.Zero
            ? DateTimeOffset.FromUnixTimeMilliseconds(Convert.ToInt64(version[..12], 16) + Durations.Milliseconds(time))
            : null;

    /// <summary>The read for new methods.</summary>
    /// <exception cref="ValueFormatException">The value has another type.</exception>
    internal Task<Entry<T>?> ReadAsync(Key key, CancellationToken cancellationToken) =>
        GetAsync(key, "", cancellationToken);

    private static string Quote(string version)
    {
        ArgumentException.ThrowIfNullOrEmpty(version);
        return $"\"{version}\"";
    }

    private async Task<Entry<T>?> GetAsync(Key key, string parameter, CancellationToken cancellationToken) =>
        ReadEntry(key, await FetchAsync(key, parameter, cancellationToken));

    private Task<Answer> FetchAsync(Key key, string parameter, CancellationToken cancellationToken) =>
        _transport.SendAsync(
            Read(Call.WithQuery(key.PathBelow("/v1/kv", Name), parameter))
                .Named("get", Name)
                .Shareable(LeaderOfRead(key)),
            cancellationToken
        );

    /// <summary>For the other levels the nearest replica will do.</summary>
    private QualifiedKey? LeaderOfRead(Key key) => _level == ReadLevel.Linearizable ? new(Name, key) : null;

    private Call Read(string path) =>
        Call.Harmless(HttpMethod.Get, path, session: _session).With("GrainDb-Consistency", _level.Header);

    private Call ScanFrom(Key position, bool isDescending, string path) =>
        Read(path).Named("scan", Name).ScanningFrom(LeaderOfRead(position), isDescending);

    internal Entry<T>? ReadEntry(Key key, Answer answer)
    {
        if (answer.Failure?.Code == Failure.KeyNotFound)
            return null;
        answer.Require();
        if (answer.Status != HttpStatusCode.OK)
            throw new InvalidOperationException(
                $"{Name} is an eventual keyspace, and the key {key.Quoted} has several values."
            );
        return new(key, Format.Read(key, new Blob(answer.Body, answer.MediaType)), answer.Version, answer.ExpiresAt)
        {
            LeaseDigest = answer.LeaseDigest,
        };
    }

    private async Task<string?> PutAsync(
        Key key,
        T value,
        TimeSpan? ttl,
        string? expected,
        CancellationToken cancellationToken
    ) => (await StoreAsync(key, value, ttl, expected, found: null, cancellationToken)).Version;

    /// <summary>
    /// Every put of one key goes through here. <see cref="UniquePut"/> explains <paramref name="expected"/> and
    /// <paramref name="found"/>.
    /// </summary>
    private Task<PutResult> StoreAsync(
        Key key,
        T value,
        TimeSpan? ttl,
        string? expected,
        RawRow? found,
        CancellationToken cancellationToken
    )
    {
        var blob = Format.Write(key, value);
        return ToUniquePut(key, blob) is { } put
            ? PutUniqueAsync(put with { Expected = expected, Found = found }, blob, ttl, cancellationToken)
            : SendPutAsync(key, blob, ttl, expected, cancellationToken);
    }

    private async Task<PutResult> SendPutAsync(
        Key key,
        Blob value,
        TimeSpan? ttl,
        string? expected,
        CancellationToken cancellationToken
    )
    {
        var call = Write(HttpMethod.Put, key, ttl, value);
        if (expected == UniquePut.Absent)
            call.With("If-None-Match", "*");
        else if (expected is not null)
            call.With("If-Match", Quote(expected));
        var answer = await _transport.SendAsync(call, cancellationToken);
        return expected is not null && answer.IsMismatch
            ? new(Version: null, LeaseDigest: null, answer.Failure)
            : new(answer.Require().Version, LeaseId is null ? null : answer.LeaseDigest, Mismatch: null);
    }

    private Call Write(HttpMethod method, Key key, TimeSpan? ttl, Blob? value) =>
        Call.Write(
                method,
                WithLeaseParameter(Call.WithTimeToLive(key.PathBelow("/v1/kv", Name), ttl), method),
                body: value?.Bytes,
                mediaType: value?.MediaType,
                session: _session
            )
            .Named(value is null ? "delete" : "put", Name)
            .Shareable(new(Name, key));

    /// <summary>A put has either its version, or the failure that says that its condition did not hold.</summary>
    private readonly record struct PutResult(string? Version, string? LeaseDigest, Failure? Mismatch);
}
