using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Transactions;
using GrainDb.Client;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Bulk;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Wire;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;
using static GrainDb.Server.Backend.NodeRequests;
using TransactionOptions = GrainDb.Client.TransactionOptions;

namespace GrainDb.Server.Backend;

/// <summary>Runs transactions in one request through the node in this silo, and begins interactive ones.</summary>
internal sealed class NodeTransactions(NodeAccess node) : ITransactionBackend
{
    private readonly QueuedKeys _queued = new();

    private int MaxValueBytes => node.Get<NodeOptions>().MaxValueBytes;

    public async Task<TransactionReply> TransactAsync(TransactionPlan plan, CancellationToken cancellationToken)
    {
        TransactResult result;
        try
        {
            result = await node.CallAsync(
                new("transact"),
                left => RepeatedTransaction.RunAsync(node, ToRequest(plan), left, cancellationToken),
                cancellationToken
            );
        }
        catch (GrainDbException refusal)
            when (plan is { IsRepetition: true, Writes.Count: > 0 }
                && refusal.Failure is { Outcome: Client.Outcome.NotApplied, IsFinal: false }
            )
        {
            // A node that is not ready, for example, knows nothing of the earlier call, which may have committed.
            throw new GrainDbException(refusal.Failure with { Outcome = Client.Outcome.Unknown });
        }

        NodeReplies.Advance(plan.Session, result.CommitTimestamp);
        return new(
            result.Committed ? result.CommitTimestamp.ToString() : null,
            result.FailedChecks,
            [
                .. result.Reads.Select(read =>
                    read.Item is { } item ? NodeReplies.ToRow(item, plan.KeepsBytes) : default(StoredRow?)
                ),
            ],
            [.. plan.Writes.Select(OutcomeOf)]
        );

        (bool? Existed, long? Sum) OutcomeOf(KeyChange write, int place)
        {
            var isKnownDeletion = write is { Value: null, Increment: null } && place < result.Existed.Count;
            return (isKnownDeletion ? result.Existed[place] : null, result.Increments.ElementAtOrDefault(place));
        }
    }

    public async Task<int[]?> TryWriteFrameAsync(FramePlan plan, CancellationToken cancellationToken)
    {
        if (plan.Encode() is not { } frame)
            return null;
        var result = await node.CallAsync(
            new("transact"),
            left =>
            {
                CheckSession(plan.Session);
                var request = new TransactRequest
                {
                    Writes = WriteFrames.Parse(frame, MaxValueBytes),
                    Idempotency = DrawStamp(),
                    RepeatsExactly = true,
                };
                return RepeatedTransaction.RunAsync(node, request, left, cancellationToken);
            },
            cancellationToken
        );
        NodeReplies.Advance(plan.Session, result.CommitTimestamp);
        return [.. result.FailedChecks];
    }

    public Task<RangeBounds?> TryReadBoundsAsync(string keyspace, CancellationToken cancellationToken) =>
        node.CallAsync(
            new("describe", keyspace) { IsObserved = false },
            async left =>
            {
                var directory = node.Get<IKeyspaceDirectory>();
                var found = await directory.FindAsync(keyspace, left, cancellationToken);
                return found is not null && directory.FindLayout(keyspace) is { } layout
                    ? new RangeBounds(
                        found.Partitioning == KeyspacePartitioning.Hash,
                        [.. layout.Ranges.Select(range => range.Start)]
                    )
                    : null;
            },
            cancellationToken
        );

    /// <summary>It never defers the begin, which costs no request here.</summary>
    public async Task<IOpenTransaction> BeginAsync(
        TransactionOptions options,
        ClaimRequest<QualifiedKey>? claim,
        Action<Exception> failAttempt,
        CancellationToken cancellationToken
    )
    {
        var queued = _queued.Add(claim);
        try
        {
            var begun = await node.CallAsync(
                new("begin", IsInTransaction: true),
                async left => (await BeginAsync(options, claim, left, cancellationToken)).OrThrow(),
                cancellationToken
            );
            return new NodeTransaction(node, begun, claim is { Keys: [_, ..] }, queued, cancellationToken);
        }
        catch
        {
            queued?.Dispose();
            throw;
        }
    }

