using System.Runtime.CompilerServices;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Core.Unique;
using GrainDb.Client.Wire;
using GrainDb.Updates;

namespace GrainDb.Client;

/// <summary>
/// A strong keyspace: its reads see every acknowledged write. It costs nothing to make, and is thread-safe. All methods
/// throw a <see cref="GrainDbException"/> when the database refuses the request, or nobody responds in time.
/// </summary>
/// <typeparam name="T">Type of the values.</typeparam>
public sealed partial class Keyspace<T> : IKeyspace<T>
{
    internal Keyspace(IBackend backend, string name, ValueFormat<T> format)
        : this(backend, new ReadView(name, format.KeepsBytes, ReadLevel.Linearizable, Session: null), format) =>
        ArgumentException.ThrowIfNullOrEmpty(name);

    private Keyspace(IBackend backend, ReadView view, ValueFormat<T> format)
    {
        Backend = backend;
        View = view;
        Format = format;
    }

    /// <summary>Its name.</summary>
    public string Name => View.Keyspace;

    internal IBackend Backend { get; }

    internal ReadView View { get; }

    internal ValueFormat<T> Format { get; }

    /// <summary>For the reads on which a write depends, whatever the level of this keyspace is.</summary>
    private ReadView AtLeader => View with { Level = ReadLevel.Linearizable };

    /// <summary>
    /// The same keyspace, whose reads see at least what the session has seen and written. The nearest replica that has
    /// all of that responds.
    /// </summary>
    /// <param name="session">The session.</param>
    public Keyspace<T> In(Session session)
    {
        ArgumentNullException.ThrowIfNull(session);
        return new(Backend, View with { Session = session, Level = ReadLevel.Session }, Format)
        {
            LeaseId = LeaseId,
            Rules = Rules,
        };
    }

    /// <summary>The same keyspace with another level for its reads.</summary>
    /// <param name="level">The level.</param>
    public Keyspace<T> At(ReadLevel level)
    {
        ArgumentNullException.ThrowIfNull(level);
        return new(Backend, View with { Level = level }, Format) { LeaseId = LeaseId, Rules = Rules };
    }

