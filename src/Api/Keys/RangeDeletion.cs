using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Api.Keys;

/// <summary>What one step of a <see cref="RangeDeletion"/> did.</summary>
/// <param name="Deleted">How many keys it deleted.</param>
/// <param name="ResumeKey">Where the next step begins; empty for the start, and null if none is needed.</param>
/// <param name="Timestamp">Of its commit, or of the snapshot in which it found no key.</param>
/// <param name="IsRepeated">Whether the same request took effect earlier.</param>
internal sealed record DeletedPage(int Deleted, byte[]? ResumeKey, Timestamp Timestamp, bool IsRepeated);

/// <summary>
/// Deletes the keys of an interval: each step finds one page of them, and deletes it in a transaction.
/// </summary>
internal sealed class RangeDeletion(IKeyValueStore keys, ITransactionStore transactions)
{
    public const int MaxKeys = 1000;

    private static readonly byte[] SmallestKey = [0];

    /// <summary>Refuses what a variable that was left empty makes of a prefix or an end.</summary>
    /// <param name="interval">The keys.</param>
    /// <param name="hasEmptyEnd">Whether the caller gave an end, but an empty one, which a scan takes for none.</param>
    /// <param name="all">How a caller names all keys; null if this one has done so.</param>
    /// <exception cref="GrainDbException">The interval can be a mistake.</exception>
    public static void RefuseMistakes(ScanQuery interval, bool hasEmptyEnd, string? all)
    {
        if (hasEmptyEnd)
            throw BadInput.Request("The end is empty. Leave it out to delete up to the last key of the keyspace.");
        if (all is not null && interval.Start.IsEmpty && interval.End is null)
            throw BadInput.Request($"This would delete all keys of the keyspace. Name a prefix or bounds, or {all}.");
    }

    /// <param name="keyspace">A strong keyspace that clients can write.</param>
    /// <param name="interval">Its bounds and its resume key count.</param>
    /// <param name="stamp">Null if the request has no idempotency key.</param>
    /// <param name="sign">Names the writer.</param>
    /// <param name="timeout">For the whole step.</param>
    /// <exception cref="GrainDbException">It failed. The outcome is that of this step.</exception>
    public async Task<DeletedPage> StepAsync(
        string keyspace,
        ScanQuery interval,
        IdempotencyStamp? stamp,
        Func<TransactRequest, TransactRequest> sign,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        using var deadline = Deadline.Start(timeout, cancellationToken);
        var query = interval with { AsOf = Timestamp.Zero, Limit = MaxKeys, Reverse = false, KeysOnly = true };
        var page = await keys.ScanAsync(keyspace, query, ReadConsistency.Linearizable, timeout, cancellationToken);
        if (page.Failure is not null)
            throw new GrainDbException(page.Failure);

        var doomed = page.Items.Select(row => row.Key).ToList();
        // A repetition finds other keys. So each attempt also deletes the interval's first possible key, whose range
        // remembers the idempotency key.
        if (stamp is not null && FirstKeyOf(interval) is { } first)
            doomed = [first, .. doomed.Where(key => !key.Span.SequenceEqual(first.Span))];
        if (doomed.Count == 0)
            return new(0, page.ResumeKey, page.ReadTimestamp, IsRepeated: false);

        var request = new TransactRequest
        {
            Writes = [.. doomed.Select(key => new TransactWrite(keyspace, Deletion(key), Increment: null))],
            Idempotency = stamp,
            StampsFirstWrite = true,
            ReportsExisted = true,
        };
        var result = await transactions.TransactAsync(sign(request), deadline.Left, cancellationToken);
        if (result.Failure is not null)
            throw new GrainDbException(result.Failure);

        // The keys that a repetition found are still there.
        var isRepeated = result.Repeated is not null;
        var resume = isRepeated && page.Items.Count > 0 ? interval.ResumeKey ?? [] : page.ResumeKey;
        return new(CountDeleted(result, page), resume, result.CommitTimestamp, isRepeated);
    }

    /// <summary>
    /// An answer may lack which keys existed. The scan's number is near that.
    /// </summary>
    private static int CountDeleted(TransactResult result, ScanResult page) =>
        result.Existed.Count > 0 ? result.Existed.Count(existed => existed)
        : result.Repeated is null ? page.Items.Count
        : 0;

    /// <summary>Null if the interval can have no key.</summary>
    private static ReadOnlyMemory<byte>? FirstKeyOf(ScanQuery interval)
    {
        var first = interval.Start.IsEmpty ? SmallestKey : interval.Start;
        if (interval.End is { } end && end.Span.SequenceCompareTo(first.Span) <= 0)
            return null;
        return first;
    }

    private static KeyWrite Deletion(ReadOnlyMemory<byte> key) =>
        new(key, WriteKind.Delete, Value: default, ContentType: "", WriteCondition.None, TimeToLive: null);
}
