using System.Buffers.Text;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text.Json;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Bulk;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;
using GrainDb.Shared.Writes;

namespace GrainDb.Client.Remote;

/// <summary>Sends transactions in one request, and begins interactive ones.</summary>
internal sealed class HttpTransactions(Transport transport) : ITransactionBackend
{
    private const string Path = "/v1/transact";
    private const string Json = "application/json";

    /// <summary>After a node has refused a frame, so much time passes before the next one is tried.</summary>
    private static readonly TimeSpan RestAfterRefusedFrame = TimeSpan.FromMinutes(1);

    /// <summary>A deferred begin can meet a needless conflict, so it needs time for another attempt.</summary>
    private static readonly TimeSpan LeastRetryTimeToDefer = TimeSpan.FromSeconds(1);

    /// <summary>What the last begin has answered: whether all nodes take what a deferred begin needs.</summary>
    private volatile bool _takesRead;

    /// <summary>
    /// The first key of the last transaction that began before its delegate. Such a begin knows no key of its own, and
    /// probably needs the same leader.
    /// </summary>
    private volatile StrongBox<QualifiedKey>? _guess;

    /// <summary>When a node last refused a frame; null if none has.</summary>
    private volatile StrongBox<long>? _frameRefusedAt;

    public async Task<TransactionReply> TransactAsync(TransactionPlan plan, CancellationToken cancellationToken)
    {
        var body = TransactionBodies.Of(plan);
        var call =
            plan.Writes.Count > 0
                ? Call.Write(HttpMethod.Post, Path, plan.IdempotencyKey, body, Json, plan.Session)
                : Call.Harmless(HttpMethod.Post, Path, body, Json, plan.Session);
        // Reads can make the answer too long for a bundle.
        if (plan is { Writes: [var first, ..], Reads: [] })
            call.Shareable(first.Key);
        call.MayArriveAgain = plan.IsRepetition;

        var answer = await transport.SendAsync(call.Exact(plan.KeepsBytes).Named("transact"), cancellationToken);
        var document = answer.Read(WireJson.Default.TransactDocument);
        if (!document.Committed)
            RetryRules.RequireFinal(call, document.Final);
        return new(
            document.Committed ? document.CommitTimestamp : null,
            document.FailedChecks?.Select(check => check.Index) ?? [],
            [.. plan.Reads.Zip(document.Results, (read, row) => row.Found ? row.ToRow(read.Key) : default(StoredRow?))],
            [.. document.Results.Skip(plan.Reads.Count).Select(row => (row.Existed, SumOf(row)))]
        );

        static long? SumOf(RowDocument row) =>
            row.Value.ValueKind == JsonValueKind.Number ? row.Value.GetInt64() : null;
    }

    public async Task<int[]?> TryWriteFrameAsync(FramePlan plan, CancellationToken cancellationToken)
    {
        if (_frameRefusedAt is { } refused && transport.Time.GetElapsedTime(refused.Value) < RestAfterRefusedFrame)
            return null;
        if (plan.Encode() is not { } frame)
            return null;
        var call = Call.Write(HttpMethod.Post, Path, idempotencyKey: null, frame, WriteFrame.MediaType, plan.Session)
            .Shareable(plan.FirstKey)
            .Named("transact");
        call.MayShare &= !plan.RequiresAbsence; // the keys that exist can make the answer too long for a bundle
        var answer = await transport.SendAsync(call, cancellationToken);

        // Nodes of 0.7.0 read no frames. But after an attempt without an answer, another node may store this one, and
        // it could then replace a later row. The outcome is unknown in that case.
        if (answer is { Status: HttpStatusCode.UnsupportedMediaType, Failure.Outcome: Outcome.NotApplied })
        {
            _frameRefusedAt = new(transport.Time.GetTimestamp());
            return null;
        }

        var document = answer.Read(WireJson.Default.TransactDocument);
        if (document.Committed)
            return [];
        RetryRules.RequireFinal(call, document.Final);
        return [.. document.FailedChecks!.Select(check => check.Index)];
    }

    public async Task<RangeBounds?> TryReadBoundsAsync(string keyspace, CancellationToken cancellationToken) =>
        await transport.ReadLayoutAsync(keyspace).WaitAsync(cancellationToken) is { Ranges: { } ranges } layout
        && ranges.TrueForAll(range => Base64Url.IsValid(range.Start64))
            ? new(layout.Hashed, ranges.ConvertAll(range => Base64Url.DecodeFromChars(range.Start64)))
            : null;

