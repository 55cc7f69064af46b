using GrainDb.Client.Core;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Unique;

namespace GrainDb.Client;

public sealed partial class Keyspace<T>
{
    /// <summary>The rules that all its puts obey.</summary>
    internal UniqueRule[] Rules { get; private init; } = [];

    /// <summary>
    /// The same keyspace, whose puts throw <see cref="DuplicateValueException"/> if another key with the prefix has the
    /// same fields, also in transactions. The database then refuses puts of these keys without the rule. If the prefix
    /// has values already, new values and lookups that find nobody fail until <see cref="VerifyUniqueAsync"/>.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Fields see the value as a read would return it, so a member that is not stored has its default. A rule that
    /// cannot read the owner of a value throws <c>ValueFormatException</c>, because it cannot tell whether the value is
    /// free. Duplicates that exist already do not make a write fail that keeps its value, except if an expiring key is
    /// written in a transaction.
    /// </para>
    /// <para>
    /// A write that keeps its value costs one read more than without the rule, which <c>UpdateAsync</c> has made
    /// anyway. An interactive transaction also rewrites the reservation, and so does any transaction for a key with an
    /// expiry. A write with a new value costs two reads, or three if the value had an owner before, and one
    /// transaction. A put in an interactive transaction needs one read fewer.
    /// </para>
    /// <para>
    /// Even <c>PutAsync</c> is a conditional write under a rule. If others change the key faster than it can follow, it
    /// fails with <c>version_mismatch</c> at the timeout.
    /// </para>
    /// <para>
    /// <c>PutManyAsync</c> stores at most 333 rows in a transaction under one rule, and 200 under two, because a
    /// request has at most 1 000 checks. A <c>TransactionRequest</c> with more puts than that can get
    /// <c>txn_too_large</c>. It can have 1 000 if each put keeps its values and has a <c>CheckVersion</c> of its key,
    /// unless the keys expire. A failed check is reported before a duplicate.
    /// </para>
    /// </remarks>
    /// <param name="name">
    /// 1 to 64 of <c>a-z 0-9 - _ .</c>, and no other rule's in this keyspace. The rule keeps a key for each value under
    /// <c>unique/{name}/</c>.
    /// </param>
    /// <param name="prefix">The keys that it binds. Each of their values must be a <typeparamref name="T"/>.</param>
    /// <param name="fields">
    /// What must differ, taken together. A value is not bound if one of them is null. They must depend on nothing but
    /// the value.
    /// </param>
    public Keyspace<T> WithUnique(string name, Key prefix, IReadOnlyList<Func<T, object?>> fields)
    {
        UniqueRule.RefuseSecond(Rules.Select(rule => rule.Name), name);
        var added = UniqueRule.Of(
            name,
            new(Name, prefix.Bytes),
            fields,
            () => Format.Shape,
            (key, value) => Format.Read(new(key.Bytes), UniqueStore.ToBlob(value))
        );
        return new(Backend, View, Format) { LeaseId = LeaseId, Rules = [.. Rules, added] };
    }

    /// <summary>
    /// Reads the key that has a unique value. It needs no index, and sees every acknowledged write, whatever the level
    /// of this keyspace's reads is.
    /// </summary>
    /// <param name="name">The name that <see cref="WithUnique"/> got.</param>
    /// <param name="fields">
    /// A value for each field of the rule, <b>as that field returns it</b>: in lower case, if the field makes it so.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The entry; null if no key has the value, or if one of the fields is null.</returns>
    /// <exception cref="GrainDbException">
    /// <c>unique_rule_unverified</c>: it has found nobody, but a key may have the value without a reservation.
    /// </exception>
    /// <exception cref="ValueFormatException">The owner's value is no <typeparamref name="T"/>.</exception>
    public async Task<Entry<T>?> GetByUniqueAsync(
        string name,
        IReadOnlyList<object?> fields,
        CancellationToken cancellationToken = default
    ) =>
        Format.ToEntry(
            await FindUniqueAsync(
                name,
                fields,
                async key => (await Backend.Keys.GetAsync(AtLeader, new(key.Bytes), asOf: null, cancellationToken)).Row,
                snapshot: null,
                cancellationToken
            )
        );

