using System.Runtime.CompilerServices;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Core.Unique;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Server.Unique;
using GrainDb.Updates;

namespace GrainDb.Server;

/// <summary>
/// A strong keyspace with values of one type. It is thread-safe. Keys are text of 1 to 4096 bytes in UTF-8. A call
/// throws <see cref="GrainDbException"/> if the database refuses it or does not answer in time. A cancelled write can
/// still take effect.
/// </summary>
/// <typeparam name="T">Type of the values.</typeparam>
public sealed partial class LocalKeyspace<T>
{
    private readonly NodeAccess _node;

    internal LocalKeyspace(NodeAccess node, string name, EntryFormat<T> format)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        (_node, Name, Format) = (node, name, format.In(name));
    }

    /// <summary>Its name.</summary>
    public string Name { get; }

    internal EntryFormat<T> Format { get; }

    /// <summary>Reads a key, and sees every acknowledged write. Returns null if the key does not exist.</summary>
    public async ValueTask<LocalEntry<T>?> GetAsync(string key, CancellationToken cancellationToken = default) =>
        Format.ReadAsReleased(key, await _node.ReadAsync(Name, KeyText.Encode(key), cancellationToken));

    /// <summary>Tells whether a key exists, whatever the type of its value is.</summary>
    public async ValueTask<bool> ExistsAsync(string key, CancellationToken cancellationToken = default) =>
        (await _node.ReadAsync(Name, KeyText.Encode(key), cancellationToken)).Found;

    /// <summary>
    /// Stores a value, and returns its version. With <paramref name="ttl"/>, 1 s to 3650 days, the key disappears after
    /// that time. <see cref="Ttl.Keep"/> keeps its expiry. Without either it never expires.
    /// </summary>
    public async Task<Timestamp> PutAsync(
        string key,
        T value,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    ) =>
        NodeAccess
            .Require(await WriteAsync(Format.PutAsReleased(key, value, ttl), found: null, cancellationToken))
            .Version;

    /// <summary>Like <see cref="PutAsync"/>, but returns null and stores nothing if the key exists.</summary>
    public Task<Timestamp?> TryAddAsync(
        string key,
        T value,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    ) =>
        TryWriteAsync(
            Format.PutAsReleased(key, value, ttl),
            new(ConditionKind.NotExists, Timestamp.Zero),
            cancellationToken
        );

    /// <summary>
    /// Like <see cref="PutAsync"/>, but returns null and stores nothing unless the key has this version.
    /// </summary>
    public Task<Timestamp?> TryUpdateAsync(
        string key,
        T value,
        Timestamp version,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    ) =>
        TryWriteAsync(
            Format.PutAsReleased(key, value, ttl),
            new(ConditionKind.VersionEquals, version),
            cancellationToken
        );

    /// <summary>
    /// Reads a key, and stores what a function makes of it, unless somebody has changed it meanwhile. Then <b>the
    /// function runs again</b>, so it should do nothing else that lasts. The key keeps its expiry.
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
    public async Task<LocalEntry<T>> UpdateAsync(
        string key,
        Func<LocalEntry<T>?, T> change,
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
    public async Task<LocalEntry<T>?> UpdateOrSkipAsync(
        string key,
        Func<LocalEntry<T>?, Update<T>> change,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(change);
        await using var rounds = LocalClaims.BeginRounds(_node, cancellationToken);
        var mustQueue = _node.QueuedKeys.Contains(Name, key);
        while (true)
        {
            var read = await _node.ReadAsync(Name, KeyText.Encode(key), cancellationToken);
            var found = Format.Read(key, read);
            if (change(found) is not { HasValue: true, Value: var value })
                return found;
            if (mustQueue)
            {
                mustQueue = false;
                await rounds.QueueAsync([(Name, KeyText.Encode(key))], lastDuration: TimeSpan.Zero);
                continue;
            }

            var lifetime = KeyUpdate.LifetimeOf(found is not null, found?.ExpiresAt, ttl, Ttl.Keep);
            var write = Format.Put(key, value, lifetime) with
            {
                Condition = found is null
                    ? new(ConditionKind.NotExists, Timestamp.Zero)
                    : new(ConditionKind.VersionEquals, found.Version),
            };
            var result = await WriteAsync(
                write,
                Rules.Length > 0 ? NodeUniqueStore.ToRow(read) : null,
                cancellationToken
            );
            var isMismatch = result.Failure is { Code: ErrorCode.VersionMismatch, Outcome: Outcome.NotApplied };
            if (!isMismatch || !await rounds.TryWaitAsync((Name, write.Key)))
            {
                var version = NodeAccess.Require(result).Version;
                var expiresAt =
                    found?.ExpiresAt is { } kept ? Timestamp.FromTime(kept)
                    : write.TimeToLive is { } time ? version.Add(time)
                    : Timestamp.Zero;
                var digest = result.LeaseDigest;
                if (LeaseId is not null && Rules.Length > 0)
                    digest ??= await ReadLeaseDigestAsync(key, version, cancellationToken);
                return new(key, value, version, expiresAt, digest);
            }
        }
    }

    /// <summary>Deletes a key, whether or not it exists.</summary>
    public async Task DeleteAsync(string key, CancellationToken cancellationToken = default) =>
        NodeAccess.Require(await SendAsync(KeyText.Deletion(key), cancellationToken));

    /// <summary>Deletes a key, and returns whether it existed. Of concurrent callers only one gets true.</summary>
    public async Task<bool> DeleteIfExistsAsync(string key, CancellationToken cancellationToken = default) =>
        await TryWriteAsync(KeyText.Deletion(key), new(ConditionKind.Exists, Timestamp.Zero), cancellationToken)
            is not null;

    /// <summary>Deletes a key if it has this version, and returns whether it did.</summary>
    public async Task<bool> TryDeleteAsync(
        string key,
        Timestamp version,
        CancellationToken cancellationToken = default
    ) =>
        await TryWriteAsync(KeyText.Deletion(key), new(ConditionKind.VersionEquals, version), cancellationToken)
            is not null;

    /// <summary>
    /// Reads the keys with a prefix from one snapshot. They come in their order, unless the keyspace is partitioned by
    /// hash.
    /// </summary>
    /// <exception cref="System.Text.DecoderFallbackException">
    /// Another client has stored a key there that is not UTF-8.
    /// </exception>
    public async IAsyncEnumerable<LocalEntry<T>> ScanAsync(
        string prefix = "",
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        await foreach (var page in ReadPagesAsync(KeyText.FirstPage(prefix), cancellationToken))
        {
            foreach (var row in page.Items)
                yield return Format.ReadAsReleased(row);
        }
    }

    private async Task<Timestamp?> TryWriteAsync(
        KeyWrite write,
        WriteCondition condition,
        CancellationToken cancellationToken
    )
    {
        var result = await WriteAsync(write with { Condition = condition }, found: null, cancellationToken);
        return result.Failure is { Code: ErrorCode.VersionMismatch } ? null : NodeAccess.Require(result).Version;
    }

    /// <summary>Every put of one key goes through here. <paramref name="found"/> is what the caller has read.</summary>
    private Task<WriteResult> WriteAsync(KeyWrite write, RawRow? found, CancellationToken cancellationToken) =>
        ToUniquePut(write) is { } put
            ? PutUniqueAsync(put with { Found = found }, write, cancellationToken)
            : SendAsync(write, cancellationToken);

    private Task<WriteResult> SendAsync(KeyWrite write, CancellationToken cancellationToken)
    {
        return _node.RunAsync(async () => NodeAccess.About(await StoreAsync(), Name, write.Key), cancellationToken);

        async ValueTask<WriteResult> StoreAsync()
        {
            if (LeaseId is { } id && write.Kind == WriteKind.Put)
                return await _node.Leases.PutAsync(id, Name, write, null, _node.Timeout, cancellationToken);

            // The store gives the write an id, by which it repeats it if its leader dies.
            var options = new WriteOptions(WriteLevel.Quorum, Idempotency: null);
            return await _node.Keys.WriteAsync(Name, write, options, _node.Timeout, cancellationToken);
        }
    }
}
