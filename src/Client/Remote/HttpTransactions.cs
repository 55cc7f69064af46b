using System.Buffers.Text;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text.Json;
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

    private readonly TransactionHints _hints = new();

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
        Action<Exception> writeFailed,
        CancellationToken cancellationToken
    )
    {
        TransactionLink? link = null;
        if (claim is { Keys: [_, ..] })
        {
            link = await TryQueueAsync(transport, options, claim, isOptional: false, cancellationToken);
            claim = null;
        }

        link ??= await SendBeginAsync(transport, options, claim, isOptional: false, cancellationToken);
        return new HttpTransaction(transport, link, _hints, options.IsReadOnly, writeFailed, cancellationToken);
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

    /// <summary>Begins with a claim of some keys. Returns null if too many begins wait already.</summary>
    private Task<TransactionLink?> TryQueueAsync(
        Transport sender,
        TransactionOptions options,
        ClaimRequest<QualifiedKey> claim,
        bool isOptional,
        CancellationToken cancellationToken
    ) =>
        // The line can outlast this call, after which the caller may reuse the key's buffer.
        sender.WaitingBegins.TrySendAsync(
            claim.Keys[0].Key.Copy(),
            () => SendBeginAsync(sender, options, claim, isOptional, cancellationToken),
            static link => link.RollBackAsync(),
            cancellationToken
        );

    private async Task<TransactionLink> SendBeginAsync(
        Transport sender,
        TransactionOptions options,
        ClaimRequest<QualifiedKey>? claim,
        bool isOptional,
        CancellationToken cancellationToken
    )
    {
        var body = TransactionBodies.OfBegin(options, claim);
        var call = Call.Harmless(HttpMethod.Post, "/v1/txn", body, Json, options.Session, isInTransaction: true)
            .Named("begin")
            .Shareable(_hints.FirstKey);
        call.FinishesAttempt = claim is { Keys: [_, ..] };
        call.IsOptional = isOptional;
        var open = (await sender.SendAsync(call, cancellationToken)).Read(WireJson.Default.OpenTransaction);
        return new(sender, open, call.SentTo, Array.ConvertAll(claim?.Keys ?? [], key => key.Key));
    }
}