    /// <summary>
    /// Puts a rule in force: has the database refuse puts without it, reserves the values that were written without
    /// it, and deletes the reservations of values that no key has any more. Run it as soon as all writers declare a new
    /// rule, and to end a suspension.
    /// </summary>
    /// <remarks>
    /// It needs the role <c>writer</c> for the rule's prefix and its reservations, and a response from every node that
    /// is up. In a database with several regions it also waits for a node that is down and votes for a range of the
    /// keyspace, until that counts as lost.
    /// </remarks>
    /// <param name="name">The name that <see cref="WithUnique"/> got.</param>
    /// <param name="cancellationToken">Ends the call. What it has done stays.</param>
    /// <returns>
    /// Each key whose value another key owns, with that key. Change or delete one of each pair, and call this again.
    /// </returns>
    /// <exception cref="ValueFormatException">A value under the prefix is no <typeparamref name="T"/>.</exception>
    public async Task<IReadOnlyList<(Key Key, Key Owner)>> VerifyUniqueAsync(
        string name,
        CancellationToken cancellationToken = default
    )
    {
        var store = new UniqueStore(Backend, cancellationToken);
        var duplicates = await new UniqueVerification(store, UniqueRule.Find(Rules, name)).RunAsync();
        return [.. duplicates.Select(each => (new Key(each.Key.Bytes), new Key(each.Owner.Bytes)))];
    }

    /// <summary>Finds the owner of a value with the caller's reads, which can be those of a transaction.</summary>
    internal async Task<StoredRow?> FindUniqueAsync(
        string name,
        IReadOnlyList<object?> fields,
        Func<RawKey, Task<StoredRow?>> read,
        Func<string>? snapshot,
        CancellationToken cancellationToken
    )
    {
        var store = new UniqueStore(Backend, cancellationToken);
        var found = await UniqueLookup.FindAsync(
            store,
            UniqueRule.Find(Rules, name),
            fields,
            read,
            UniqueStore.ToRow,
            snapshot
        );
        return found?.Read;
    }

    /// <summary>Returns null if the value needs no reservation.</summary>
    internal UniquePut? ToUniquePut(Key key, Blob value) =>
        Rules.Length == 0 ? null : UniquePut.Of(Rules, new(Name, key.Bytes), UniqueStore.ToValue(value));

    /// <summary>The rules that bind a key.</summary>
    internal UniqueRule[] RulesOf(Key key) =>
        Rules.Length == 0 ? [] : [.. Rules.Where(rule => rule.Covers(new(Name, key.Bytes)))];

    private Task<WriteReply> PutUnderRulesAsync(
        Key key,
        Blob value,
        TimeSpan? ttl,
        string? expected,
        RawRow? found,
        CancellationToken cancellationToken
    )
    {
        var put = ToUniquePut(key, value);
        return Backend.UniqueRules.RunAsync(new UniqueStore(Backend, cancellationToken), RulesOf(key), () =>
            put is null
                ? SendPutAsync(key, value, ttl, expected, cancellationToken)
                : PutUniqueAsync(put with { Expected = expected, Found = found }, value, ttl, cancellationToken)
        );
    }

    private async Task<WriteReply> PutUniqueAsync(
        UniquePut put,
        Blob value,
        TimeSpan? ttl,
        CancellationToken cancellationToken
    )
    {
        var (store, key) = (new UniqueStore(Backend, cancellationToken), new Key(put.Key.Bytes));
        var result = default(WriteReply);
        return await UniqueWrite.RunAsync(store, put with { IsPlain = LeaseId is null }, CommitAsync)
            ? result
            : new(Version: null, LeaseDigest: null, Mismatch());

        async Task<bool> CommitAsync(UniquePlan plan)
        {
            if (plan.Writes.Count == 0)
                result = await SendPutAsync(key, value, ttl, plan.Checks[put.Key], cancellationToken);
            else
            {
                var request = store.ToRequest(plan).PutWithoutRules(this, ToChange(key, value, ttl));
                var sent = await request.SendAsync(Backend, cancellationToken);
                result = new(sent.IsCommitted ? sent.Version : null, LeaseDigest: null, Mismatch: null);
            }

            return result.Version is not null;
        }

        Failure Mismatch() =>
            new(Failure.VersionMismatch, Outcome.NotApplied, "The key has another version.")
            {
                Keys = [new(Name, key)],
            };
    }

    /// <summary>The answer of a transaction does not have the digest, as that of a put does.</summary>
    private async Task<string?> ReadLeaseDigestAsync(Key key, string version, CancellationToken cancellationToken)
    {
        try
        {
            return (await Backend.Keys.GetAsync(AtLeader, key, version, cancellationToken)).Row?.LeaseDigest;
        }
        catch (GrainDbException failed)
        {
            throw new GrainDbException(failed.Failure with { Outcome = Outcome.Applied }, failed);
        }
    }
}