    /// <summary>Reads a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The entry; null if the key does not exist.</returns>
    /// <exception cref="ValueFormatException">The stored value is no <typeparamref name="T"/>.</exception>
    public Task<Entry<T>?> GetAsync(Key key, CancellationToken cancellationToken = default) =>
        ReadAsync(key, asOf: null, cancellationToken);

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
        return ReadAsync(key, timestamp, cancellationToken);
    }

    /// <summary>Tells whether a key exists, without reading its value.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task<bool> ExistsAsync(Key key, CancellationToken cancellationToken = default) =>
        Backend.Keys.ExistsAsync(View, key, cancellationToken);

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

    /// <summary>
    /// Changes a value if nobody else has. It reads the key first, to keep the stored members that
    /// <typeparamref name="T"/> lacks.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The new value.</param>
    /// <param name="version">The version that the key must have.</param>
    /// <param name="ttl">
    /// The key disappears this long after the write. A key that expires needs one, <see cref="Ttl.Keep"/> or
    /// <see cref="Ttl.Never"/>.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The new version; null if the key has another version or does not exist.</returns>
    /// <exception cref="InvalidOperationException">The key would lose its expiry or its lease unasked.</exception>
    /// <exception cref="NotSupportedException">An element of a list would lose a stored member.</exception>
    public Task<string?> TryUpdateAsync(
        Key key,
        T value,
        string version,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(version);
        return UpdateVersionAsync(key.Copy(), value, version, ttl, cancellationToken);
    }

    /// <summary>
    /// Reads a key at its leader, and stores what a function makes of it, unless somebody has changed it meanwhile.
    /// Then <b>the function runs again</b>, so it should do nothing else that lasts. The key keeps its expiry, and
    /// the stored members that <typeparamref name="T"/> lacks.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="change">Makes the new value of the entry, which is null if the key does not exist.</param>
    /// <param name="ttl">
    /// A key that this creates, or takes out of its lease, disappears after this time. <see cref="Ttl.Never"/> also
    /// takes away an expiry.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The entry that it stored.</returns>
    /// <exception cref="GrainDbException">
    /// It failed. The code is <c>version_mismatch</c> if others changed the key until the timeout. After an unknown
    /// outcome the function never runs again.
    /// </exception>
    /// <exception cref="ValueFormatException">The stored value is no <typeparamref name="T"/>.</exception>
    /// <exception cref="InvalidOperationException">The key would lose its lease unasked.</exception>
    /// <exception cref="NotSupportedException">An element of a list would lose a stored member.</exception>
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
    /// <param name="ttl">
    /// A key that this creates, or takes out of its lease, disappears after this time. <see cref="Ttl.Never"/> also
    /// takes away an expiry.
    /// </param>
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
        await using var rounds = Backend.BeginRounds(cancellationToken);
        var mustQueue = Backend.Transactions.MustQueue(new(Name, key));
        while (true)
        {
            var (row, _) = await Backend.Keys.GetAsync(AtLeader, key, asOf: null, cancellationToken);
            var found = Format.ToEntry(row);
            if (change(found) is not { HasValue: true, Value: var value })
                return found;
            if (mustQueue)
            {
                mustQueue = false;
                await rounds.QueueAsync([(Name, key.Bytes)], lastDuration: TimeSpan.Zero);
                continue;
            }

            var lifetime = row is { } stored ? KeyLifetime.Of(stored).TtlOfUpdate(ttl, LeaseId) : ttl;
            var (version, digest, mismatch) = await StoreAsync(
                key,
                Complete(key, Format.Write(key, value), lifetime, row),
                lifetime,
                found?.Version ?? UniquePut.Absent,
                UniqueStore.ToRow(row),
                cancellationToken
            );
            if (version is not null)
            {
                if (LeaseId is not null && Rules.Length > 0)
                    digest ??= await ReadLeaseDigestAsync(key, version, cancellationToken);
                return new(key, value, version, lifetime == Ttl.Keep ? found?.ExpiresAt : ExpiryOf(version, lifetime))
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
    public Task DeleteAsync(Key key, CancellationToken cancellationToken = default) =>
        RemoveAsync(key, condition: default, cancellationToken);

    /// <summary>Deletes a key, and tells whether it existed.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>False if the key did not exist. Of several callers at once, only one gets true.</returns>
    public Task<bool> DeleteIfExistsAsync(Key key, CancellationToken cancellationToken = default) =>
        RemoveAsync(key, new(Exists: true), cancellationToken);

    /// <summary>Deletes a key if nobody has changed it.</summary>
    /// <param name="key">The key.</param>
    /// <param name="version">The version that the key must have.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>False if the key has another version or does not exist.</returns>
    public async Task<bool> TryDeleteAsync(Key key, string version, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(version);
        return await RemoveAsync(key, new(version), cancellationToken);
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
        (await new TransactionRequest().Increment(this, key, by, ttl).SendAsync(Backend, cancellationToken)).GetNumber(
            this,
            key
        );

    /// <summary>Reads keys in their order. All pages show one snapshot.</summary>
    /// <param name="range">Which keys; all of them by default.</param>
    public Scan<T> ScanAsync(KeyRange? range = null) =>
        new(Format, range, ReadPagesAsync) { ParsesAhead = Format is not BlobFormat };

    /// <summary>Reads the versions of a key that are still stored, the newest first.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async IAsyncEnumerable<HistoricVersion<T>> HistoryAsync(
        Key key,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        string? cursor = null;
        do
        {
            var page = await Backend.Keys.HistoryAsync(View, key, cursor, cancellationToken);
            foreach (var each in page.Versions)
            {
                var value = each.IsDeleted ? default : Format.Read(key, each.Value);
                yield return new(each.Version, each.Time, each.IsDeleted, value, each.ExpiresAt)
                {
                    LeaseDigest = each.LeaseDigest,
                };
            }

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
    /// Nobody responded within the timeout at first. Or <c>cursor_compacted</c>: the changes after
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
    ) =>
        Backend
            .Keys.WatchAsync(View, prefix, from, cancellationToken)
            .Select(next => new WatchEvent<T>(next.Change is null ? null : ReadChange(next.Change), next.Cursor));

    private static DateTimeOffset? ExpiryOf(string version, TimeSpan? ttl) =>
        ttl is { } time && time > TimeSpan.Zero
            ? Versions.ToTime(Versions.ToNumber(version)) + TimeSpan.FromMilliseconds(Durations.Milliseconds(time))
            : null;

    private async Task<Entry<T>?> ReadAsync(Key key, string? asOf, CancellationToken cancellationToken) =>
        Format.ToEntry((await Backend.Keys.GetAsync(View, key, asOf, cancellationToken)).Row);

    private Change<T> ReadChange(Change<Blob> change)
    {
        var (key, isDeleted, stored, version, previous, expiresAt, cursor) = change;
        var value = isDeleted ? default : Format.Read(key, stored, cursor);
        return new(key, isDeleted, value, version, previous, expiresAt, cursor)
        {
            IsExpired = change.IsExpired,
            LeaseDigest = change.LeaseDigest,
        };
    }

    private async Task<bool> RemoveAsync(Key key, KeyCondition condition, CancellationToken cancellationToken)
    {
        RunningDelegate.Current?.RefuseWrite(Backend);
        var reply = await Backend.Keys.WriteAsync(
            KeyChange.Delete(new(Name, key)),
            condition,
            View.Session,
            cancellationToken
        );
        return reply.Mismatch is null;
    }

    private async Task<string?> PutAsync(
        Key key,
        T value,
        TimeSpan? ttl,
        string? expected,
        CancellationToken cancellationToken
    ) => (await StoreAsync(key, Format.Write(key, value), ttl, expected, found: null, cancellationToken)).Version;

    private async Task<string?> UpdateVersionAsync(
        Key key,
        T value,
        string version,
        TimeSpan? ttl,
        CancellationToken cancellationToken
    )
    {
        var written = Format.Write(key, value); // at once, because the caller can change the value during the read
        StoredRow? row = null;
        var canLose = Format.Contract is { CanHaveMembers: true } || !KeyLifetime.IsChosen(ttl, LeaseId);
        var digits = version.Trim('"'); // a silo's node also takes an ETag
        if (canLose && digits.All(char.IsAsciiHexDigit))
            (row, _) = await Backend.Keys.GetAsync(AtLeader, key, asOf: null, cancellationToken);

        // The put of another version is sent too, because its answer tells a stale version from a malformed one.
        if (!digits.Equals(row?.Version, StringComparison.OrdinalIgnoreCase))
            row = null;
        var reply = await StoreAsync(
            key,
            Complete(key, written, ttl, row),
            ttl,
            version,
            UniqueStore.ToRow(row),
            cancellationToken
        );
        return reply.Version;
    }

    /// <summary>Returns what an update stores in the place of a row. Throws if it would lose something.</summary>
    private Blob Complete(Key key, Blob value, TimeSpan? ttl, StoredRow? replaced)
    {
        if (replaced is not { } row)
            return value;
        KeyLifetime.Of(row).RequireChoice(key, ttl, LeaseId);
        return Format.KeepUnknown(key, value, row.Value);
    }

    /// <summary>
    /// Every put of one key goes through here. <see cref="UniquePut"/> explains <paramref name="expected"/> and
    /// <paramref name="found"/>.
    /// </summary>
    private Task<WriteReply> StoreAsync(
        Key key,
        Blob value,
        TimeSpan? ttl,
        string? expected,
        RawRow? found,
        CancellationToken cancellationToken
    )
    {
        RunningDelegate.Current?.RefuseWrite(Backend);
        return Rules.Length == 0
            ? SendPutAsync(key, value, ttl, expected, cancellationToken)
            : PutUnderRulesAsync(key.Copy(), value, ttl, expected, found, cancellationToken);
    }

    private KeyChange ToChange(Key key, Blob value, TimeSpan? ttl) =>
        new(new(Name, key), value, ttl)
        {
            Lease = LeaseId,
            UniqueRules = Backend.UniqueRules.NamesOf(Rules, new(Name, key.Bytes)),
        };

    private Task<WriteReply> SendPutAsync(
        Key key,
        Blob value,
        TimeSpan? ttl,
        string? expected,
        CancellationToken cancellationToken
    ) =>
        Backend.Keys.WriteAsync(
            ToChange(key, value, ttl),
            expected == UniquePut.Absent ? new(Exists: false) : new(expected),
            View.Session,
            cancellationToken
        );
}