    public async Task<Func<Task>?> TryClaimAsync(
        ClaimRequest<QualifiedKey> claim,
        TimeSpan timeLeft,
        CancellationToken cancellationToken
    )
    {
        var begun = await node.CallAsync(
            new("begin", IsInTransaction: true),
            async _ => await BeginAsync(new(), claim, timeLeft, cancellationToken),
            cancellationToken
        );
        if (begun.Failure is not null)
            return null; // the next round meets the same failure, if it matters

        // A commit without writes tells the queue that the turn was used.
        return async () =>
        {
            using var holder = new NodeTransaction(node, begun, hasClaim: true, queued: null, CancellationToken.None);
            await (
                cancellationToken.IsCancellationRequested
                    ? holder.RollBackAsync()
                    : holder.CommitAsync(session: null, sagas: [], CancellationToken.None)
            );
        };
    }

    public bool MustQueue(QualifiedKey key) => _queued.Contains(key);

    /// <summary>The node releases the claim of a begin that is cancelled.</summary>
    private Task<TransactionBegun> BeginAsync(
        TransactionOptions options,
        ClaimRequest<QualifiedKey>? claim,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        node.Transactions.BeginAsync(
            new(ToLevel(options.Isolation), options.IsReadOnly, Timestamp.Zero, TransactionLimits.DefaultDuration)
            {
                Seen = SeenBy(options.Session),
                Claim = ToClaim(claim, options, isShared: false),
                SharedClaim = ToClaim(claim, options, isShared: true),
                LastDuration = claim?.LastDuration ?? TimeSpan.Zero,
                RefusesClaims = claim is null,
            },
            timeout,
            cancellationToken
        );

    /// <summary>A claim delays the writers of its keys, so a transaction that only reads makes none.</summary>
    private static ConflictKey[]? ToClaim(
        ClaimRequest<QualifiedKey>? claim,
        TransactionOptions options,
        bool isShared
    ) =>
        claim
            ?.Keys.Where(each => each.IsShared == isShared && !options.IsReadOnly)
            .Select(each => new ConflictKey(each.Key.Keyspace, each.Key.Key.Bytes.ToArray()))
            .ToArray();

    private TransactRequest ToRequest(TransactionPlan plan)
    {
        CheckSession(plan.Session);
        TransactBinder.CheckCounts(
            plan.Checks.Count,
            plan.Reads.Count,
            plan.Writes.Count,
            isRepeatable: plan.Writes.Count > 0
        );
        var maxValueBytes = MaxValueBytes;
        return new()
        {
            Isolation = ToLevel(plan.Isolation),
            Checks = ConvertAll(plan.Checks, check => check.Key, check => ToCheck(check.Key, check.Condition)),
            Reads = ConvertAll(
                plan.Reads,
                key => key,
                key => new TransactRead(key.Keyspace, ToBytes(key.Key), IsScan: false, End: null, Limit: 1)
            ),
            Writes = ConvertAll(
                plan.Writes,
                write => write.Key,
                write =>
                {
                    JsonOperands.CheckSize(write.Value?.Bytes.Length ?? 0, maxValueBytes);
                    return ToWrite(write);
                }
            ),
            Idempotency = plan.Writes.Count == 0 ? null : StampOf(plan),
            ReportsExisted = true,
            RepeatsExactly = true,
        };
    }

    /// <summary>The store does not say which of many keys it refuses, so each is checked here.</summary>
    private static TResult[] ConvertAll<T, TResult>(
        IReadOnlyList<T> parts,
        Func<T, QualifiedKey> keyOf,
        Func<T, TResult> convert
    )
    {
        var converted = new TResult[parts.Count];
        for (var i = 0; i < converted.Length; i++)
        {
            try
            {
                converted[i] = convert(parts[i]);
            }
            catch (NodeException refusal)
            {
                var (keyspace, key) = keyOf(parts[i]);
                throw new GrainDbException(NodeAccess.Translate(refusal.Failure, new("transact", keyspace, key)));
            }
        }

        return converted;
    }

    /// <summary>
    /// A key of the caller gets the hash that it would get over HTTP, so that either host recognizes a repetition.
    /// </summary>
    private IdempotencyStamp StampOf(TransactionPlan plan)
    {
        if (plan.IdempotencyKey is not { } key)
            return DrawStamp();
        var sent = new SentKey(IdempotencyKey.Check(key), Lifetime: TimeSpan.Zero, Scope: 0)
        {
            FollowsUnanswered = plan.IsRepetition,
        };
        return TransactApi.Stamp(sent, TransactionBodies.Of(plan).Span)!;
    }

    /// <summary>A drawn key belongs to no other request, and is needed only until the time limit.</summary>
    private IdempotencyStamp DrawStamp() =>
        new(Guid.NewGuid().ToString("N"), RequestHash: 0, Answer: default) { Lifetime = 2 * node.Timeout };
}
