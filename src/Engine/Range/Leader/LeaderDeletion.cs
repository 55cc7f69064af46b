using System.Diagnostics;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// One step of the deletion of an interval (<see cref="TransactRequest.Deletion"/>).
/// <list type="number">
/// <item>It scans the first keys of the interval in this range, like any reader of the present.</item>
/// <item>Under the gate it drops those that have gone since, so that its number is exact.</item>
/// <item>It commits the tombstones of the others as a transaction, which waits for intents and locks.</item>
/// </list>
/// It never scans again, or one busy writer would starve it. So a key that is new since the scan stays.
/// </summary>
internal sealed class LeaderDeletion(
    Leadership leadership,
    ProposalQueue proposals,
    RequestChecks checks,
    LeaderReader reader,
    TransactionParticipant transactions,
    RangeTransact request
)
{
    private const int MaxKeyBytes = 1 << 20;

    /// <summary>A scan that finds few keys among many, as in a hashed keyspace, ends after this time.</summary>
    private static readonly TimeSpan ScanPatience = TimeSpan.FromMilliseconds(500);

    private readonly RangeReplica _replica = leadership.Replica;
    private readonly ScanQuery _interval = request.Request.Deletion!;

    /// <summary>Whether the answer is that of an earlier attempt, which has deleted other keys.</summary>
    private bool _isRepeated;

    public async ValueTask<TransactResult> RunAsync()
    {
        if (Check() is { } refused)
            return TransactResult.Failed(refused);
        var (start, end) = ScanBounds.Of(_interval, leadership.Options.Partitioning);
        var page = await reader.ScanAsync(ScanOf(start, end));
        if (page.Failure is { } unread)
            return TransactResult.Failed(unread);
        var result = await leadership.RunAsync(timeout => Commit(page, timeout));
        if (result.Failure is not null)
            return result;

        var resume = _isRepeated && page.Items.Count > 0 ? start : page.ResumeKey ?? NextRangeBelow(end);
        if (_isRepeated && result.Repeated is null)
            result = await RecountAsync(result, start, end);
        return result with { ResumeKey = resume };
    }

    /// <summary>The request's write only names the writer. Its key can lie in another range.</summary>
    private Failure? Check()
    {
        lock (_replica.Gate)
            return checks.Check(With([])) ?? WriteRefusal.CheckWrite(_replica.Clock);
    }

    private RangeTransact With(IReadOnlyList<TransactWrite> writes) =>
        request with
        {
            Request = request.Request with { Writes = writes },
        };

    private RangeScan ScanOf(byte[] start, byte[]? end)
    {
        var isHashed = leadership.Options.Partitioning == KeyspacePartitioning.Hash;
        var filter = isHashed ? new KeyInterval(_interval.Start, _interval.End) : null;
        var limit = _replica.Options.Capacity.DeletionKeys;
        return new(
            start,
            end,
            Timestamp.Zero,
            limit,
            Reverse: false,
            KeysOnly: true,
            MaxKeyBytes,
            filter,
            request.Generation
        )
        {
            Patience = ScanPatience,
        };
    }

    /// <summary>Returns where the next range begins; null if the interval ends before that.</summary>
    private byte[]? NextRangeBelow(byte[]? end) =>
        leadership.Descriptor.End is { } next
        && (end is null || next.AsSpan().SequenceCompareTo(end) < 0)
        && !DeletionFaults.EndsWithRange
            ? next
            : null;

    private Attempted<TransactResult> Commit(ScanResult page, long timeout)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        if (!_replica.Store.CanReadAt(page.ReadTimestamp))
            return TransactResult.Failed(
                RangeFailures.TryAgain(
                    ErrorCode.Unavailable,
                    $"range {leadership.Range} has collected the snapshot of the deletion"
                )
            );
        var changed = FindChanged(page);

        // The commit lies above the transaction's beginning, and what has expired by then must not count.
        _replica.Clock.TryReceive(request.Transaction.Began);
        var now = _replica.Clock.Now();
        var tombstones = new PackedWritesBuilder(keyspace: "");
        foreach (var row in page.Items)
        {
            var (isTombstone, expiresAt) = changed.GetValueOrDefault(row.Key, new(IsTombstone: false, row.ExpiresAt));
            if ((!isTombstone && (expiresAt.IsZero || expiresAt > now)) || DeletionFaults.CountsWalk)
                tombstones.Delete(row.Key.Span);
        }

        var step = tombstones.Count == 0 ? With([]) : With(tombstones.Build(request.Request.Writes[0].Write.Writer));
        if (transactions.FindRepeated(step, timeout) is { } repeated)
        {
            _isRepeated = repeated.Blocked is null;
            return repeated;
        }

        if (step.Request is not { Writes: [], Idempotency: null })
            return transactions.Transact(step, timeout);

        // Without a record the answer is no commit, so a node that has an unanswered attempt first aborts that one.
        return Attempted<TransactResult>.Once(
            proposals.Answer(ProposalQueue.Done, dependsOnProposal: proposals.HasRecords),
            TransactResult.Failed,
            _ => new() { CommitTimestamp = now, Increments = [0] }
        );
    }

    /// <summary>Returns the newest version, applied or proposed, of each key that has changed since the scan.</summary>
    private Dictionary<ReadOnlyMemory<byte>, Newest> FindChanged(ScanResult page)
    {
        var changed = new Dictionary<ReadOnlyMemory<byte>, Newest>(KeyComparer.Instance);
        if (page.Items is not [var first, ..])
            return changed;
        var start = first.Key.ToArray();
        byte[] end = [.. page.Items[^1].Key.Span, 0];

        // The versions of a key come newest first.
        foreach (var row in _replica.Store.Between(start, end, page.ReadTimestamp, Timestamp.Max, int.MaxValue))
            changed.TryAdd(row.Key, new(row.Version.IsTombstone, row.Version.ExpiresAt));
        foreach (var proposed in proposals.Overlay.In(start, end))
            changed[proposed.Write.Key] = new(proposed.IsTombstone, proposed.ExpiresAt);
        return changed;
    }

    /// <summary>Counts the tombstones of an earlier attempt. Only an idempotency key stores their number.</summary>
    private async ValueTask<TransactResult> RecountAsync(TransactResult committed, byte[] start, byte[]? end)
    {
        var uncounted = committed with { Increments = [null] };
        var counted = await leadership.ReadAsync<TransactResult>(_ => Count());
        return counted.Failure is null ? counted : uncounted;

        TransactResult Count()
        {
            var commit = committed.CommitTimestamp;
            if (!_replica.Store.CanReadAt(commit.Previous))
                return uncounted;
            var (from, to) = leadership.Descriptor.Cut(start, end);
            var own = _replica
                .Store.Between(from, to, commit.Previous, commit, int.MaxValue, withOrigins: true)
                .Count(row => StoredValue.ReadOrigin(row.Version.Value.Span)?.Transaction == request.Transaction);
            return committed with { Increments = [own] };
        }
    }

    private readonly record struct Newest(bool IsTombstone, Timestamp ExpiresAt);
}
