using GrainDb.Client.Core.Unique;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using GrainDb.Server.Unique;

namespace GrainDb.Server;

public sealed partial class LocalKeyspace<T>
{
    /// <summary>The rules that all its puts obey.</summary>
    private UniqueRule[] Rules { get; init; } = [];

    /// <summary>
    /// The same keyspace, whose puts throw <see cref="Interfaces.Values.DuplicateValueException"/> if another key with
    /// the prefix has the same fields, also in transactions. <b>The rule binds only writers that declare it</b>, so use
    /// the returned object for every write. If the prefix has values already, call <see cref="VerifyUniqueAsync"/>.
    /// </summary>
    /// <param name="name">
    /// 1 to 64 of <c>a-z 0-9 - _ .</c>, and no other rule's in this keyspace. The rule keeps a key for each value under
    /// <c>unique/{name}/</c>.
    /// </param>
    /// <param name="prefix">The keys that it binds. Each of their values must be a <typeparamref name="T"/>.</param>
    /// <param name="fields">
    /// What must differ, taken together. A value is not bound if one of them is null. They must depend on nothing but
    /// the value.
    /// </param>
    public LocalKeyspace<T> WithUnique(string name, string prefix, IReadOnlyList<Func<T, object?>> fields)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        UniqueRule.RefuseSecond(Rules.Select(rule => rule.Name), name);
        var added = UniqueRule.Of(name, new(Name, KeyText.Encode(prefix)), fields, (key, value) =>
            Format.Decode(key.Text, value.Bytes)
        );
        return new(_node, Name, Format) { LeaseId = LeaseId, Rules = [.. Rules, added] };
    }

    /// <summary>
    /// Reads the key that has a unique value. It needs no index, and sees every acknowledged write. A value that was
    /// written without the rule is found only after <see cref="VerifyUniqueAsync"/>.
    /// </summary>
    /// <param name="name">The name that <see cref="WithUnique"/> got.</param>
    /// <param name="fields">
    /// A value for each field of the rule, <b>as that field returns it</b>: in lower case, if the field makes it so.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The entry; null if no key has the value, or if one of the fields is null.</returns>
    public Task<LocalEntry<T>?> GetByUniqueAsync(
        string name,
        IReadOnlyList<object?> fields,
        CancellationToken cancellationToken = default
    ) =>
        FindUniqueAsync(
            name,
            fields,
            key => _node.ReadAsync(Name, key.Bytes.ToArray(), cancellationToken).AsTask(),
            cancellationToken
        );

    /// <summary>
    /// Reserves the values that were written without the rule, and deletes the reservations of values that no key has
    /// any more. Run it when the rule is new, and after an import or a recovery. Writers can go on meanwhile.
    /// </summary>
    /// <param name="name">The name that <see cref="WithUnique"/> got.</param>
    /// <param name="cancellationToken">Ends the call. What it has done stays.</param>
    /// <returns>
    /// Each key whose value another key owns, with that key. Change or delete one of each pair, and call this again.
    /// </returns>
    public async Task<IReadOnlyList<(string Key, string Owner)>> VerifyUniqueAsync(
        string name,
        CancellationToken cancellationToken = default
    )
    {
        var store = new NodeUniqueStore(_node, cancellationToken);
        var duplicates = await new UniqueVerification(store, UniqueRule.Find(Rules, name)).RunAsync();
        return [.. duplicates.Select(each => (each.Key.Text, each.Owner.Text))];
    }

    /// <summary>Finds the owner of a value with the caller's reads, which can be those of a transaction.</summary>
    internal async Task<LocalEntry<T>?> FindUniqueAsync(
        string name,
        IReadOnlyList<object?> fields,
        Func<RawKey, Task<ReadResult>> read,
        CancellationToken cancellationToken
    )
    {
        var store = new NodeUniqueStore(_node, cancellationToken);
        var found = await UniqueLookup.FindAsync(
            store,
            UniqueRule.Find(Rules, name),
            fields,
            read,
            NodeUniqueStore.ToRow
        );
        return found is var (owner, result) ? Format.Read(KeyText.Decode(owner.Bytes), result) : null;
    }

    /// <summary>Returns null for a deletion, and for a value that needs no reservation.</summary>
    internal UniquePut? ToUniquePut(KeyWrite write) =>
        Rules.Length == 0 || write.Kind != WriteKind.Put
            ? null
            : UniquePut.Of(Rules, new(Name, write.Key), new(write.Value, write.ContentType));

    private async Task<WriteResult> PutUniqueAsync(UniquePut put, KeyWrite write, CancellationToken cancellationToken)
    {
        var store = new NodeUniqueStore(_node, cancellationToken);
        var expected = write.Condition.Kind switch
        {
            ConditionKind.None => null,
            ConditionKind.NotExists => UniquePut.Absent,
            _ => $"{write.Condition.Version}",
        };
        var result = new WriteResult();
        if (await UniqueWrite.RunAsync(store, put with { Expected = expected, IsPlain = LeaseId is null }, CommitAsync))
            return result;
        var mismatch = Failure.NotApplied(ErrorCode.VersionMismatch, "the key has another version");
        return NodeAccess.About(WriteResult.Failed(mismatch), Name, write.Key);

        async Task<bool> CommitAsync(UniquePlan plan)
        {
            if (plan.Writes.Count == 0)
            {
                var version = NodeUniqueStore.ToVersion(plan.Checks[put.Key]!);
                result = await SendAsync(
                    write with
                    {
                        Condition = new(ConditionKind.VersionEquals, version),
                    },
                    cancellationToken
                );
                return result.Failure is not { Code: ErrorCode.VersionMismatch, Outcome: Outcome.NotApplied };
            }

            var own = new TransactWrite(Name, write with { Condition = WriteCondition.None }, Increment: null);
            var sent = await TransactAsync(store.ToRequest(plan, [own with { Lease = LeaseId }]), cancellationToken);
            result = new() { Version = sent.CommitTimestamp };
            return sent.Committed;
        }
    }

    /// <summary>Stores one batch of <c>PutManyAsync</c>.</summary>
    private Task PutBatchAsync(List<TransactWrite> batch, CancellationToken cancellationToken)
    {
        if (batch.Select(each => ToUniquePut(each.Write)).OfType<UniquePut>().ToList() is not [_, ..] puts)
            return TransactAsync(new() { Writes = batch }, cancellationToken);
        var store = new NodeUniqueStore(_node, cancellationToken);
        var written = batch.ToDictionary(
            each => new RawKey(Name, each.Write.Key),
            RawValue? (each) => new(each.Write.Value, each.Write.ContentType)
        );
        return UniqueWrite.RunAsync(store, puts, written, async plan =>
            (await TransactAsync(store.ToRequest(plan, batch), cancellationToken)).Committed
        );
    }

    /// <summary>The result of a transaction does not have the digest, as that of a put does.</summary>
    private async Task<string?> ReadLeaseDigestAsync(string key, Timestamp version, CancellationToken cancellationToken)
    {
        try
        {
            return (await _node.ReadAsync(Name, KeyText.Encode(key), version, cancellationToken)).LeaseDigest;
        }
        catch (GrainDbException failed)
        {
            throw new GrainDbException(failed.Failure with { Outcome = Outcome.Applied });
        }
    }
}