    public async Task<IOpenTransaction> BeginAsync(
        TransactionOptions options,
        ClaimRequest<QualifiedKey>? claim,
        Action<Exception> failAttempt,
        CancellationToken cancellationToken
    )
    {
        if (claim is { Keys: [_, ..] })
        {
            if (await TryQueueAsync(transport, options, claim, isOptional: false, cancellationToken) is { } queued)
                return Open(new(queued));
            claim = null;
        }

        // The delegate of a read-only transaction may write with its own client, and its snapshot must not show that.
        if (_takesRead && !options.IsReadOnly && options.RetryFor >= LeastRetryTimeToDefer)
            return Open(
                new(
                    transport,
                    (first, isGet) => SendDeferredAsync(options, claim, first, isGet, cancellationToken),
                    failAttempt
                )
            );
        var call = BeginCall(options, claim, read: null, _guess?.Value);
        var link = await SendBeginAsync(transport, call, claimed: [], read: null, cancellationToken);
        return Open(new(link), first => _guess = new(first.Copy()));

        HttpTransaction Open(AttemptBegin begin, Action<QualifiedKey>? noteFirstKey = null) =>
            new(transport, begin, options.IsReadOnly, failAttempt, noteFirstKey, cancellationToken);
    }

    public async Task<Func<Task>?> TryClaimAsync(
        ClaimRequest<QualifiedKey> claim,
        TimeSpan timeLeft,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var link = await TryQueueAsync(
                transport.Within(timeLeft),
                new(),
                claim,
                isOptional: true,
                cancellationToken
            );
            if (link is null)
                return null;
            return () => cancellationToken.IsCancellationRequested ? link.RollBackAsync() : link.CommitNothingAsync();
        }
        catch (GrainDbException)
        {
            return null; // the next round meets the same failure, if it matters
        }
    }

    /// <summary>Over HTTP an update is no quicker than the holders of claims, so it cannot starve them.</summary>
    public bool MustQueue(QualifiedKey key) => false;

    private static Call BeginCall(
        TransactionOptions options,
        ClaimRequest<QualifiedKey>? claim,
        QualifiedKey? read,
        QualifiedKey? leaderOf
    )
    {
        var body = TransactionBodies.OfBegin(options, claim, read);
        return Call.Harmless(HttpMethod.Post, "/v1/txn", body, Json, options.Session, isInTransaction: true)
            .Named("begin")
            .Shareable(leaderOf);
    }

    private static bool IsBefore(QualifiedKey left, QualifiedKey right) =>
        left.Keyspace == right.Keyspace
            ? left.Key.Bytes.Span.SequenceCompareTo(right.Key.Bytes.Span) < 0
            : string.CompareOrdinal(left.Keyspace, right.Keyspace) < 0;

    /// <summary>
    /// Begins with a claim of some keys, at the leader of the smallest, so that rivals meet at one node. Returns null
    /// if too many begins wait already.
    /// </summary>
    private Task<TransactionLink?> TryQueueAsync(
        Transport sender,
        TransactionOptions options,
        ClaimRequest<QualifiedKey> claim,
        bool isOptional,
        CancellationToken cancellationToken
    )
    {
        // The line can outlast this call, after which the caller may reuse the keys' buffers.
        var keys = Array.ConvertAll(claim.Keys, each => each.Key.Copy());
        var smallest = keys.Aggregate(static (least, key) => IsBefore(key, least) ? key : least);
        var call = BeginCall(options, claim, read: null, smallest);
        call.FinishesAttempt = true;
        call.IsOptional = isOptional;
        return sender.WaitingBegins.TrySendAsync(
            keys[0],
            () => SendBeginAsync(sender, call, keys, read: null, cancellationToken),
            static link => link.RollBackAsync(),
            cancellationToken
        );
    }

    /// <summary>
    /// Begins at the leader of the delegate's first key. If that node runs 0.7.0, or knows of one that does, the
    /// attempt fails, because its commit could not name the delegate's start. The next attempt then begins first.
    /// </summary>
    private async Task<TransactionLink> SendDeferredAsync(
        TransactionOptions options,
        ClaimRequest<QualifiedKey>? claim,
        QualifiedKey? first,
        bool isGet,
        CancellationToken cancellationToken
    )
    {
        // A huge key must fail only its get, and not the begin.
        var read = isGet && first?.Key.Bytes.Length <= Bundler.MaxCallBytes ? first : null;
        try
        {
            var call = BeginCall(options, claim, read, first);
            var link = await SendBeginAsync(transport, call, claimed: [], read, cancellationToken);
            if (link.Open.TakesRead)
                return link;
            await link.RollBackAsync();
        }
        catch (GrainDbException refusal) when (refusal.Code == "invalid_request")
        {
            _takesRead = false; // a begin that is wrong otherwise is refused again
        }

        throw new GrainDbException(
            Failure.TransactionExpired,
            Outcome.NotApplied,
            "The transaction must begin again, because not all nodes let it begin with its first call."
        );
    }

    private async Task<TransactionLink> SendBeginAsync(
        Transport sender,
        Call call,
        QualifiedKey[] claimed,
        QualifiedKey? read,
        CancellationToken cancellationToken
    )
    {
        var open = (await sender.SendAsync(call, cancellationToken)).Read(WireJson.Default.OpenTransaction);
        _takesRead = open.TakesRead;
        return new(sender, open, call.SentTo, claimed, read);
    }
}
