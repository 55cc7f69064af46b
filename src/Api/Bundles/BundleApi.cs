using System.Threading.Channels;
using GrainDb.Api.Access;
using GrainDb.Api.Errors;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Requests;
using GrainDb.Api.Telemetry;
using GrainDb.Api.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Shared.Bundles;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging;

namespace GrainDb.Api.Bundles;

/// <summary>
/// Runs independent requests that share one HTTP request. Each has the handler, the limits and the metrics of its own
/// route. Its answer leaves when it is ready, so a request that waits delays no other.
/// </summary>
internal sealed class BundleApi(
    Operations operations,
    KeysApi keys,
    TransactApi transact,
    TransactionsApi transactions,
    TransactionKeysApi transactionKeys,
    ILogger<ProblemMiddleware> logger
)
{
    private const int FlushBytes = 64 << 10;

    private readonly ProblemMiddleware _get = new(operations.Endpoint("get", keys.GetAsync), logger);
    private readonly ProblemMiddleware _put = new(operations.Endpoint("put", keys.PutAsync), logger);
    private readonly ProblemMiddleware _delete = new(
        UnreadBody.Guard(operations.Endpoint("delete", keys.DeleteAsync)),
        logger
    );
    private readonly ProblemMiddleware _transact = new(operations.Endpoint("transact", transact.PostAsync), logger);
    private readonly ProblemMiddleware _begin = new(
        operations.EndpointWithOwnRoom("txn_begin", transactions.BeginAsync),
        logger
    );
    private readonly ProblemMiddleware _read = new(
        operations.EndpointWithOwnRoom("txn_get", transactionKeys.GetAsync),
        logger
    );
    private readonly ProblemMiddleware _commit = new(
        operations.EndpointWithOwnRoom("txn_commit", transactions.CommitAsync),
        logger
    );
    private readonly ProblemMiddleware _rollback = new(
        operations.EndpointWithOwnRoom("txn_rollback", transactions.RollbackAsync),
        logger
    );

    public void Map(IEndpointRouteBuilder routes)
    {
        RequestDelegate post = PostAsync;
        routes
            .MapPost(BundlePart.Path, post)
            .WithMetadata(post.Method)
            .WithName("postBundle")
            .WithTags("Keys")
            .WithSummary("Send independent requests together")
            .WithDescription(
                $"For client libraries. Runs at most {BundlePart.MaxCount} requests for single keys or for "
                    + "transactions at once, each with its own headers and its own response."
            )
            .WithBody($"The requests; at most {BundlePart.MaxBytes} bytes.", new ContentDoc(BundlePart.MediaType))
            .WithAnswer(
                StatusCodes.Status200OK,
                "The responses in the same form, in the order in which they end.",
                new ContentDoc(BundlePart.MediaType)
            )
            .WithErrors(ErrorCode.RequestTooLarge, ErrorCode.UnsupportedMediaType);
    }

    private async Task PostAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        IdempotencyKey.Refuse(context.Request.Headers, "each request in the bundle has its own.");
        // A foreign web page cannot send this type without the server's consent.
        if (context.Request.ContentType != BundlePart.MediaType)
            throw BadInput.Of(ErrorCode.UnsupportedMediaType, $"The body must be {BundlePart.MediaType}.");
        var requests = BundledRequest.ReadAll(
            await BodyReader.ReadAsync(context, BundlePart.MaxBytes, ErrorCode.RequestTooLarge),
            context
        );
        var answered = Channel.CreateUnbounded<BundledRequest>(new() { SingleReader = true });
        // The bundle itself has paid the API key's rate for the first request.
        var running = Task.WhenAll(
            requests.Select((request, index) => RunAsync(request, isPaid: index == 0, answered))
        );
        try
        {
            await WriteAsync(context, answered, requests.Count);
        }
        finally
        {
            await running; // a host that stops waits for its requests
        }
    }

    private async Task RunAsync(BundledRequest request, bool isPaid, ChannelWriter<BundledRequest> answered)
    {
        try
        {
            if (!isPaid && Caller.Of(request.Context)?.TakeFromRate() is { } limited)
                await ProblemMapper.WriteAsync(request.Context, limited);
            else if ((FindHandler(request.Head) ?? FindOfTransaction(request)) is { } handler)
                await handler.InvokeAsync(request.Context);
            else
                await ProblemMapper.WriteAsync(
                    request.Context,
                    Failure.NotApplied(
                        ErrorCode.RouteNotFound,
                        "A bundle takes only GET, PUT and DELETE of a key, POST /v1/transact, "
                            + "and the begin, gets, commit and rollback of a transaction."
                    )
                );
            // The status of an aborted request says nothing about its outcome.
            request.Context.RequestAborted.ThrowIfCancellationRequested();
            answered.TryWrite(request);
        }
        catch (Exception exception)
        {
            answered.TryComplete(exception);
        }
    }

    /// <remarks>These handlers check the role and the scopes of the API key themselves.</remarks>
    private ProblemMiddleware? FindHandler(IHttpRequestFeature request) =>
        (request.Method, KeyTarget.TryParse(request.RawTarget, out var target) && target.Root == KeyRoot.Keys) switch
        {
            ("GET", true) => _get,
            ("PUT", true) => _put,
            ("DELETE", true) => _delete,
            ("POST", _) when RawTarget.Parse(request.RawTarget).Path is "/v1/transact" => _transact,
            _ => null,
        };

    /// <remarks>These handlers also check that the API key has begun the transaction.</remarks>
    private ProblemMiddleware? FindOfTransaction(BundledRequest request)
    {
        switch (request.Head.Method, request.Head.RawTarget)
        {
            case ("GET", var raw) when KeyTarget.TryParse(raw, out var target) && target.Root == KeyRoot.Transaction:
                return _read;
            case ("POST", "/v1/txn"):
                return _begin;
            case ("POST", var raw)
                when raw.Split('/') is ["", "v1", "txn", var id, ("commit" or "rollback") and var verb]:
                request.Context.Request.RouteValues[TransactionRequest.IdParameter] = id;
                return verb == "commit" ? _commit : _rollback;
            default:
                return null;
        }
    }

    private static async Task WriteAsync(HttpContext context, ChannelReader<BundledRequest> answered, int left)
    {
        var response = context.Response;
        response.ContentType = BundlePart.MediaType;
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers["X-Accel-Buffering"] = "no";
        using var output = new PooledBuffer();
        using var head = new PooledBuffer();
        while (left > 0 && await answered.WaitToReadAsync(CancellationToken.None))
        {
            for (; output.Length < FlushBytes && answered.TryRead(out var request); left--)
                request.WriteAnswer(output, head);
            if (left == 0 && !response.HasStarted)
                response.ContentLength = output.Length;
            await response.BodyWriter.WriteAsync(output.Written, context.RequestAborted);
            await SocketThreadMiddleware.LeaveAsync(); // the socket ends the wait for a slow reader
            output.Clear();
        }
    }
}
