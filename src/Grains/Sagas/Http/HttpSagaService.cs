using System.Buffers;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text.Json;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Sagas.Participants;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Grains.Sagas.Http;

/// <summary>
/// A service outside the database. A call is a POST with an <c>Idempotency-Key</c> that is the same over all attempts,
/// nodes and restarts. By that key the service must make one effect of all calls. The database helps with its own
/// records (<see cref="CallRecords"/>): once a step's undo has begun, or a person has settled the step, no later
/// <c>do</c> leaves this cluster. A transactional action commits those records itself, and they tell its outcome.
/// </summary>
internal sealed class HttpSagaService(
    HttpServiceOptions options,
    IReadOnlySet<string> allowedTargets,
    HttpMessageInvoker http,
    CallRecords records,
    HttpKeyForms forms,
    RegisteredActions registered,
    TimeProvider time
) : ISagaService
{
    public const string IdempotencyHeader = "Idempotency-Key";

    private static readonly MediaTypeHeaderValue JsonType = new("application/json");

    public string Name => options.Name;

    public IReadOnlyDictionary<string, string?> Actions => options.Actions;

    public bool QuotesKeys => options.QuotedKeys;

    public SagaCallKind KindOf(SagaStep step) =>
        registered.IsTransactional(Name, step.Action) == true ? SagaCallKind.Transactional : SagaCallKind.External;

    public async Task<SagaCallResult> CallAsync(SagaCall call, CancellationToken cancellationToken)
    {
        if (!allowedTargets.Contains(SagaHttpOptions.TargetOf(options.Url)))
            return new SagaCallResult(
                SagaCallStatus.Bug,
                default,
                $"{SagaHttpOptions.TargetOf(options.Url)} is not an allowed target; add it to SagaTargets"
            );
        var (unknown, isQuoted) = await forms.FindAsync(call, cancellationToken);
        if (unknown is not null)
            return new SagaCallResult(SagaCallStatus.Transient, default, unknown.Detail);
        var key = call.IdempotencyKey;
        if (isQuoted)
            key = $"\"{key}\""; // names contain no characters that need escaping

        // Another activation may have begun the undo, or a person may have settled the step.
        var isTransactional = registered.IsTransactional(Name, call.Undoes ?? call.Action);
        if (
            EffectDecision.NeedsRecordsFirst(call, isTransactional)
            && await records.BeginAsync(call, cancellationToken) is { } recorded
        )
            return recorded;
        var response = await PostAsync(call, key, cancellationToken);
        return await records.EndAsync(call, response, isTransactional, cancellationToken);
    }

    public Task<string?> SettleAsync(
        SagaCall call,
        bool isDone,
        JsonElement output,
        CancellationToken cancellationToken
    ) => records.SettleAsync(call, isDone, output, cancellationToken);

    public Task<Failure?> ForgetAsync(
        IReadOnlyList<(string Saga, string Step)> steps,
        Timestamp cutoff,
        CancellationToken cancellationToken
    ) => records.ForgetAsync(steps, cutoff, cancellationToken);

    private async ValueTask<SagaCallResult> PostAsync(SagaCall call, string key, CancellationToken cancellationToken)
    {
        // A byte array has a known length. Some services cannot read chunked bodies.
        var content = new ByteArrayContent(
            JsonSerializer.SerializeToUtf8Bytes(
                new HttpCallBody(
                    call.Saga,
                    call.Step,
                    call.Action,
                    call.Input,
                    call.SendsOutput ? call.Output : default,
                    call.Cause
                ),
                SagaJson.Options
            )
        );
        content.Headers.ContentType = JsonType;
        using var request = new HttpRequestMessage(HttpMethod.Post, options.Url) { Content = content };
        request.Headers.Add(IdempotencyHeader, key);
        foreach (var (name, value) in options.Headers)
            request.Headers.TryAddWithoutValidation(name, value);
        request.Headers.Accept.Add(new MediaTypeWithQualityHeaderValue("application/json"));
        try
        {
            using var response = await http.SendAsync(request, cancellationToken);
            var (body, isTooLong) = await ReadAsync(response.Content, cancellationToken);
            var result = HttpAnswer.Read(response.StatusCode, body, isTooLong);
            return result.Status == SagaCallStatus.Transient
                ? result with
                {
                    RetryAfter = HttpAnswer.RetryAfter(response.Headers, time.GetUtcNow()),
                }
                : result;
        }
        catch (HttpRequestException exception)
        {
            // Without a connection no request was sent.
            return
                exception.HttpRequestError
                    is HttpRequestError.ConnectionError
                        or HttpRequestError.NameResolutionError
                        or HttpRequestError.SecureConnectionError
                ? new SagaCallResult(
                    SagaCallStatus.Transient,
                    default,
                    $"{SagaHttpOptions.TargetOf(options.Url)} cannot be reached: {exception.WithCauses()}"
                )
                : new SagaCallResult(
                    SagaCallStatus.Unknown,
                    default,
                    $"the connection to {SagaHttpOptions.TargetOf(options.Url)} failed: {exception.WithCauses()}"
                );
        }
        catch (OperationCanceledException exception) when (exception.InnerException is TimeoutException timeout)
        {
            // The handler's time for a connection is over, not the step's. No request was sent.
            return new SagaCallResult(
                SagaCallStatus.Transient,
                default,
                $"{SagaHttpOptions.TargetOf(options.Url)} cannot be reached: {timeout.WithCauses()}"
            );
        }
        catch (Exception exception) when (exception is IOException or SocketException)
        {
            return new SagaCallResult(
                SagaCallStatus.Unknown,
                default,
                $"the connection to {SagaHttpOptions.TargetOf(options.Url)} broke during the response: "
                    + exception.WithCauses()
            );
        }
    }

    /// <summary>
    /// Reads at most one byte more than the limit, so that an endless answer cannot fill the node's memory.
    /// </summary>
    private static async Task<(byte[] Body, bool IsTooLong)> ReadAsync(
        HttpContent content,
        CancellationToken cancellationToken
    )
    {
        const int Enough = SagaLimits.MaxDocumentBytes + 1;
        await using var stream = await content.ReadAsStreamAsync(cancellationToken);
        using var rented = MemoryPool<byte>.Shared.Rent(Enough);
        var buffer = rented.Memory[..Enough];
        var length = await stream.ReadAtLeastAsync(buffer, Enough, throwOnEndOfStream: false, cancellationToken);
        return length == Enough ? ([], true) : (buffer[..length].ToArray(), false);
    }

    private sealed record HttpCallBody(
        string Saga,
        string Step,
        string Action,
        JsonElement Input,
        JsonElement Output,
        SagaCause? Cause
    );
}
